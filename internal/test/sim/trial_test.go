package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestReportedStatusIsTrueInEverySimulatedState plays each state of a trial in a few worlds that have little else.
func TestReportedStatusIsTrueInEverySimulatedState(t *testing.T) {
	t.Parallel()
	var all Trials
	played := []string{"watcher dead + watcher frozen", "full disk at the master + full disk",
		"replica killed + applier broken"}
	for _, s := range states {
		played = append(played, s.name)
	}
	for i, name := range played {
		for n := range uint64(16) {
			opts := Options{Scenario: "store loses replies", Trial: true, States: name, lasts: tryEvery}
			r := Run(uint64(i)*100+n, opts)
			if r.Failure != "" {
				t.Errorf("seed %d (%s): %s", r.Seed, r.Scenario, r.Failure)
				if opts.Trace = testing.Verbose(); opts.Trace {
					t.Log(Run(r.Seed, opts).Trace)
				}
			}
			all.Add(r.Stats.Trials)
		}
	}
	t.Log(all)
	assert.NoError(t, all.Check())
}
