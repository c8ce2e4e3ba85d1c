package protected

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func withDisks(t *testing.T, guards bool) *stage.Stage {
	if err := testenv.DisksWork(); err != nil {
		t.Skip(err)
	}
	o := onDisks()
	o.Rewind = guards
	return e2e.Borrow(t, o)
}

// holdApplier lets a replica receive and acknowledge, and execute nothing, until release is called or the server ends.
func (d *deployment) holdApplier(s *testenv.Server) (release func()) {
	d.T.Helper()
	conn, err := s.DB().Conn(d.T.Context())
	require.NoError(d.T, err)
	_, err = conn.ExecContext(d.T.Context(), "LOCK TABLES shop.ledger READ")
	require.NoError(d.T, err)
	release = func() { // it fails when the server has ended, and the lock with it
		_, _ = conn.ExecContext(context.Background(), "UNLOCK TABLES")
		_ = conn.Close()
	}
	d.T.Cleanup(release)
	return release
}

// onlyInTheRelayLog has writes acknowledged that nobody holds but the master and the candidate's relay log.
func (d *deployment) onlyInTheRelayLog() {
	d.T.Helper()
	d.Await("the chain is healthy", e2e.Healthy)
	d.holdApplier(d.Candidate)
	require.NoError(d.T, d.Chain.Cut(d.Master.Name, d.Dump.Name))
	d.Writes(10)
}

func (d *deployment) bothLoseTheirPower() {
	d.T.Helper()
	require.NoError(d.T, d.Master.Freeze()) // it acknowledges nothing in between
	d.Do(d.Candidate.CutPower)
	d.Do(d.Master.CutPower)
	require.NoError(d.T, d.Chain.HealAll())
}

func (d *deployment) waitsForTheMaster() {
	d.T.Helper()
	d.Await("failoverd waits", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleMasterDeadNoTarget && p.Open == nil })
	d.StatusPrints(d.Candidate.Name + " restarted and may have lost the end of its relay log")
}

func TestPowerLossLosesNoWrite(t *testing.T) {
	s := withDisks(t, false)
	e2e.Spend(s)                                                   // the last part loses writes
	run := func(name string, test func(*testing.T, *deployment)) { // each needs the chain that the one before has mended
		require.True(t, t.Run(name, func(t *testing.T) { test(t, begin(t, s)) }))
	}

	run("at both, and the acker returns first", func(t *testing.T, d *deployment) {
		d.StatusPrints("on the master's disk and with a running replica")
		d.onlyInTheRelayLog()
		d.bothLoseTheirPower()

		d.Do(d.Candidate.Start)

		d.waitsForTheMaster()
		require.ErrorContains(t, e2e.HasAll(d.Candidate, d.Load.Acked())(t.Context()), "lacks", "the power loss must drop what was not synced")
		d.Refuses("restarted", "failover", d.Product, "--yes", "--reason", "it is urgent")
		d.Recovers()
	})
	run("at both, and the master returns first", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()
		d.bothLoseTheirPower()

		d.Do(d.Master.Start)

		d.WritesFlow()
		d.NothingIsLost()
		d.Recovers()
	})
	run("at the acker, and it vouches again when it has caught up", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()

		d.Do(d.Candidate.CutPower)

		d.Recovers()
		d.Master.Kill()
		assert.Equal(t, d.Candidate, d.FailsOver())
		d.NothingIsLost()
		d.Recovers()
	})
	run("at the master", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()

		d.Do(d.Master.CutPower)

		d.FailsOver()
		d.NothingIsLost()
		d.Recovers()
	})
	run("at the acker, while the master's disk is destroyed: a person decides", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()
		d.bothLoseTheirPower()
		d.Do(d.Candidate.Start)
		d.waitsForTheMaster()

		out, err := d.Try("failover", d.Product, "--accept-data-loss", "--yes", "--reason", "the disk is destroyed")

		require.NoError(t, err, out)
		assert.Contains(t, e2e.Unwrapped(out), d.Candidate.Name+" restarted")
		d.FailsOver()
	})
}

// Many clients make relay log and applier position differ in ways that a quiet server does not show.
func TestRelayLogRecoversAfterAPowerLossUnderLoad(t *testing.T) {
	testenv.Long(t)
	d := begin(t, withDisks(t, false))
	d.crowd(4)
	cloned := d.Value(d.Candidate, e2e.LastClone)
	for round := range 4 {
		d.Writes(500)
		if round%2 == 1 { // the new file is never synced, while the applier's position in it is
			d.SQL(d.Candidate, "FLUSH LOCAL RELAY LOGS")
			d.Writes(500)
		}

		d.Do(d.Candidate.CutPower)

		d.Recovers()
	}
	assert.Equal(t, cloned, d.Value(d.Candidate, e2e.LastClone), "a torn relay log needs no copy")
}

func TestGuardSyncsTheRelayLogToDisk(t *testing.T) {
	d := begin(t, withDisks(t, true))
	d.SQL(d.Candidate, "FLUSH LOCAL RELAY LOGS") // the guard has to go on to the next file
	d.onlyInTheRelayLog()
	acknowledged := d.Load.Acked()
	d.WritesFlowFor(time.Second)
	d.bothLoseTheirPower()

	d.Do(d.Candidate.Start)

	d.Eventually("the candidate has executed what it acknowledged a second before", e2e.HasAll(d.Candidate, acknowledged))
	d.waitsForTheMaster() // nobody can tell what the last milliseconds held
	d.Recovers()
}
