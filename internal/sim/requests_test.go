package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// playSeeds plays some worlds, none of which may break a promise, and adds up what happened.
func playSeeds(t *testing.T, seeds uint64, opts Options) (total Stats) {
	t.Helper()
	for seed := range seeds {
		r := Run(seed+1, opts)
		assert.Empty(t, r.Failure, "seed %d (%s)", r.Seed, r.Scenario)
		total.add(r.Stats)
	}
	return total
}

func TestGuardsKillOnlyByACommittedStep(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 60, Options{Rewind: true, Scenario: "master frozen", lasts: 8 * time.Second})
	assert.Greater(t, total.Kills, 20)
	assert.Positive(t, total.Rewinds)
}

func TestAnAsyncMasterIsNotKilledEarly(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 10, Options{Rewind: true, Policy: "asynchronous", Scenario: "master frozen", lasts: 8 * time.Second})
	assert.Zero(t, total.Kills)
	assert.Positive(t, total.Promotions)
}

func TestAnEmptyServerWithoutADonorIsRestored(t *testing.T) {
	t.Parallel()
	assert.Greater(t, playSeeds(t, 40, Options{Scenario: "an empty disk, and no donor"}).Restores, 5)
}
