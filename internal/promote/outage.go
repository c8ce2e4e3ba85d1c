package promote

import (
	"slices"
	"strings"
	"time"
)

// Outage estimates how long no client could write: from the first hung commit, or the master's last answer, until the new master was
// writable and had an acker. phases are the results of the plan's steps, and seen is what the watchers saw of the old master. The outage is
// 0 if the steps do not show its end.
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

// OpensWithoutAcker reports whether the plan makes a new master writable before any acker is attached, so that its first commits wait.
func (p Plan) OpensWithoutAcker() bool {
	return p.Kind.Promotes() && p.After != nil && p.After.AcksAtMaster() > 0 &&
		!slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Goal == Armed })
}

// StoppedBefore returns how long writes had already stopped when a plan was made, according to a majority of the watchers' observations in
// seen. A single watcher may have been cut off from the master for much longer.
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
