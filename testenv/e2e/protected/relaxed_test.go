package protected

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

const (
	syncsSQL           = "SELECT CONCAT(@@sync_binlog, @@innodb_flush_log_at_trx_commit)"
	synced, notSyncing = "11", "02"
)

// fallBehind returns when the candidate skips its syncs. mend lets it catch up, and ends the load that it fell behind under.
func (d *deployment) fallBehind() (mend func()) {
	d.T.Helper()
	faster, end := d.slowApplier(d.Candidate), d.crowd(1)
	d.AwaitValue(d.Candidate, syncsSQL, notSyncing)
	return func() {
		end()
		if !d.Candidate.Ended() {
			faster()
		}
	}
}

func trusted(p api.Product) bool {
	return !slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Relaxed != "" || s.Doubt != nil })
}

func TestLaggingCandidateSkipsSyncsUntilItHasCaughtUp(t *testing.T) {
	d := shared(t)
	mend := d.fallBehind()

	d.StatusPrints(d.Candidate.Name + " has fallen behind, and catches up without a sync for each commit")
	d.Await("the product is protected", func(p api.Product) bool { return p.Protected && len(p.Unmet()[d.Candidate.Name]) == 0 })
	assert.Equal(t, "0", d.Value(d.Master, commitDelay), "the application pays nothing")
	assert.Equal(t, synced, d.Value(d.Master, syncsSQL))

	leader := d.Leader(t.Context())
	leader.Kill()
	mend()

	d.AwaitValue(d.Candidate, syncsSQL, synced)
	d.Await("the next leader has noted that", trusted)
	require.NoError(t, leader.Start())
	d.Recovers()
}

func TestRelaxedCandidateSyncsAgainWithoutALeader(t *testing.T) {
	testenv.Long(t)
	for name, c := range map[string]struct {
		shape  stage.Options
		killed int
	}{"by the last watcher": {three(), 2}, "by its guard": {guardedThree(), 3}} {
		t.Run(name, func(t *testing.T) {
			d := borrow(t, c.shape)
			mend := d.fallBehind()
			d.WritesFlowFor(2 * control.GuardPoll) // a new guard learns from the leader's first answer that its server syncs
			require.Equal(t, notSyncing, d.Value(d.Candidate, syncsSQL))

			for _, w := range d.Watchers[:c.killed] {
				w.Kill()
			}

			d.AwaitValue(d.Candidate, syncsSQL, synced)
			mend()
			for _, w := range d.Watchers[:c.killed] {
				require.NoError(t, w.Start())
			}
			d.Await("the journal has that", trusted)
			d.Recovers()
		})
	}
}

// awaitTrustOrAPerson returns when failoverd has compared the doubted servers, or says that the candidate differs or cannot replicate.
// Until then the product is never healthy. A candidate that is broken is rebuilt, and so is its slave.
func (d *deployment) awaitTrustOrAPerson() {
	d.T.Helper()
	d.Await("the candidate is doubted", func(p api.Product) bool {
		return slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Name == d.Candidate.Name && s.Doubt != nil })
	})
	rebuilt := map[string]bool{}
	d.Await("every server is trusted again", func(p api.Product) bool {
		assert.False(d.T, e2e.Healthy(p) && !trusted(p), "a doubted server under a green status")
		for _, s := range p.Servers {
			broken := s.Doubt != nil && (s.Doubt.Differs || p.Verdict.Rule == topology.RuleReplicaBroken && p.Verdict.Server == s.Name)
			if broken && !rebuilt[s.Name] && p.Open == nil {
				_, err := d.Try("server", "rebuild", d.Product, s.Name, "--yes", "--reason", "it has lost its power")
				rebuilt[s.Name] = err == nil
			}
		}
		return trusted(p) && e2e.Healthy(p)
	})
	d.T.Logf("rebuilt by a person: %v", rebuilt)
}

func TestPowerLossAtARelaxedCandidateLosesNoWriteAndHidesNoWrongRow(t *testing.T) {
	for _, withMaster := range []bool{false, true} {
		t.Run(fmt.Sprint("with the master: ", withMaster), func(t *testing.T) {
			if !withMaster {
				testenv.Long(t)
			}
			d := begin(t, withDisks(t, true))
			mend := d.fallBehind()
			d.Writes(100)

			if withMaster {
				d.bothLoseTheirPower()
			} else {
				d.Do(d.Candidate.CutPower)
			}
			mend()
			d.Do(d.Candidate.Start)
			if withMaster {
				d.Do(d.Master.Start)
			}

			d.awaitTrustOrAPerson()
			d.WritesFlow()
			d.NothingIsLost()
			for _, s := range d.Chain.Servers {
				d.GetsAllWrites(s)
			}
			e2e.AssertSameData(t, d.Stage)
		})
	}
}
