package day

import (
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/notify"
	"github.com/failoverd/failoverd/internal/summary"
)

// How much worse than the control's our side may be.
const (
	maxMorePoints = 1.0 // of the percentage of failed and slow requests
	maxP99Ratio   = 1.25
)

// result is all turns of a scene.
type result struct {
	scene   scene
	sides   [2]tally // by side
	notices []notify.Notice
	// problems were in the status at the end of the job.
	problems summary.Problems
}

func (r *result) p99Ratio() float64 {
	return r.sides[ours].milliseconds(99) / r.sides[control].milliseconds(99)
}

// verdict names each scene in which failoverd made the site worse.
func verdict(results []*result) error {
	var worse []error
	for _, r := range results {
		with, without := r.sides[ours], r.sides[control]
		if len(with.times) == 0 || len(without.times) == 0 {
			worse = append(worse, fmt.Errorf("%s: a side had no requests", r.scene.name))
			continue
		}
		if with.badPercent() > without.badPercent()+maxMorePoints {
			worse = append(worse, fmt.Errorf("%s: %.1f %% of the requests failed or were slow, and %.1f %% of the control's", r.scene.name,
				with.badPercent(), without.badPercent()))
		}
		if r.p99Ratio() > maxP99Ratio {
			worse = append(worse, fmt.Errorf("%s: p99 is %.2f times the control's", r.scene.name, r.p99Ratio()))
		}
	}
	return errors.Join(worse...)
}
