package promote

import (
	"cmp"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// Witness is what one watcher saw of the master when a failover was planned, or a switchover from a master whose commits hung.
// The history keeps it.
type Witness struct {
	Watcher string           `json:"watcher"`
	Contact topology.Contact `json:"contact"`
	// Unanswered is the time since the master's last answer.
	Unanswered topology.Duration `json:"unanswered,omitempty"`
	// Hung is the time since the first commit that hung, be it a client's or a write probe.
	Hung  topology.Duration `json:"hung,omitempty"`
	Error string            `json:"error,omitempty"`
}

// witnesses returns what each watcher saw of the master, sorted by watcher.
func witnesses(c topology.Case) []Witness {
	var out []Witness
	for _, v := range c.Views {
		if s, known := v.Sightings[c.Chain.Master()]; known {
			out = append(out, Witness{Watcher: v.Watcher, Contact: s.Contact, Unanswered: s.Unanswered, Error: s.Error,
				Hung: max(s.Uncommitted, s.Hanging, s.Stalled)})
		}
	}
	slices.SortFunc(out, func(a, b Witness) int { return cmp.Compare(a.Watcher, b.Watcher) })
	return out
}

// witnessesOfHang returns what each watcher saw of the master if the master's commits hang, and none otherwise.
func witnessesOfHang(c topology.Case) []Witness {
	if seen := witnesses(c); StoppedBefore(seen) > 0 {
		return seen
	}
	return nil
}
