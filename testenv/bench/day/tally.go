package day

import (
	"cmp"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

const (
	slowAfter   = 2 * time.Second
	giveUpAfter = 10 * time.Second
)

// tally is what one side got in a scene, in one turn or several.
type tally struct {
	// times has each request's. That of a failed one is at least giveUpAfter, or a quick refusal would improve a percentile.
	times        []time.Duration
	failed, slow int
	firstFailure error

	turns int
	// work is what the job has done in the time worked. caughtUp is how long the replicas needed after it.
	work             int
	worked, caughtUp time.Duration
}

// note counts a request. It is failed or slow, never both.
func (t *tally) note(took time.Duration, err error) {
	switch {
	case err != nil:
		t.failed++
		t.firstFailure = cmp.Or(t.firstFailure, err)
		took = max(took, giveUpAfter)
	case took > slowAfter:
		t.slow++
	}
	t.times = append(t.times, took)
}

// add pools the requests, so a percentile is that of all turns.
func (t *tally) add(other tally) {
	t.times = append(t.times, other.times...)
	t.failed += other.failed
	t.slow += other.slow
	t.firstFailure = cmp.Or(t.firstFailure, other.firstFailure)
	t.turns += other.turns
	t.work += other.work
	t.worked += other.worked
	t.caughtUp += other.caughtUp
}

// badPercent is the share of failed and slow requests.
func (t tally) badPercent() float64 { return 100 * float64(t.failed+t.slow) / float64(len(t.times)) }

func (t tally) milliseconds(percentile int) float64 {
	return float64(harness.Percentile(t.times, percentile)) / float64(time.Millisecond)
}
