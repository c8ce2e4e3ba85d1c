package mysql

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// The master and both ackers are killed while the ackers have received and not
// executed. b boots with relay_log_recovery OFF, c with ON: only b still has the
// acknowledged writes, which is why the requirement is OFF.
func TestRelayLogRecoveryLosesAcknowledgedWrites(t *testing.T) {
	w, ctx := world(t), t.Context()
	c := mysqltest.Servers.Started().Server("c")
	require.NoError(t, c.Exec(ctx, "SET PERSIST_ONLY relay_log_recovery = ON"))
	t.Cleanup(func() {
		assert.NoError(t, c.Exec(context.Background(), "RESET PERSIST relay_log_recovery"))
		assert.NoError(t, c.Restart(context.Background()))
	})
	require.NoError(t, c.Restart(ctx))
	require.NoError(t, w.C.Server().SetReplicaSemiSync(ctx, true))
	require.NoError(t, w.C.Server().Follow(ctx, w.A.Place(), topology.LinkTLS{}))
	require.NoError(t, w.A.Server().SetSourceSemiSync(ctx, 2))
	require.Eventually(t, func() bool {
		facts, err := w.A.Server().Status(ctx)
		return err == nil && facts.Source.Clients == 2
	}, time.Minute, 10*time.Millisecond)
	w.B.StopApplier()
	w.C.StopApplier()
	const writes = 20
	for i := range writes {
		require.Equal(t, servertest.Acked, <-w.A.Write(fmt.Sprint(i)))
	}
	w.A.Kill()
	w.B.Kill()
	w.C.Kill()
	w.B.Start()
	w.C.Start()
	held := func(n servertest.Node) (topology.Facts, int) {
		require.NoError(t, n.Server().StartApplier(ctx)) // it started by itself, unless told not to
		var facts topology.Facts
		require.Eventually(t, func() (done bool) {
			var err error
			facts, err = n.Server().Status(ctx)
			return err == nil && facts.Link.Received.Minus(facts.Executed).Empty()
		}, time.Minute, 10*time.Millisecond)
		visible := 0
		for i := range writes {
			if n.Visible(fmt.Sprint(i)) {
				visible++
			}
		}
		return facts, visible
	}
	facts, visible := held(w.B)
	assert.Equal(t, writes, visible, "OFF keeps what was received: %s", facts.Link.Received)
	facts, visible = held(w.C)
	assert.Zero(t, visible, "ON threw away what it had acknowledged: received %s, executed %s", facts.Link.Received, facts.Executed)
}

// An acker is killed in the midst of receiving large transactions, with the master.
// With relay_log_recovery OFF it comes back with every one that it acknowledged, and
// with none in part.
func TestKilledSemiSyncReplicaKeepsOnlyCompleteTransactions(t *testing.T) {
	for round := range 3 {
		w, ctx := world(t), t.Context()
		app, err := mysqltest.Servers.Started().Open(testenv.Clients, "a", testenv.Accounts.App, testenv.Database)
		require.NoError(t, err)
		const writers, rows = 4, 300
		acked := make([][]int, writers)
		enough := make(chan struct{})
		var began atomic.Int64
		var all sync.WaitGroup
		for writer := range writers {
			all.Go(func() {
				for n := 0; ; n++ {
					var values []string
					for row := range rows {
						values = append(values, fmt.Sprintf("('%d-%d-%d-%s')", writer, n, row, strings.Repeat("x", 80)))
					}
					if _, err := app.ExecContext(ctx, "INSERT INTO facts VALUES "+strings.Join(values, ",")); err != nil {
						return // the master is gone
					}
					acked[writer] = append(acked[writer], n)
					if began.Add(1) == int64(20*(round+1)) {
						close(enough)
					}
				}
			})
		}
		<-enough
		w.B.Kill()
		w.A.Kill()
		all.Wait()
		require.NoError(t, app.Close())
		drainAfterCrash(t, w.B.(*realNode))
		whole := 0
		for writer := range writers {
			for n := range len(acked[writer]) + 1 {
				var found int
				require.NoError(t, mysqltest.Servers.Started().Server("b").DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM shop.facts WHERE v LIKE ?",
					fmt.Sprintf("%d-%d-%%", writer, n)).Scan(&found))
				if n < len(acked[writer]) {
					assert.Equal(t, rows, found, "transaction %d of %d was acknowledged", n, writer)
					whole++
				} else {
					assert.Contains(t, []int{0, rows}, found, "the last was not acknowledged")
				}
			}
		}
		t.Logf("%d acknowledged transactions are there", whole)
	}
}

// drainAfterCrash starts a killed replica, and waits until it has executed its relay log. After about one such kill in a hundred, InnoDB
// keeps the lock of a transaction that it has rolled back. The applier waits for that lock until mysqld restarts (docs/known-faults.md).
func drainAfterCrash(t *testing.T, replica *realNode) {
	t.Helper()
	const lockedOutSQL = `SELECT EXISTS (SELECT 1 FROM performance_schema.data_locks
		WHERE OBJECT_NAME = 'slave_worker_info' AND LOCK_STATUS = 'WAITING')`
	replica.Start()
	var lockedOut bool
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.NoError(c, replica.mysqld.DB().QueryRowContext(t.Context(), lockedOutSQL).Scan(&lockedOut))
		if lockedOut {
			return
		}
		facts, err := replica.server.Status(t.Context())
		require.NoError(c, err)
		assert.Equal(c, topology.On, facts.Link.SQL, facts.Link.SQLError)
		assert.Empty(c, facts.Link.Received.Minus(facts.Executed).String())
	}, time.Minute, 10*time.Millisecond)
	if lockedOut {
		t.Log("the applier waits for a lock on mysql.slave_worker_info")
		replica.Kill()
		drainAfterCrash(t, replica)
	}
}

// MySQL 8.0 leaves half an event at the end of a relay log after a power cut. Later ones
// cut it off at the start, so here one is spoilt while the server runs.
func TestUnreadableRelayLogIsFetchedAgain(t *testing.T) {
	w, ctx := world(t), t.Context()
	w.B.StopApplier()
	const writes = 20
	for i := range writes {
		require.Equal(t, servertest.Acked, <-w.A.Write(fmt.Sprint(i)))
	}
	var dir string
	require.NoError(t, mysqltest.Servers.Started().Server("b").DB().QueryRowContext(ctx, "SELECT @@GLOBAL.datadir").Scan(&dir))
	logs, err := filepath.Glob(filepath.Join(dir, "relay.0*"))
	require.NoError(t, err)
	require.NotEmpty(t, logs)
	log, err := os.OpenFile(logs[len(logs)-1], os.O_RDWR, 0)
	require.NoError(t, err)
	info, err := log.Stat()
	require.NoError(t, err)
	_, err = log.WriteAt(make([]byte, 400), info.Size()-1000)
	require.NoError(t, errors.Join(err, log.Close()))
	require.NoError(t, w.B.Server().StartApplier(ctx))
	var facts topology.Facts
	require.Eventually(t, func() bool {
		facts, err = w.B.Server().Status(ctx)
		return err == nil && facts.Link.SQLError != ""
	}, 20*time.Second, 10*time.Millisecond)
	t.Log(facts.Link.SQLError)
	assert.True(t, facts.Link.Torn)
	assert.False(t, w.B.Visible(fmt.Sprint(writes-1)))

	require.NoError(t, w.B.Server().DropRelayLog(ctx))
	require.NoError(t, w.B.Server().Follow(ctx, w.A.Place(), topology.LinkTLS{}))
	require.Eventually(t, func() bool { return w.B.Visible(fmt.Sprint(writes - 1)) }, time.Minute, 10*time.Millisecond)
	facts, err = w.B.Server().Status(ctx)
	require.NoError(t, err)
	assert.False(t, facts.Link.Torn)
}

// Without its relay log files a replica starts neither thread, and shows why only after START REPLICA has failed.
func TestReplicaWithoutItsRelayLogFilesFetchesAgain(t *testing.T) {
	testenv.Long(t)
	w, ctx := world(t), t.Context()
	b, server := mysqltest.Servers.Started().Server("b"), w.B.Server()
	var dir string
	require.NoError(t, b.DB().QueryRowContext(ctx, "SELECT @@GLOBAL.datadir").Scan(&dir))
	loseFiles := func(key string) {
		w.B.StopApplier()
		require.Equal(t, servertest.Acked, <-w.A.Write(key))
		require.NoError(t, b.Stop(ctx))
		logs, err := filepath.Glob(filepath.Join(dir, "relay.0*"))
		require.NoError(t, err)
		for _, log := range logs {
			require.NoError(t, os.Remove(log))
		}
		require.NoError(t, b.Start(ctx))
		var facts topology.Facts
		require.Eventually(t, func() bool { // the sessions from before the restart fail first
			failed := server.StartApplier(ctx)
			facts, err = server.Status(ctx)
			return failed != nil && err == nil && facts.Link.SQLError != ""
		}, time.Minute, 10*time.Millisecond)
		require.True(t, facts.Link.Torn, facts.Link.SQLError)
		require.NoError(t, server.StopReceiver(ctx))
	}
	fetches := func(key string) topology.Link {
		require.Eventually(t, func() bool { return w.B.Visible(key) }, time.Minute, 10*time.Millisecond)
		facts, err := server.Status(ctx)
		require.NoError(t, err)
		assert.False(t, facts.Link.Torn)
		return *facts.Link
	}

	loseFiles("new link")
	require.NoError(t, server.DropRelayLog(ctx))
	require.NoError(t, server.SetReplicaSemiSync(ctx, true))
	require.NoError(t, server.Follow(ctx, w.A.Place(), topology.LinkTLS{}))
	fetches("new link")

	loseFiles("fed")
	require.NoError(t, server.SetReplicaSemiSync(ctx, true))
	require.NoError(t, server.Follow(ctx, w.A.Place(), topology.LinkTLS{}))
	fetches("fed")

	require.NoError(t, server.SetDelay(ctx, time.Second))
	loseFiles("delayed")
	require.NoError(t, server.EmptyRelayLog(ctx))
	require.NoError(t, server.StartApplier(ctx))
	require.NoError(t, server.StartReceiver(ctx))
	link := fetches("delayed")
	assert.Equal(t, time.Second, link.Delay.Std())
	assert.False(t, link.HeartbeatTooLong())
}
