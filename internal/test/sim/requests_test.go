package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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

func TestGuardKillsMySQLOnlyForAJournaledFailoverStep(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 60, Options{Rewind: true, Scenario: "master frozen", lasts: 8 * time.Second})
	assert.Greater(t, total.Kills, 20)
	assert.Positive(t, total.Rewinds)
}

func TestGuardDoesNotKillAnAsyncMasterEarly(t *testing.T) {
	t.Parallel()
	total := playSeeds(t, 10, Options{Rewind: true, Policy: "asynchronous", Scenario: "master frozen", lasts: 8 * time.Second})
	assert.Zero(t, total.Kills)
	assert.Positive(t, total.Promotions)
}

func TestEmptyServerWithoutADonorIsRestoredFromBackup(t *testing.T) {
	t.Parallel()
	assert.Greater(t, playSeeds(t, 40, Options{Scenario: "an empty disk, and no donor"}).Restores, 5)
}

// failoverTimes are the times from a fault of the master until another server is writable, sorted.
func failoverTimes(t *testing.T, guards bool, fault func(*server)) []time.Duration {
	var took []time.Duration
	for seed := range uint64(21) {
		w := newWorld(seed, Options{Rewind: true, Policy: "default"})
		w.build()
		if guards {
			w.setUpRewind(seed)
		}
		w.run(w.between(time.Second, 2*time.Second))
		old, began := w.masterNow(), w.now
		fault(old)
		w.linksChanged()
		w.run(began + 6*time.Second)
		w.stop()
		require.Empty(t, w.failure, "seed %d", seed)
		require.NotSame(t, old, w.masterNow(), "seed %d", seed)
		took = append(took, (w.masterNow().openedAt - began).Round(time.Millisecond))
	}
	slices.Sort(took)
	t.Log(guards, took)
	return took
}

func TestGuardShortensTheFailoverOfAFrozenMaster(t *testing.T) {
	t.Parallel()
	took := failoverTimes(t, true, (*server).freeze)
	assert.Less(t, took[len(took)/2], 1400*time.Millisecond)
}

func TestUnreachableGuardDoesNotDelayFailover(t *testing.T) {
	t.Parallel()
	lost := func(s *server) { s.kill(true) }
	with, without := failoverTimes(t, true, lost), failoverTimes(t, false, lost)
	assert.Less(t, with[len(with)/2], without[len(without)/2]+100*time.Millisecond)
}
