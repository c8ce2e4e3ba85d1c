package mysql

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// backup is a session that holds the locks of these statements until the test ends.
func backup(t *testing.T, n *realNode, statements ...string) *sql.Conn {
	t.Helper()
	session, err := n.mysqld.DB().Conn(t.Context())
	require.NoError(t, err)
	var id uint64
	require.NoError(t, session.QueryRowContext(t.Context(), sessionIDSQL).Scan(&id))
	t.Cleanup(func() {
		_, _ = n.mysqld.DB().Exec(fmt.Sprintf(killSQL, id))
		_, _ = session.ExecContext(t.Context(), "DO 1") // it is not to go back into the pool alive
		session.Close()
	})
	for _, statement := range statements {
		_, err = session.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	return session
}

func TestReplicaCanChangeSourceWhileBackupHoldsLocks(t *testing.T) {
	for name, c := range map[string]struct {
		locks   []string
		stopped bool
	}{
		"backup lock and table lock":      {locks: []string{"LOCK INSTANCE FOR BACKUP", "LOCK TABLES shop.facts READ"}},
		"global read lock":                {locks: []string{"FLUSH TABLES WITH READ LOCK"}},
		"backup lock and stopped applier": {locks: []string{"LOCK INSTANCE FOR BACKUP"}, stopped: true},
	} {
		t.Run(name, func(t *testing.T) {
			w, ctx := world(t), t.Context()
			a, slave := w.A.(*realNode), w.C.(*realNode)
			if c.stopped {
				slave.StopApplier()
			}
			session := backup(t, slave, c.locks...)
			require.Equal(t, servertest.Acked, <-a.Write("before"))
			pending := executedBy(t, a)
			mysqltest.AwaitFacts(t, slave.server, "it receives", func(f topology.Facts) bool { return f.Held().Contains(pending) })
			require.NoError(t, w.B.Server().StopReceiver(ctx))

			require.NoError(t, slave.server.StopReceiver(ctx))
			require.NoError(t, slave.server.SetReplicaSemiSync(ctx, true))
			require.NoError(t, slave.server.Follow(ctx, a.Place(), topology.LinkTLS{}))
			require.Equal(t, servertest.Acked, <-a.Write("after"))
			facts, err := slave.server.Status(ctx)
			require.NoError(t, err)
			assert.False(t, facts.Executed.Contains(pending))
			assert.Equal(t, c.stopped, facts.Link.ApplierStopped(), "%+v", facts.Link)

			for _, statement := range []string{"UNLOCK TABLES", "UNLOCK INSTANCE"} {
				_, err = session.ExecContext(ctx, statement)
				require.NoError(t, err, "the backup went on")
			}
			require.NoError(t, slave.server.StartApplier(ctx))
			require.NoError(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
		})
	}
}

func TestReplicaWithFailedApplierKeepsRelayLogOnSourceChange(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, slave := w.A.(*realNode), w.C.(*realNode)
	unlogged := func(statement string) {
		backup(t, slave, "SET GLOBAL super_read_only = OFF", "SET sql_log_bin = 0", statement, "SET GLOBAL super_read_only = ON")
	}
	failed := func(f topology.Facts) bool { return f.Link.SQLError != "" && f.Link.SQL == topology.Off }
	require.NoError(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
	unlogged("RENAME TABLE shop.facts TO shop.away")
	require.Equal(t, servertest.Acked, <-a.Write("before"))
	pending := executedBy(t, a)
	mysqltest.AwaitFacts(t, slave.server, "its applier fails", failed)
	require.NoError(t, w.B.Server().StopReceiver(ctx))

	require.NoError(t, slave.server.StopReceiver(ctx))
	require.NoError(t, slave.server.SetReplicaSemiSync(ctx, true))
	require.NoError(t, slave.server.Follow(ctx, a.Place(), topology.LinkTLS{}))
	require.Equal(t, servertest.Acked, <-a.Write("after"))
	mysqltest.AwaitFacts(t, slave.server, "its error shows again", failed)

	a.Freeze() // nothing can be fetched again
	defer a.Thaw()
	unlogged("RENAME TABLE shop.away TO shop.facts")
	require.NoError(t, slave.server.StartApplier(ctx))
	require.NoError(t, slave.server.WaitExecuted(ctx, pending, time.Minute))
}

// A leader died while it moved a replica whose applier was stopped.
func TestApplierPausedByHugeDelayIsReportedAsStopped(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	require.NoError(t, b.server.SetDelay(ctx, parkingDelay+time.Second))
	require.Equal(t, servertest.Acked, <-w.A.Write("v"))
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.True(t, facts.Link.ApplierStopped())
	assert.Equal(t, time.Second, facts.Link.Delay.Std())
	require.NoError(t, b.server.StartApplier(ctx))
	require.NoError(t, b.server.WaitExecuted(ctx, facts.Held(), time.Minute))
}

func TestRefusedDelayLeavesApplierRunning(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	require.Error(t, b.server.SetDelay(ctx, 2*parkingDelay), "more than MySQL takes")
	require.Equal(t, servertest.Acked, <-w.A.Write("v"))
	assert.NoError(t, b.server.WaitExecuted(ctx, executedBy(t, w.A.(*realNode)), time.Minute))
}

func TestReplicationDelayIsRemovedUnderBackupLock(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	require.NoError(t, b.server.SetDelay(ctx, time.Hour))
	session := backup(t, b, "LOCK INSTANCE FOR BACKUP")
	require.Equal(t, servertest.Acked, <-w.A.Write("v"))
	require.NoError(t, b.server.StopReceiver(ctx))
	_, err := b.server.Unblock(ctx)
	require.NoError(t, err)
	require.NoError(t, b.server.WaitExecuted(ctx, executedBy(t, w.A.(*realNode)), time.Minute))
	require.NoError(t, b.server.ForgetSource(ctx), "as at a new master")
	assert.NoError(t, session.PingContext(ctx), "the backup goes on")
}

// The query keeps its table from being opened, also when the session that flushes is ended.
func TestUnblockKillsQueryThatBlocksFlushTables(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	require.Equal(t, servertest.Acked, <-a.Write("before"))
	require.NoError(t, b.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
	// Ages are whole seconds and are read one after the other, so a query of the same second may seem younger than the flush.
	for _, c := range [][2]string{{"SELECT SLEEP(600) FROM shop.facts", "PROCESSLIST_STATE = 'User sleep' AND PROCESSLIST_TIME >= 1"},
		{"FLUSH TABLES WITH READ LOCK", "PROCESSLIST_STATE = 'Waiting for table flush'"}} {
		session := backup(t, b)
		go func() { _, _ = session.ExecContext(ctx, c[0]) }()
		require.Eventually(t, func() bool {
			var one int
			return b.mysqld.DB().QueryRowContext(ctx, "SELECT 1 FROM performance_schema.threads WHERE "+c[1]).Scan(&one) == nil
		}, time.Minute, 10*time.Millisecond)
	}
	require.Equal(t, servertest.Acked, <-a.Write("after"))
	require.ErrorIs(t, b.server.WaitExecuted(ctx, executedBy(t, a), 300*time.Millisecond), topology.ErrNotYet)
	_, err := b.server.Unblock(ctx)
	require.NoError(t, err)
	assert.NoError(t, b.server.WaitExecuted(ctx, executedBy(t, a), 20*time.Second))
}

func TestTableLockOnReplicaIsReportedAsBlockingWrites(t *testing.T) {
	b, ctx := world(t).B.(*realNode), t.Context()
	backup(t, b, "LOCK TABLES shop.facts READ")
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.NotEmpty(t, facts.WritesHeldBy)
	ended, err := b.server.Unblock(ctx)
	require.NoError(t, err)
	assert.Contains(t, ended, "which held the table lock")
}
