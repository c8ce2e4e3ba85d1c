package promote

import (
	"slices"
	"strings"
	"time"
)

// Outage is about how long no client could write: from the first commit that hung, or the master's last answer, until a promotion
// had opened its target and attached an acker to it. It is 0 when the steps do not show it, as when either did not happen.
func Outage(kind Kind, phases []Note, seen []Witness) time.Duration {
	sum := StoppedBefore(seen)
	began := kind == Failover || sum > 0
	open, unacked := false, false
	for _, note := range phases {
		word, _, _ := strings.Cut(note.Step, " ")
		goal := Goal(word)
		began = began || goal == Closed
		if began {
			sum += time.Duration(note.Ms) * time.Millisecond
		}
		switch {
		case goal == Armed:
			unacked = note.Failed
		case goal == Writable && began:
			open, unacked = true, unacked || note.Unacked
		case goal == Following && open:
			unacked = note.Failed
		case goal == Awake: // it writes, so a plan attaches its acker before
			return 0
		}
		if open && !unacked {
			return sum
		}
	}
	return 0
}

// opensUnacked says that the plan opens a master whose commits need an acker, and arms none before.
func (p Plan) opensUnacked() bool {
	return p.Kind.Promotes() && p.After != nil && p.After.AcksAtMaster() > 0 &&
		!slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Goal == Armed })
}

// StoppedBefore is how long writes had stopped when a plan was made, as a majority of its witnesses has it. A single watcher may
// have been cut off from the master for much longer.
func StoppedBefore(seen []Witness) time.Duration {
	if len(seen) == 0 {
		return 0
	}
	var times []time.Duration
	for _, w := range seen {
		times = append(times, max(w.Unanswered, w.Hung).Std())
	}
	slices.Sort(times)
	return times[(len(times)-1)/2]
}
