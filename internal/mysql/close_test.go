package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// contended has one session hold the lock of a row and another wait for it.
type contended struct {
	holder *sql.Tx
	waiter chan error // what became of the other's statement
}

// makeRows makes the rows 1 and 2.
func makeRows(t *testing.T, n *realNode) {
	t.Helper()
	for _, statement := range []string{
		"DROP TABLE IF EXISTS shop.contended",
		"CREATE TABLE shop.contended (id INT PRIMARY KEY, v INT NOT NULL)",
		"INSERT INTO shop.contended VALUES (1, 0), (2, 0)",
	} {
		require.NoError(t, n.mysqld.Exec(t.Context(), statement))
	}
}

// awaitRowWait returns when one session there waits for a row lock.
func awaitRowWait(t *testing.T, n *realNode) {
	t.Helper()
	require.Eventually(t, func() bool {
		var waits int
		err := n.mysqld.DB().QueryRowContext(t.Context(), "SELECT COUNT(*) FROM performance_schema.data_lock_waits").Scan(&waits)
		return err == nil && waits == 1
	}, 10*time.Second, 10*time.Millisecond)
}

func contend(t *testing.T, n *realNode) contended {
	t.Helper()
	ctx, db := t.Context(), n.mysqld.DB()
	makeRows(t, n)
	tx, err := db.BeginTx(ctx, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback() })
	_, err = tx.ExecContext(ctx, "UPDATE shop.contended SET v = v + 1 WHERE id = 1")
	require.NoError(t, err)
	waiter := make(chan error, 1)
	go func() {
		_, err := db.ExecContext(context.WithoutCancel(ctx), "UPDATE shop.contended SET v = v + 1 WHERE id = 1")
		waiter <- err
	}()
	awaitRowWait(t, n)
	return contended{tx, waiter}
}

// TestSetReadOnlyKillsStatementsWaitingForRowLocks: the holder of a row lock waits for the closing, the closing for the session that waits
// for the row, and that session for the holder.
func TestSetReadOnlyKillsStatementsWaitingForRowLocks(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	c := contend(t, a)
	began := time.Now()
	require.NoError(t, a.server.SetSuperReadOnly(ctx, true))
	assert.GreaterOrEqual(t, time.Since(began), blockerGracePeriod, "it had time to end by itself")
	assert.EqualValues(t, 1317, conn.ErrorNumber(<-c.waiter), "interrupted")
	_, err := c.holder.ExecContext(ctx, "UPDATE shop.contended SET v = v + 1 WHERE id = 2")
	assert.EqualValues(t, conn.CodeReadOnly, conn.ErrorNumber(err))
}

// TestSetReadOnlyErrorNamesBlockingSessions: and interrupts nothing that would be interrupted for nothing.
func TestSetReadOnlyErrorNamesBlockingSessions(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	c := contend(t, a)
	long, err := a.mysqld.DB().Conn(ctx)
	require.NoError(t, err)
	defer long.Close()
	var id int
	require.NoError(t, long.QueryRowContext(ctx, "SELECT CONNECTION_ID()").Scan(&id))
	ended := make(chan error, 1)
	go func() {
		_, err := long.ExecContext(ctx, "UPDATE\tshop.contended\tSET\tv=4711+SLEEP(30)\tWHERE\tid=2")
		ended <- err
	}()
	require.Eventually(t, func() bool {
		var runs int
		err := a.mysqld.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM performance_schema.processlist WHERE STATE = 'User sleep' AND TIME >= 1").
			Scan(&runs)
		return err == nil && runs == 1
	}, 10*time.Second, 10*time.Millisecond)

	began := time.Now()
	err = a.server.AwaitStatements(ctx)
	assert.ErrorIs(t, err, topology.ErrNotYet)
	assert.ErrorContains(t, err, fmt.Sprintf("held up by session %d of root@localhost (UPDATE, ", id), "and not by the wait for a row")
	assert.GreaterOrEqual(t, time.Since(began), statementsTimeout)
	var held *topology.HeldUpError
	require.ErrorAs(t, err, &held)
	assert.Equal(t, []uint64{uint64(id)}, held.Sessions)
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES ('writes go on')"))

	err = a.server.SetSuperReadOnly(ctx, true)
	assert.EqualValues(t, conn.CodeLockWait, conn.ErrorNumber(err))
	assert.ErrorContains(t, err, fmt.Sprintf("session %d of root@localhost (UPDATE, ", id), "and no other word of it")
	assert.ErrorContains(t, err, "User sleep")
	assert.NotContains(t, err.Error(), "4711", "values are nobody's business")
	select {
	case err := <-c.waiter:
		assert.Fail(t, "the wait for a row was ended for nothing", "%v", err)
	default:
	}
	require.NoError(t, a.mysqld.Exec(ctx, fmt.Sprintf("KILL QUERY %d", id)))
	<-ended
	require.NoError(t, a.server.AwaitStatements(ctx))
	require.NoError(t, c.holder.Commit())
	require.NoError(t, <-c.waiter)
	require.NoError(t, a.server.SetSuperReadOnly(ctx, true))
}

// TestSetReadOnlyDoesNotKillTheApplier: a server that a person opened is fenced, and its SQL thread waits for a row that a
// client has locked.
func TestSetReadOnlyDoesNotKillTheApplier(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	makeRows(t, a)
	facts, err := a.server.Status(ctx)
	require.NoError(t, err)
	require.NoError(t, b.server.WaitExecuted(ctx, facts.Executed, 10*time.Second))
	require.NoError(t, b.server.SetSuperReadOnly(ctx, false))
	tx, err := b.mysqld.DB().BeginTx(ctx, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback() })
	_, err = tx.ExecContext(ctx, "UPDATE shop.contended SET v = 7 WHERE id = 1")
	require.NoError(t, err)
	require.NoError(t, a.mysqld.Exec(ctx, "UPDATE shop.contended SET v = 1 WHERE id = 1"))
	awaitRowWait(t, b)

	err = b.server.SetSuperReadOnly(ctx, true)
	assert.EqualValues(t, conn.CodeLockWait, conn.ErrorNumber(err))
	assert.ErrorContains(t, err, "of the SQL thread (")
	require.NoError(t, tx.Rollback())
	require.Eventually(t, func() bool { return b.server.SetSuperReadOnly(ctx, true) == nil }, 10*time.Second, 10*time.Millisecond)
	facts, err = a.server.Status(ctx)
	require.NoError(t, err)
	assert.NoError(t, b.server.WaitExecuted(ctx, facts.Executed, 10*time.Second), "the SQL thread runs")
}

func TestAllStatementsThatHoldUpTheClosingAreFoundAndEnded(t *testing.T) {
	a, ctx := world(t).A.(*realNode), t.Context()
	const sessions = 5
	ended := make(chan error, sessions)
	for i := range sessions {
		go func() {
			ended <- a.mysqld.Exec(ctx, fmt.Sprintf("INSERT INTO shop.facts VALUES (CONCAT('long %d', SLEEP(60)))", i))
		}()
	}
	require.Eventually(t, func() bool {
		held, err := a.server.longStatements(ctx, olderThanASecond)
		return err == nil && len(held.Sessions) == sessions
	}, 20*time.Second, 50*time.Millisecond)
	require.NoError(t, a.server.AwaitStatements(ctx, 1<<30), "none of them is waited for")
	who, err := a.server.ForceReadOnly(ctx)
	require.NoError(t, err)
	assert.Contains(t, who, "and 2 more")
	for range sessions {
		assert.Error(t, <-ended)
	}
}

func TestProbeNamesAGlobalReadLockThatStillWaits(t *testing.T) {
	a, ctx := world(t).A.(*realNode), t.Context()
	ended := make(chan error, 2)
	go func() { ended <- a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES (SLEEP(60))") }()
	var held topology.HeldUpError
	require.Eventually(t, func() bool {
		held, _ = a.server.longStatements(ctx, olderThanASecond)
		return len(held.Sessions) == 1
	}, 20*time.Second, 50*time.Millisecond)
	backup, err := a.mysqld.DB().Conn(ctx)
	require.NoError(t, err)
	defer backup.Close()
	go func() { _, err := backup.ExecContext(ctx, "flush tables with read lock"); ended <- err }()
	p := newProbe(t, a.mysqld.Addr(), credentials.Probe)
	assert.Eventually(t, func() bool { facts, err := p.Status(ctx); return err == nil && facts.WritesHeldBy != "" }, 10*time.Second,
		50*time.Millisecond)
	require.NoError(t, a.server.KillSession(ctx, held.Sessions[0]))
	<-ended
	<-ended
	_, err = backup.ExecContext(ctx, "UNLOCK TABLES")
	require.NoError(t, err)
}
