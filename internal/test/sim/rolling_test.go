package sim

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
)

var rollingSeeds = flag.Uint64("rolling-seeds", 1, "how many worlds to play of a rolling restart with each fault")

func TestRollingRestartRestartsEachServerOnce(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"default", "asynchronous", "acks from candidate and slave", "acks from two of three"} {
		total := playSeeds(t, 3, Options{Policy: policy, Scenario: "rolling restart"})
		assert.Equal(t, 3*4, total.Restarts, policy)
		assert.Equal(t, 3, total.Promotions, policy)
	}
}

func TestRollingRestartIsSafeUnderEveryFault(t *testing.T) {
	t.Parallel()
	var total Stats
	for i, f := range faults {
		for n := range *rollingSeeds {
			r := Run(uint64(i)*1000+n+1, Options{Scenario: "rolling restart + " + f.name})
			assert.Empty(t, r.Failure, "seed %d (%s)", r.Seed, r.Scenario)
			total.add(r.Stats)
		}
	}
	assert.Greater(t, total.Restarts, len(faults))
}
