package soak

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv/ledger"
)

// era is the life of one chain: from the deployment, or from a restore that became the master, until the chain is given up.
type era struct {
	// timeline is what a restore calls this era, 0 until one has.
	timeline int
	// inherited are the writes of earlier eras that the chain began with.
	inherited ledger.Writes
	// began and ended enclose the era's own writes. ended is zero while it lasts.
	began, ended time.Time
	// promised is the latest recovery point that status reported.
	promised time.Time
	// gaps are the times that a restore may refuse.
	gaps []span
	// forks are the times between a restored moment and the chain that began with it. A restore to them must name its timeline.
	forks []span
}

// span is the time from one moment to another, both included.
type span struct{ from, to time.Time }

// writes returns the era's history. sent are all writes of the deployment.
func (e *era) writes(sent ledger.Writes) ledger.Writes {
	return slices.Concat(e.inherited, slices.DeleteFunc(slices.Clone(sent), func(w ledger.Write) bool {
		return w.Sent.Before(e.began) || !e.ended.IsZero() && w.Sent.After(e.ended)
	}))
}

func (e *era) inGap(t time.Time) bool  { return within(e.gaps, t) }
func (e *era) inFork(t time.Time) bool { return within(e.forks, t) }

func within(spans []span, t time.Time) bool {
	return slices.ContainsFunc(spans, func(s span) bool { return !t.Before(s.from) && !t.After(s.to) })
}

// fork returns the era of a chain that begins now with the rows ids, which were restored from this era.
func (e *era) fork(sent ledger.Writes, ids []string, now time.Time) *era {
	child := &era{inherited: e.writes(sent).Among(ids), began: now}
	var last time.Time
	if n := len(child.inherited); n > 0 {
		last = child.inherited[n-1].Sent
	}
	abandoned := func(s span) bool { return s.from.After(last) }
	child.gaps = slices.DeleteFunc(slices.Clone(e.gaps), abandoned)
	child.forks = append(slices.DeleteFunc(slices.Clone(e.forks), abandoned), span{last, now.Add(noticed)})
	return child
}
