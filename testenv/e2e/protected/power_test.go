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
	"github.com/failoverd/failoverd/testenv/stage"
)

func withDisks(t *testing.T, guards bool) *stage.Stage {
	if err := testenv.DisksWork(); err != nil {
		t.Skip(err)
	}
	s := deploy(t, stage.Options{Disks: true, Rewind: guards})
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s
}

// holdApplier lets a replica receive and acknowledge, and execute nothing, until release is called or the server ends.
func (d *deployment) holdApplier(s *testenv.Server) (release func()) {
	d.t.Helper()
	conn, err := s.DB().Conn(d.t.Context())
	require.NoError(d.t, err)
	_, err = conn.ExecContext(d.t.Context(), "LOCK TABLES shop.ledger READ")
	require.NoError(d.t, err)
	release = func() { // it fails when the server has ended, and the lock with it
		_, _ = conn.ExecContext(context.Background(), "UNLOCK TABLES")
		_ = conn.Close()
	}
	d.t.Cleanup(release)
	return release
}

// onlyInTheRelayLog has writes acknowledged that nobody holds but the master and the candidate's relay log.
func (d *deployment) onlyInTheRelayLog() {
	d.t.Helper()
	d.await("the chain is healthy", healthy)
	d.holdApplier(d.candidate)
	require.NoError(d.t, d.Chain.Cut(d.master.Name, d.dump.Name))
	d.writes(10)
}

func (d *deployment) bothLoseTheirPower() {
	d.t.Helper()
	require.NoError(d.t, d.master.Freeze()) // it acknowledges nothing in between
	d.do(d.candidate.CutPower)
	d.do(d.master.CutPower)
	require.NoError(d.t, d.Chain.HealAll())
}

func (d *deployment) waitsForTheMaster() {
	d.t.Helper()
	d.await("failoverd waits", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleMasterDeadNoTarget && p.Open == nil })
	d.statusPrints(d.candidate.Name + " restarted and may have lost the end of its relay log")
}

func TestPowerLossLosesNoWrite(t *testing.T) {
	s := withDisks(t, false)
	run := func(name string, test func(*testing.T, *deployment)) { // each needs the chain that the one before has mended
		require.True(t, t.Run(name, func(t *testing.T) { test(t, begin(t, s)) }))
	}

	run("at both, and the acker returns first", func(t *testing.T, d *deployment) {
		d.statusPrints("on the master's disk and with a running acker")
		d.onlyInTheRelayLog()
		d.bothLoseTheirPower()

		d.do(d.candidate.Start)

		d.waitsForTheMaster()
		require.ErrorContains(t, hasAll(d.candidate, d.load.acked())(t.Context()), "lacks", "the power loss must drop what was not synced")
		d.refuses("restarted", "failover", d.Product, "--yes", "--reason", "it is urgent")
		d.recovers()
	})
	run("at both, and the master returns first", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()
		d.bothLoseTheirPower()

		d.do(d.master.Start)

		d.writesFlow()
		d.nothingIsLost()
		d.recovers()
	})
	run("at the acker, and it vouches again when it has caught up", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()

		d.do(d.candidate.CutPower)

		d.recovers()
		d.master.Kill()
		assert.Equal(t, d.candidate, d.failsOver())
		d.nothingIsLost()
		d.recovers()
	})
	run("at the master", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()

		d.do(d.master.CutPower)

		d.failsOver()
		d.nothingIsLost()
		d.recovers()
	})
	run("at the acker, while the master's disk is destroyed: a person decides", func(t *testing.T, d *deployment) {
		d.onlyInTheRelayLog()
		d.bothLoseTheirPower()
		d.do(d.candidate.Start)
		d.waitsForTheMaster()

		out, err := d.try("failover", d.Product, "--accept-data-loss", "--yes", "--reason", "the disk is destroyed")

		require.NoError(t, err, out)
		assert.Contains(t, unwrapped(out), d.candidate.Name+" restarted")
		d.failsOver()
	})
}

// Many clients make relay log and applier position differ in ways that a quiet server does not show.
func TestRelayLogRecoversAfterAPowerLossUnderLoad(t *testing.T) {
	d := begin(t, withDisks(t, false))
	d.crowd(4)
	cloned := d.value(d.candidate, lastClone)
	for round := range 4 {
		d.writes(500)
		if round%2 == 1 { // the new file is never synced, while the applier's position in it is
			d.sql(d.candidate, "FLUSH LOCAL RELAY LOGS")
			d.writes(500)
		}

		d.do(d.candidate.CutPower)

		d.recovers()
	}
	assert.Equal(t, cloned, d.value(d.candidate, lastClone), "a torn relay log needs no copy")
}

func TestGuardSyncsTheRelayLogToDisk(t *testing.T) {
	d := begin(t, withDisks(t, true))
	d.sql(d.candidate, "FLUSH LOCAL RELAY LOGS") // the guard has to go on to the next file
	d.onlyInTheRelayLog()
	acknowledged := d.load.acked()
	d.writesFlowFor(time.Second)
	d.bothLoseTheirPower()

	d.do(d.candidate.Start)

	d.eventually("the candidate has executed what it acknowledged a second before", hasAll(d.candidate, acknowledged))
	d.waitsForTheMaster() // nobody can tell what the last milliseconds held
	d.recovers()
}
