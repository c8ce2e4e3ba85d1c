package incident

import (
	"maps"
	"time"

	"github.com/failoverd/failoverd/internal/summary"
)

// maxRecovery is how long the effect of a lasting cause may take to pass after it.
const maxRecovery = time.Minute

// conditionID tells apart the conditions that share an incident.
type conditionID struct {
	about, product string
	kind           summary.ProblemKind
}

// lasting is what a leader has seen of one condition.
type lasting struct {
	since time.Time
	// missed is when a look first lacked it, and covered when its cause began to cover it. They are zero while that is not so.
	missed, covered time.Time
	// quietUntil is the earliest time at which it is told.
	quietUntil time.Time
}

// isDue reports whether the condition is to be told now.
func (l *lasting) isDue(c condition, now time.Time) bool {
	return !c.covered && now.Sub(l.since) >= c.lasts && !now.Before(l.quietUntil)
}

// follow notes which conditions hold now. A problem that is gone for a moment, as while an applier is started again, has lasted.
func (f *Tracker) follow(all []condition, now time.Time) {
	if f.lasting == nil {
		f.lasting = map[conditionID]*lasting{}
	}
	present := map[conditionID]bool{}
	for _, c := range all {
		l := f.lasting[c.id()]
		if l == nil {
			l = &lasting{since: now}
			f.lasting[c.id()] = l
		}
		present[c.id()], l.missed = true, time.Time{}
		if since := c.problem.Since; !since.IsZero() && since.Before(l.since) {
			l.since = since
		}
		switch {
		case !c.covered || c.problem.Acknowledged != nil:
			l.covered = time.Time{}
		case l.covered.IsZero():
			l.covered = now
		case now.Sub(l.covered) >= resolveDelay, c.problem.Felt: // a symptom outlasts even a brief cause
			l.quietUntil = now.Add(min(c.lasts, maxRecovery))
		}
	}
	maps.DeleteFunc(f.lasting, func(id conditionID, l *lasting) bool {
		if present[id] {
			return false
		}
		if l.missed.IsZero() {
			l.missed = now
		}
		return id.kind == "" || now.Sub(l.missed) >= resolveDelay
	})
}

func (c condition) id() conditionID { return conditionID{c.about, c.product, c.problem.Kind} }
