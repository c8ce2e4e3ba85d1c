package soak

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv/campaign/check"
)

// era is the life of one chain: from the deployment, or from a restore that became the master, until the chain is given up.
type era struct {
	// timeline is what a restore calls this era, 0 until one has.
	timeline int
	// inherited are the writes of earlier eras that the chain began with.
	inherited []check.Write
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
func (e *era) writes(sent []check.Write) []check.Write {
	return slices.Concat(e.inherited, slices.DeleteFunc(slices.Clone(sent), func(w check.Write) bool {
		return w.Sent.Before(e.began) || !e.ended.IsZero() && w.Sent.After(e.ended)
	}))
}

func (e *era) inGap(t time.Time) bool  { return within(e.gaps, t) }
func (e *era) inFork(t time.Time) bool { return within(e.forks, t) }

func within(spans []span, t time.Time) bool {
	return slices.ContainsFunc(spans, func(s span) bool { return !t.Before(s.from) && !t.After(s.to) })
}

// fork returns the era of a chain that begins now with the rows ids, which were restored from this era.
func (e *era) fork(sent []check.Write, ids []string, now time.Time) *era {
	child := &era{inherited: among(e.writes(sent), ids), began: now}
	var last time.Time
	if n := len(child.inherited); n > 0 {
		last = child.inherited[n-1].Sent
	}
	abandoned := func(s span) bool { return s.from.After(last) }
	child.gaps = slices.DeleteFunc(slices.Clone(e.gaps), abandoned)
	child.forks = append(slices.DeleteFunc(slices.Clone(e.forks), abandoned), span{last, now.Add(noticed)})
	return child
}

// among returns the writes whose rows are in ids.
func among(writes []check.Write, ids []string) []check.Write {
	ids = slices.Sorted(slices.Values(ids))
	return slices.DeleteFunc(slices.Clone(writes), func(w check.Write) bool {
		_, found := slices.BinarySearch(ids, w.ID)
		return !found
	})
}

// judgeRestore holds the rows of a restored server against a history. It must have every write that was acknowledged before
// reach.from, and none that was sent after reach.to, refused, or is of another history.
func judgeRestore(history []check.Write, reach span, ids []string) (findings []string) {
	foreign := map[string]bool{}
	for _, id := range ids {
		foreign[id] = true
	}
	var missing, late, refused, abandoned []string
	for _, w := range history {
		switch there := foreign[w.ID]; {
		case !there && w.Outcome == check.Acked && w.Known.Before(reach.from):
			missing = append(missing, w.ID+", acknowledged at "+w.Known.Format(clock))
		case there && w.Outcome == check.Failed:
			refused = append(refused, w.ID)
		case there && w.Sent.After(reach.to):
			late = append(late, w.ID+", sent at "+w.Sent.Format(clock))
		}
		delete(foreign, w.ID)
	}
	for _, id := range ids {
		if foreign[id] {
			abandoned = append(abandoned, id)
		}
	}
	for _, wrong := range []struct {
		what string
		rows []string
	}{
		{"lacks %d acknowledged writes", missing}, {"has %d later writes", late}, {"has %d refused writes", refused},
		{"has %d writes that its chain lost or abandoned", abandoned},
	} {
		if len(wrong.rows) > 0 {
			findings = append(findings, fmt.Sprintf(wrong.what+"; first %s", len(wrong.rows), wrong.rows[0]))
		}
	}
	return findings
}
