package mysql

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func executedBy(t *testing.T, n *realNode) gtidset.Set {
	t.Helper()
	facts, err := n.server.Status(t.Context())
	require.NoError(t, err)
	return facts.Executed
}

func TestUnblockKillsSessionsThatBlockTheApplier(t *testing.T) {
	for name, c := range map[string]struct{ hold, write, says string }{
		"read lock of a backup":  {"FLUSH TABLES WITH READ LOCK", "INSERT INTO shop.facts VALUES ('later')", "which held the global lock"},
		"lock for a backup":      {"LOCK INSTANCE FOR BACKUP", "CREATE TABLE shop.later (v INT)", "which held the backup lock"},
		"locked table":           {"LOCK TABLES shop.facts READ", "INSERT INTO shop.facts VALUES ('later')", "which held the table lock"},
		"transaction that reads": {"SELECT COUNT(*) FROM shop.facts", "ALTER TABLE shop.facts ADD later INT", "which held the table lock"},
		"transaction that locks row": {"SELECT * FROM shop.facts WHERE v = 'here' FOR SHARE", "DELETE FROM shop.facts WHERE v = 'here'",
			"which held the row lock"},
	} {
		t.Run(name, func(t *testing.T) {
			w, ctx := world(t), t.Context()
			a, b := w.A.(*realNode), w.B.(*realNode)
			require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES ('here')"))
			before, err := a.mysqld.Executed(ctx)
			require.NoError(t, err)
			require.NoError(t, b.mysqld.AwaitApplied(ctx, before))
			holder, err := b.mysqld.DB().Conn(ctx)
			require.NoError(t, err)
			defer holder.Close()
			var session uint64
			require.NoError(t, holder.QueryRowContext(ctx, "SELECT CONNECTION_ID()").Scan(&session))
			_, err = holder.ExecContext(ctx, "SET autocommit = 0")
			require.NoError(t, err)
			_, err = holder.ExecContext(ctx, c.hold)
			require.NoError(t, err)
			t.Cleanup(func() { mysqltest.Everywhere(t, "DROP TABLE IF EXISTS shop.later, shop.facts") })

			require.NoError(t, a.mysqld.Exec(ctx, c.write))
			set := executedBy(t, a)
			require.Eventually(t, func() (waits bool) {
				err := b.mysqld.DB().QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM performance_schema.data_lock_waits)
					OR EXISTS (SELECT 1 FROM performance_schema.metadata_locks WHERE LOCK_STATUS = 'PENDING')`).Scan(&waits)
				return err == nil && waits
			}, time.Minute, 10*time.Millisecond, "the applier comes to the lock")
			require.ErrorIs(t, b.server.WaitExecuted(ctx, set, 500*time.Millisecond), topology.ErrNotYet)
			ended, err := b.server.Unblock(ctx)
			require.NoError(t, err)
			assert.Contains(t, ended, c.says)
			assert.NoError(t, b.server.WaitExecuted(ctx, set, time.Minute))
			require.Eventually(t, func() (gone bool) { // performance_schema shows a lock until after it has been passed on
				err := b.mysqld.DB().QueryRowContext(ctx, `SELECT NOT EXISTS (SELECT 1 FROM performance_schema.threads
					WHERE PROCESSLIST_ID = ?)`, session).Scan(&gone)
				return err == nil && gone
			}, time.Minute, 10*time.Millisecond)
			ended, err = b.server.Unblock(ctx)
			require.NoError(t, err)
			assert.Empty(t, ended)
		})
	}
}

func TestFactsCountTheReadsThatWaitBehindALock(t *testing.T) {
	for statement, replicated := range map[string]bool{"ALTER TABLE shop.facts ADD later INT": true, "FLUSH LOCAL TABLES": false} {
		t.Run(statement, func(t *testing.T) {
			w, ctx := world(t), t.Context()
			a, b := w.A.(*realNode), w.B.(*realNode)
			shows := func(want topology.TableWaits) {
				require.Eventually(t, func() bool {
					facts, err := b.server.Status(ctx)
					return err == nil && facts.TableWaits == want && facts.HangingCommits == 0
				}, time.Minute, 10*time.Millisecond, "%+v", want)
			}
			t.Cleanup(func() { mysqltest.Everywhere(t, "DROP TABLE IF EXISTS shop.facts") })
			holder := b.session("HANDLER shop.facts OPEN")
			at := b
			if replicated {
				at = a
			}
			var running sync.WaitGroup
			running.Go(func() { assert.NoError(t, at.mysqld.Exec(ctx, statement)) })
			shows(topology.TableWaits{All: 1})
			running.Go(func() { assert.NoError(t, b.mysqld.Exec(ctx, "SELECT v FROM shop.facts")) })
			shows(topology.TableWaits{All: 2, Reads: 1})
			holder("HANDLER facts CLOSE")
			running.Wait()
			shows(topology.TableWaits{})
		})
	}
}

// It would keep a new master from committing anything, although its applier waits for nothing.
func TestUnblockKillsReadLockHolderBeforeApplierWaits(t *testing.T) {
	b, ctx := world(t).B.(*realNode), t.Context()
	holder, err := b.mysqld.DB().Conn(ctx)
	require.NoError(t, err)
	defer holder.Close()
	_, err = holder.ExecContext(ctx, "FLUSH TABLES WITH READ LOCK")
	require.NoError(t, err)
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.Contains(t, facts.WritesHeldBy, "of root@localhost")
	ended, err := b.server.Unblock(ctx)
	require.NoError(t, err)
	assert.Equal(t, 1, strings.Count(ended, "ended session"), ended)
	require.Eventually(t, func() bool {
		facts, err := b.server.Status(ctx)
		return err == nil && facts.WritesHeldBy == ""
	}, 5*time.Second, 10*time.Millisecond)
}

// A revoked acker may hold the only copy of acknowledged writes: lifting its delay must neither lose them nor let it receive.
func TestUnblockRemovesSourceDelayAndKeepsRelayLog(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	require.NoError(t, b.mysqld.ExecAll(ctx, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600 FOR CHANNEL ''",
		"START REPLICA SQL_THREAD"))
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES ('acknowledged')"))
	set := executedBy(t, a)
	require.NoError(t, b.server.StopReceiver(ctx))
	require.NoError(t, a.server.SetSourceSemiSync(ctx, 0))
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES ('too late')"))
	require.ErrorIs(t, b.server.WaitExecuted(ctx, set, 500*time.Millisecond), topology.ErrNotYet)

	ended, err := b.server.Unblock(ctx)
	require.NoError(t, err)
	assert.Equal(t, "lifted its delay of 1h0m0s", ended)
	require.NoError(t, b.server.WaitExecuted(ctx, set, 5*time.Second))
	assert.True(t, b.Visible("acknowledged"))
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, topology.Off, facts.Link.IO)
	assert.Zero(t, facts.Link.Delay)
	assert.Equal(t, set.String(), facts.Held().String())
	require.NoError(t, b.server.StartReceiver(ctx), "with its own account")
	require.Eventually(t, func() bool { return b.Visible("too late") }, 10*time.Second, 10*time.Millisecond)
}

func TestSourceDelaySurvivesSourceChangeButNotReplicaReset(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b, c := w.A.(*realNode), w.B.(*realNode), w.C.(*realNode)
	require.NoError(t, c.mysqld.ExecAll(ctx, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 2 FOR CHANNEL ''",
		"START REPLICA SQL_THREAD"))
	delay := func(source *realNode) string {
		t.Helper()
		require.Eventually(t, func() bool { return c.server.Follow(ctx, source.Place(), topology.LinkTLS{}) == nil }, 20*time.Second,
			100*time.Millisecond)
		facts, err := c.server.Status(ctx)
		require.NoError(t, err)
		return facts.Link.Delay.String()
	}
	assert.Equal(t, "2s", delay(a))
	assert.Equal(t, "2s", delay(b))
	require.NoError(t, c.server.ForgetSource(ctx), "as is done with the link that a copy brings along")
	assert.Equal(t, "0s", delay(b))
}

func TestStartReceiverShortensHeartbeatPeriod(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	require.NoError(t, b.mysqld.ExecAll(ctx, "STOP REPLICA IO_THREAD",
		"CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 30 FOR CHANNEL ''",
		"START REPLICA IO_THREAD"))
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	require.True(t, facts.Link.HeartbeatTooLong())
	require.NoError(t, b.server.StopReceiver(ctx))
	require.NoError(t, b.server.StartReceiver(ctx))
	facts, err = b.server.Status(ctx)
	require.NoError(t, err)
	assert.False(t, facts.Link.HeartbeatTooLong(), facts.Link.Heartbeat)
}

func TestStatusReportsApplierLag(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	holder, err := b.mysqld.DB().Conn(ctx)
	require.NoError(t, err)
	defer holder.Close()
	_, err = holder.ExecContext(ctx, "LOCK TABLES shop.facts READ")
	require.NoError(t, err)
	began := time.Now()
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES ('first')"))
	require.NoError(t, a.mysqld.Exec(ctx, "DO SLEEP(2)"))
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES ('second')"))
	apart := time.Since(began)
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.GreaterOrEqual(t, facts.Link.Behind.Std(), time.Second)
	assert.LessOrEqual(t, facts.Link.Behind.Std(), apart+time.Second)
	_, err = holder.ExecContext(ctx, "UNLOCK TABLES")
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		facts, err = b.server.Status(ctx)
		return err == nil && facts.Link.Behind == 0
	}, 10*time.Second, 10*time.Millisecond)
}
