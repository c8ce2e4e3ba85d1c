package mysql

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// beat is one heartbeat that may take a while.
func beat(t *testing.T, p *Probe, atMost time.Duration) (bool, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), atMost)
	defer cancel()
	return p.Beat(ctx, "w1")
}

// withHeartbeatTable makes the table at the master of the world, for the time of the test.
func withHeartbeatTable(t *testing.T, a *testenv.Server) {
	t.Helper()
	require.NoError(t, a.ExecAll(t.Context(), HeartbeatTableSQL(credentials)...))
	t.Cleanup(func() { dropHeartbeatTable(t) })
}

// dropHeartbeatTable takes it from every server, also from replicas that are cut off by now.
func dropHeartbeatTable(t *testing.T) { mysqltest.Everywhere(t, "DROP DATABASE IF EXISTS failoverd") }

func TestWriteProbeDistinguishesHungMasterFromRefusedWrite(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := mysqltest.Servers.Started().Server("a"), mysqltest.Servers.Started().Server("b")
	p := newProbe(t, a.Addr(), credentials.Probe)
	answered, err := beat(t, p, 5*time.Second)
	assert.True(t, answered, "%v", err)
	assert.ErrorContains(t, err, "denied", "there is no table, nor a grant for it")
	assert.ErrorIs(t, err, topology.ErrWriteProbeUnusable)
	withHeartbeatTable(t, a)
	answered, err = beat(t, p, 5*time.Second)
	require.NoError(t, err)
	assert.True(t, answered)

	t.Run("the lag of a replica is read from the row", func(t *testing.T) {
		replica := newProbe(t, b.Addr(), credentials.Probe)
		require.Eventually(t, func() bool { lag, err := replica.Lag(ctx); return err == nil && lag < 10*time.Second }, time.Minute,
			10*time.Millisecond)
		first, err := replica.Lag(ctx)
		require.NoError(t, err)
		second, err := replica.Lag(ctx)
		require.NoError(t, err)
		assert.Greater(t, second, first, "nothing new arrives")
	})
	t.Run("a killed session is replaced within the same beat", func(t *testing.T) {
		kill(t, a, "user = ?", credentials.Probe.User)
		answered, err := beat(t, p, 5*time.Second)
		require.NoError(t, err)
		assert.True(t, answered)
	})
	t.Run("a read-only server answers", func(t *testing.T) {
		require.NoError(t, a.Exec(ctx, "SET GLOBAL super_read_only = ON"))
		answered, err := beat(t, p, 5*time.Second)
		assert.True(t, answered)
		assert.Equal(t, uint16(1290), conn.ErrorNumber(err), "%v", err)
		require.NoError(t, a.Exec(ctx, "SET GLOBAL read_only = OFF"))
		answered, err = beat(t, p, 5*time.Second)
		require.NoError(t, err)
		assert.True(t, answered)
	})
	t.Run("a lock is an answer", func(t *testing.T) {
		for _, lock := range []string{"FLUSH TABLES WITH READ LOCK", "LOCK INSTANCE FOR BACKUP", "LOCK TABLES failoverd.heartbeat WRITE",
			"SELECT * FROM failoverd.heartbeat FOR UPDATE"} {
			cn, err := a.DB().Conn(ctx)
			require.NoError(t, err)
			if lock[0] == 'S' {
				_, err = cn.ExecContext(ctx, "BEGIN")
				require.NoError(t, err)
			}
			_, err = cn.ExecContext(ctx, lock)
			require.NoError(t, err)
			began := time.Now()
			answered, err := beat(t, p, 5*time.Second)
			assert.True(t, answered, "%s: %v", lock, err)
			if wait, ok := errors.AsType[*topology.LockWaitError](err); ok && wait.Locks != (topology.Locks{}) {
				assert.Equal(t, lock[0] == 'F', wait.Global != "", lock)
				assert.Equal(t, lock[0] == 'L', wait.Table != "", lock)
			}
			t.Logf("%s: after %s: %v", lock, time.Since(began).Round(time.Millisecond), err)
			for _, statement := range []string{"ROLLBACK", "UNLOCK TABLES", "UNLOCK INSTANCE"} {
				_, err = cn.ExecContext(ctx, statement)
				require.NoError(t, err)
			}
			cn.Close()
		}
	})
	t.Run("the sessions in the way are named", func(t *testing.T) {
		const flush = "FLUSH TABLES WITH READ LOCK"
		const write, read = "UPDATE failoverd.other SET v = SLEEP(600)", "SELECT SLEEP(600) FROM failoverd.other"
		require.NoError(t, a.Exec(ctx, "CREATE TABLE failoverd.other (id INT PRIMARY KEY, v INT)"))
		require.NoError(t, a.Exec(ctx, "INSERT INTO failoverd.other VALUES (1, 1)"))
		for _, c := range [][2]string{{write, flush}, {read, flush}, {write, "SET GLOBAL read_only = ON"}} {
			awaited, endAwaited := runUntilKilled(t, a, c[0], "User sleep")
			holder, endHolder := runUntilKilled(t, a, c[1], "Waiting for %")
			wait := new(topology.LockWaitError)
			for try := 0; try < 10 && wait.Awaited == ""; try++ { // a busy machine may not name them in time
				_, err := beat(t, p, time.Minute)
				assert.ErrorAs(t, err, &wait, c)
			}
			endHolder()
			endAwaited()
			assert.Contains(t, wait.Global, holder, c)
			assert.Contains(t, wait.Awaited, awaited, c)
			assert.Empty(t, wait.Table, c)
		}
	})
	t.Run("a commit that waits for an acknowledgement hangs, and still does on a new session", func(t *testing.T) {
		require.NoError(t, w.B.Server().StopReceiver(ctx))
		first, giveUp := context.WithCancel(ctx)
		defer giveUp()
		ended := make(chan bool, 1)
		go func() { answered, _ := p.Beat(first, "w1"); ended <- answered }()
		mysqltest.AwaitFacts(t, w.A.Server(), "it waits", func(f topology.Facts) bool { return f.Source.Waiting > 0 })
		giveUp()
		assert.False(t, <-ended)
		contact, err := pinged(t, p)
		assert.Equal(t, topology.Answered, contact, "%v", err)
		facts, err := p.Status(ctx)
		require.NoError(t, err)
		assert.Equal(t, 1, facts.Source.Waiting, "the heartbeat itself")
		answered, err := beat(t, p, 5*time.Second)
		assert.False(t, answered, "its row is still locked by the first")
		assert.Equal(t, uint16(conn.CodeLockWait), conn.ErrorNumber(err), "%v", err)
		require.Eventually(t, func() bool { facts, err := p.Status(ctx); return err == nil && facts.HangingCommits == 1 }, time.Minute,
			100*time.Millisecond, "it counts as hanging after 5 s")
		require.NoError(t, w.B.Server().StartReceiver(ctx))
		require.Eventually(t, func() bool { answered, err := beat(t, p, 5*time.Second); return answered && err == nil }, time.Minute,
			10*time.Millisecond)
	})
	t.Run("a frozen one is sent no write, which would be errant when it thaws after a failover", func(t *testing.T) {
		written := func() (at string) {
			require.NoError(t, a.DB().QueryRowContext(ctx, "SELECT written FROM failoverd.heartbeat FOR UPDATE").Scan(&at))
			return at
		}
		before := written()
		w.A.Freeze()
		answered, _ := beat(t, p, 300*time.Millisecond)
		w.A.Thaw()
		if answered {
			return // the signal came late
		}
		assert.Never(t, func() bool { return written() != before }, time.Second, 50*time.Millisecond)
		_, err := beat(t, p, 5*time.Second)
		require.NoError(t, err)
	})
	t.Run("a frozen one does not answer, a killed one neither", func(t *testing.T) {
		w.A.Freeze()
		require.Eventually(t, func() bool { answered, _ := beat(t, p, 300*time.Millisecond); return !answered }, 5*time.Second, time.Millisecond)
		w.A.Thaw()
		require.Eventually(t, func() bool { answered, err := beat(t, p, 5*time.Second); return answered && err == nil }, time.Minute,
			10*time.Millisecond)
		w.A.Kill()
		answered, err := beat(t, p, 5*time.Second)
		assert.False(t, answered, "%v", err)
		w.A.Start()
		answered, err = beat(t, p, 5*time.Second)
		assert.True(t, answered)
		assert.Equal(t, uint16(1290), conn.ErrorNumber(err), "it boots closed: %v", err)
	})
}

// kill ends the sessions that fit.
func kill(t *testing.T, s *testenv.Server, where string, args ...any) {
	t.Helper()
	rows, err := s.DB().QueryContext(t.Context(), "SELECT id FROM performance_schema.processlist WHERE "+where, args...)
	require.NoError(t, err)
	var ids []int
	for rows.Next() {
		var id int
		require.NoError(t, rows.Scan(&id))
		ids = append(ids, id)
	}
	require.NoError(t, rows.Close())
	require.NotEmpty(t, ids)
	for _, id := range ids {
		require.NoError(t, s.Exec(t.Context(), fmt.Sprintf("KILL %d", id)))
	}
	require.Eventually(t, func() bool {
		var left int
		err := s.DB().QueryRowContext(t.Context(), "SELECT COUNT(*) FROM performance_schema.processlist WHERE "+where, args...).Scan(&left)
		return err == nil && left == 0
	}, time.Minute, 10*time.Millisecond)
}

// runUntilKilled runs a statement until its session is in the state. It returns how a probe names the session, and what ends it.
func runUntilKilled(t *testing.T, s *testenv.Server, statement, state string) (session string, end func()) {
	t.Helper()
	cn, err := s.DB().Conn(t.Context())
	require.NoError(t, err)
	var id int
	require.NoError(t, cn.QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&id))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cn.Close()
		_, _ = cn.ExecContext(t.Context(), statement)
		_, _ = cn.ExecContext(t.Context(), "UNLOCK TABLES") // an interrupted FLUSH keeps the global read lock
	}()
	require.Eventually(t, func() bool {
		return s.DB().QueryRowContext(t.Context(), "SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_ID = ? AND "+
			"PROCESSLIST_STATE LIKE ?", id, state).Scan(new(int)) == nil
	}, time.Minute, 10*time.Millisecond, statement)
	return fmt.Sprintf("session %d of ", id), func() {
		require.NoError(t, s.Exec(t.Context(), fmt.Sprintf("KILL QUERY %d", id)))
		<-ended
	}
}
