package servers

import (
	"fmt"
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

// Semi-sync takes effect when the receiver connects. Each case switches it afterwards, as a DBA does who forgets to restart that.
func TestReplicaWhoseSemiSyncChangedAfterItConnectedIsReconnected(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{})
	mode := func(t *testing.T, mode string) {
		e2e.Succeed(t, s, "mode", s.Product, mode)
	}
	acknowledges := func(server *testenv.Server) (on bool) {
		return server.DB().QueryRowContext(t.Context(), `SELECT VARIABLE_VALUE = 'ON' FROM performance_schema.global_status
			WHERE VARIABLE_NAME = 'Rpl_semi_sync_replica_status'`).Scan(&on) == nil && on
	}
	switchLate := func(t *testing.T, server *testenv.Server, on bool) {
		mode(t, "observe")
		const set = "SET GLOBAL rpl_semi_sync_replica_enabled = %t"
		require.NoError(t, server.ExecAll(t.Context(), "STOP REPLICA IO_THREAD", fmt.Sprintf(set, !on), "START REPLICA IO_THREAD"))
		// The receiver shows as running before it asks for the binary log, and reads the variable only then.
		master := s.Chain.At(testenv.Master)
		require.NoError(t, master.Exec(t.Context(), "FLUSH OPTIMIZER_COSTS"))
		require.NoError(t, server.AwaitApplied(t.Context(), e2e.Executed(t, master).String()))
		require.NoError(t, server.Exec(t.Context(), fmt.Sprintf(set, on)))
		require.Equal(t, !on, acknowledges(server))
	}
	slave, dump := s.Chain.At(testenv.Slave), s.Chain.At(testenv.Dump)

	t.Run("the candidate's slave", func(t *testing.T) {
		switchLate(t, slave, true)
		mode(t, "auto")
		require.Eventually(t, func() bool { return acknowledges(slave) }, time.Minute, 100*time.Millisecond)
		e2e.AwaitHealthy(t, s)
	})
	onlyTheCandidateAcknowledges := func() (only bool) {
		return s.Chain.At(testenv.Master).DB().QueryRowContext(t.Context(), `SELECT VARIABLE_VALUE = 1 FROM performance_schema.global_status
			WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_clients'`).Scan(&only) == nil && only
	}
	t.Run("a replica that is no acker", func(t *testing.T) {
		switchLate(t, dump, false)
		require.False(t, onlyTheCandidateAcknowledges())
		mode(t, "auto")
		require.Eventually(t, onlyTheCandidateAcknowledges, time.Minute, 100*time.Millisecond)
		e2e.AwaitHealthy(t, s)
		assert.False(t, acknowledges(dump))
	})
	t.Run("a new acker", func(t *testing.T) {
		switchLate(t, dump, true)
		slave.Kill()
		s.Chain.At(testenv.Candidate).Kill()
		require.NoError(t, s.Await(t.Context(), "the verdict", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleAckersLost }))
		mode(t, "auto")
		assert.Eventually(t, func() bool { return acknowledges(dump) }, time.Minute, 100*time.Millisecond)
		assertAckersNeverStuck(t, s)
	})
}

// assertAckersNeverStuck fails if commits have waited for 30 s beside a connected acker.
func assertAckersNeverStuck(t *testing.T, s *stage.Stage) {
	t.Helper()
	for _, w := range s.Watchers {
		assert.NotContains(t, w.Output(), "rule="+string(topology.RuleAckersStuck))
	}
}
