package sim

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
)

var stopSeeds = flag.Uint64("stop-seeds", 1, "how many worlds to play of an announced stop with each fault")

func TestMySQLShutdownHandsOverTheServersRoleFirst(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"default", "asynchronous", "acks from candidate and slave", "acks from two of three"} {
		total := playSeeds(t, 5, Options{Policy: policy, Scenario: "master restarted"})
		assert.Equal(t, 5, total.HandOvers, policy)
		assert.Equal(t, 5, total.Promotions, policy)
		for _, f := range stops[1:] {
			playAll(t, Options{Policy: policy, Scenario: f.name}, 3)
		}
	}
}

// The slave's receiver hangs in its attempts to reach the candidate, which made the first plan fail.
func TestMasterShutdownSwitchesOverWhileItsCandidateReboots(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 40, Options{Policy: "default", Scenario: "master and acker restarted"})
	assert.GreaterOrEqual(t, total.Promotions, 40)
	assert.Empty(t, Run(827, Options{Scenario: "master and acker restarted"}).Failure, "the failed plan left a receiver stopped")
}

func TestMySQLShutdownIsSafeUnderEveryFault(t *testing.T) {
	t.Parallel()
	var total Stats
	for i, f := range faults {
		for n := range *stopSeeds {
			seed := uint64(i)*1000 + n + 1
			r := Run(seed, Options{Mode: Mode(*mode), Scenario: stops[(i+int(n))%len(stops)].name + " + " + f.name})
			assert.Empty(t, r.Failure, "seed %d (%s)", r.Seed, r.Scenario)
			total.add(r.Stats)
		}
	}
	assert.Greater(t, total.HandOvers, len(faults)/4)
}
