package journal

import (
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Acknowledgement silences a problem until a time, for as long as its level and grade get no worse.
type Acknowledgement struct {
	Kind    string    `json:"kind"`
	Subject string    `json:"subject,omitempty"`
	Level   string    `json:"level"`
	Grade   int       `json:"grade,omitempty"`
	Actor   string    `json:"actor"`
	Reason  string    `json:"reason"`
	Until   time.Time `json:"until"`
}

// Acknowledge is the command that silences problems of a product, and Shared ones of the installation.
type Acknowledge struct {
	Product string            `json:"product"`
	Own     []Acknowledgement `json:"own,omitempty"`
	Shared  []Acknowledgement `json:"shared,omitempty"`
}

// applyAcknowledge stores the acknowledgements in place of earlier ones for the same problems, and records them in the history.
func (s *State) applyAcknowledge(index uint64, c Command) error {
	p, err := s.product(c.Acknowledge.Product)
	if err != nil {
		return err
	}
	p.Acknowledged = mergeAcknowledgements(p.Acknowledged, c.Acknowledge.Own, c)
	s.Acknowledged = mergeAcknowledgements(s.Acknowledged, c.Acknowledge.Shared, c)
	entry := Entry{ID: index, At: c.At, Product: c.Acknowledge.Product, Actor: c.Actor, Via: c.Via, Epoch: p.Chain.Epoch}
	var kinds []string
	for _, a := range slices.Concat(c.Acknowledge.Own, c.Acknowledge.Shared) {
		if entry.Why, entry.Until = a.Reason, a.Until; !slices.Contains(kinds, a.Kind) {
			kinds = append(kinds, a.Kind)
		}
	}
	entry.What = "ack " + strings.Join(kinds, ", ")
	s.appendHistory(entry)
	return nil
}

// mergeAcknowledgements returns a new list: readers keep the old one. With c.KeepsLonger, a record stays beside one for the same problem
// that ends earlier. It then comes after it, for of the records that cover a problem the last is shown.
func mergeAcknowledgements(old, added []Acknowledgement, c Command) []Acknowledgement {
	var others, longer []Acknowledgement
	for _, a := range old {
		at := slices.IndexFunc(added, func(other Acknowledgement) bool { return other.Kind == a.Kind && other.Subject == a.Subject })
		switch {
		case !c.At.Before(a.Until):
		case at < 0:
			others = append(others, a)
		case c.KeepsLonger && topology.EndsEarlier(added[at].Until, a.Until):
			longer = append(longer, a)
		}
	}
	return slices.Concat(others, added, longer)
}

// EndAcknowledged is the command that removes acknowledgements whose problems are over. Product is empty for the installation.
type EndAcknowledged struct {
	Product string            `json:"product,omitempty"`
	Ended   []Acknowledgement `json:"ended"`
}

// applyEndAcknowledged leaves one that a person has renewed meanwhile.
func (s *State) applyEndAcknowledged(end EndAcknowledged) error {
	records := &s.Acknowledged
	if end.Product != "" {
		p, err := s.product(end.Product)
		if err != nil {
			return err
		}
		records = &p.Acknowledged
	}
	*records = slices.DeleteFunc(slices.Clone(*records), func(a Acknowledgement) bool {
		return slices.ContainsFunc(end.Ended, func(e Acknowledgement) bool {
			return e.Kind == a.Kind && e.Subject == a.Subject && e.Until.Equal(a.Until)
		})
	})
	return nil
}
