package journal

import (
	"slices"
	"strings"
	"time"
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
	p.Acknowledged = mergeAcknowledgements(p.Acknowledged, c.Acknowledge.Own, c.At)
	s.Acknowledged = mergeAcknowledgements(s.Acknowledged, c.Acknowledge.Shared, c.At)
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

// mergeAcknowledgements returns a new list: readers keep the old one.
func mergeAcknowledgements(old, added []Acknowledgement, now time.Time) []Acknowledgement {
	return append(slices.DeleteFunc(slices.Clone(old), func(a Acknowledgement) bool {
		return !now.Before(a.Until) ||
			slices.ContainsFunc(added, func(other Acknowledgement) bool { return other.Kind == a.Kind && other.Subject == a.Subject })
	}), added...)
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
