package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// Looks go on while nobody can log in, and have the sessions that FreeLogins needs.
func TestBlockedLoginRescueWaitsForSessionsInUse(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	require.NoError(t, a.server.KillOlderSessions(ctx))
	require.NoError(t, w.B.Server().StopReceiver(ctx))
	made := a.CreateAccount()
	require.Eventually(t, func() bool {
		facts, err := a.server.Status(ctx)
		return err == nil && facts.LoginsHeldBy != ""
	}, 10*time.Second, 10*time.Millisecond)

	// A look that began just before the statement fails, and keeps its session.
	require.NoError(t, a.server.withReadSession(ctx, "events", 5*time.Second, func(ctx context.Context, cn *sql.Conn) error {
		err := withDriverConn(cn, func(cn querier) error { return queryDisabledEvents(ctx, cn, new(topology.Facts)) })
		require.NotZero(t, conn.ErrorNumber(err), "the server ended the query")
		return cn.PingContext(ctx)
	}))

	for range a.server.sessions.db.Stats().OpenConnections {
		cn, err := a.server.sessions.db.Conn(ctx)
		require.NoError(t, err)
		time.AfterFunc(200*time.Millisecond, func() { cn.Close() })
	}
	require.NoError(t, a.server.FreeLogins(ctx))
	require.Equal(t, servertest.Lost, <-made)
}

func TestRescueGetsBothSpareSessionsWhileTheyArePinged(t *testing.T) {
	server := control(t, mysqltest.Chain(t).Servers[0])
	ctx, stop := context.WithCancel(t.Context())
	var pings sync.WaitGroup
	defer pings.Wait()
	defer stop()
	server.spares.connectAndPing(ctx)
	pings.Go(func() {
		for ctx.Err() == nil {
			server.spares.connectAndPing(ctx)
		}
	})
	for range 200 {
		first, second, err := server.acquireTwoSessions(ctx)
		require.NoError(t, err)
		require.NoError(t, errors.Join(first.PingContext(ctx), first.Close(), second.Close()))
	}
}

func TestRescueFreesTheBinaryLogThatFlushLogsHolds(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	shows := func(holds func(topology.Facts) bool) (facts topology.Facts) {
		require.Eventually(t, func() bool {
			var err error
			facts, err = a.server.Status(ctx)
			return err == nil && holds(facts)
		}, time.Minute, 50*time.Millisecond)
		return facts
	}
	require.NoError(t, a.server.KillOlderSessions(ctx))
	require.NoError(t, w.B.Server().StopReceiver(ctx))
	first := a.Write("first")
	shows(func(f topology.Facts) bool { return f.Source.Waiting > 0 })
	second := a.Write("second")
	assert.False(t, shows(func(f topology.Facts) bool { return f.HangingCommits == 2 }).LogHeld, "both are in the log")

	go func() { _ = a.mysqld.Exec(ctx, "FLUSH BINARY LOGS") }()
	shows(func(f topology.Facts) bool { return f.LogHeld })
	require.NoError(t, a.server.FreeLogins(ctx))
	assert.Equal(t, servertest.Lost, <-first)
	assert.Equal(t, servertest.Lost, <-second)
	assert.False(t, shows(func(f topology.Facts) bool { return f.Source.Waiting == 0 }).LogHeld)
}

// The rescue spares failoverd's own sessions, so a write of one keeps the server from closing, as a long rollback would.
func TestFailedLoginRescueSwitchesSemiSyncOnAgain(t *testing.T) {
	a, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	mysqltest.AsRoot(t, a, "SET GLOBAL read_only = OFF, GLOBAL rpl_semi_sync_source_enabled = ON")
	connector, err := mysqldriver.NewConnector(&mysqldriver.Config{Net: "tcp", Addr: a.Addr(), Logger: &mysqldriver.NopLogger{},
		User: testenv.Accounts.App.User, Passwd: testenv.Accounts.App.Password, ConnectionAttributes: "program_name:failoverd"})
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	defer db.Close()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = db.ExecContext(ctx, "INSERT INTO shop.facts SELECT SLEEP(600) FROM (SELECT 1) one") // it is killed
	}()
	var id uint64
	require.Eventually(t, func() bool {
		const sleeper = "SELECT PROCESSLIST_ID FROM performance_schema.threads WHERE PROCESSLIST_STATE = 'User sleep'"
		return a.DB().QueryRowContext(ctx, sleeper).Scan(&id) == nil
	}, time.Minute, 10*time.Millisecond)
	defer func() {
		mysqltest.AsRoot(t, a, fmt.Sprintf(killSQL, id))
		<-ended
	}()

	require.ErrorIs(t, control(t, a).FreeLogins(ctx), topology.ErrNotYet)
	var on bool
	require.NoError(t, a.DB().QueryRowContext(ctx, "SELECT @@GLOBAL.rpl_semi_sync_source_enabled").Scan(&on))
	assert.True(t, on, "a server that stays writable must wait for acknowledgements")
}
