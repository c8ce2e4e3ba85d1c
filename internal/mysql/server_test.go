package mysql

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestReceiverOfAFrozenSourceStopsInBoundedTime(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.Server()
	mysqltest.AwaitFacts(t, b, "the first look waits for a survey", func(f topology.Facts) bool { return !f.Unsurveyed })
	w.A.Freeze()
	require.Eventually(t, func() bool {
		began := time.Now()
		facts, err := b.Status(ctx)
		require.NoError(t, err)
		assert.Less(t, time.Since(began), 500*time.Millisecond, "a link that hangs must not hang Status")
		return facts.Link.IO == topology.Connecting
	}, time.Minute, 50*time.Millisecond)
	began := time.Now()
	stopped := make(chan error, 1)
	go func() { stopped <- b.StopReceiver(ctx) }()
	looked := time.Now()
	_, err := b.Status(ctx)
	require.NoError(t, err)
	assert.Less(t, time.Since(looked), 500*time.Millisecond, "a stop that waits must not hang Status")
	err = <-stopped
	t.Logf("stopped a reconnecting receiver after %s: %v", time.Since(began), err)
	if err != nil {
		require.ErrorIs(t, err, topology.ErrNotYet)
	}
	assert.Less(t, time.Since(began), 6*time.Second)
	require.Eventually(t, func() bool {
		facts, err := b.Status(ctx)
		return err == nil && facts.Link.IO == topology.Off
	}, time.Minute, 50*time.Millisecond)
}

func TestExpiredStatementCannotMakeServerWritable(t *testing.T) {
	s := control(t, mysqltest.Chain(t).Server("a"))
	ctx := t.Context()
	cn, err := s.sessions.db.Conn(ctx)
	require.NoError(t, err)
	defer cn.Close()
	_, err = cn.ExecContext(ctx, openSQL, "2001-01-01 00:00:00", "2001-01-01 00:00:00")
	require.NoError(t, err)
	facts, err := s.Status(ctx)
	require.NoError(t, err)
	assert.True(t, facts.SuperReadOnly)
	assert.False(t, facts.Open())
}

func TestOtherLeadersSessionsAreKilledAndReplaced(t *testing.T) {
	server := mysqltest.Chain(t).Server("a")
	old, own, ctx := control(t, server), control(t, server), t.Context()
	cn, err := old.sessions.db.Conn(ctx)
	require.NoError(t, err)
	id := connectionID(cn)
	ended := make(chan error, 1)
	go func() {
		defer cn.Close()
		_, err := cn.ExecContext(ctx, "DO SLEEP(60)")
		ended <- err
	}()
	require.Eventually(t, func() bool {
		var n int
		require.NoError(t, server.DB().
			QueryRowContext(ctx, "SELECT COUNT(*) FROM performance_schema.processlist WHERE ID = ? AND COMMAND = 'Query'", id).Scan(&n))
		return n == 1
	}, 5*time.Second, 10*time.Millisecond)
	require.NoError(t, own.KillOlderSessions(ctx))
	require.Error(t, <-ended)
	_, err = old.Status(ctx)
	assert.NoError(t, err, "where nobody is asked, the pool connects anew")
}

// A statement that keeps everybody from logging in can only be let go by two sessions that were there before.
func TestWritableServerKeepsTwoSpareSessions(t *testing.T) {
	server, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	s := control(t, server)
	standing := func() bool { return s.spares.db().Stats().Idle == 2 }
	require.NoError(t, s.SetSuperReadOnly(ctx, true))
	require.NoError(t, s.KillOlderSessions(ctx))
	_, err := s.Status(ctx)
	require.NoError(t, err)
	require.False(t, standing(), "a replica needs none")

	require.NoError(t, s.SetSuperReadOnly(ctx, false))
	require.Eventually(t, standing, 5*time.Second, 5*time.Millisecond)

	require.NoError(t, server.KillSessions(ctx, credentials.Control.User))
	require.Eventually(t, func() bool {
		_, _ = s.Status(ctx) // the first finds its session ended
		var sessions int
		err := server.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM performance_schema.processlist WHERE USER = ?", credentials.Control.User).
			Scan(&sessions)
		return err == nil && sessions >= 3
	}, 10*time.Second, 50*time.Millisecond, "they are there again")
}

func TestFormerLeaderCannotOpenNewSessions(t *testing.T) {
	server, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	next := control(t, server)
	var leads atomic.Bool
	leads.Store(true)
	errLeadsNoMore := errors.New("another leads")
	old, err := Open(Config{Addr: server.Addr(), Account: credentials.Control, Replication: credentials.Replication,
		Admit: func(context.Context) error {
			if leads.Load() {
				return nil
			}
			return errLeadsNoMore
		}})
	require.NoError(t, err)
	t.Cleanup(func() { old.Close() })
	require.NoError(t, old.SetSourceSemiSync(ctx, 1))

	require.NoError(t, server.ExecAll(ctx, "SET GLOBAL log_output = 'TABLE'", "SET GLOBAL general_log = ON"))
	t.Cleanup(func() { assert.NoError(t, server.Exec(context.Background(), "SET GLOBAL general_log = OFF")) })
	leads.Store(false)
	require.NoError(t, next.KillOlderSessions(ctx))
	_, err = next.Status(ctx) // which waits for its survey
	require.NoError(t, err)
	arrived := func() (statements int) {
		// Beside the settings of the session itself, which the driver sends while it logs in.
		require.NoError(t, server.DB().QueryRowContext(ctx, `SELECT COUNT(*) FROM mysql.general_log WHERE user_host LIKE '%fd_control%'
 AND command_type IN ('Query', 'Prepare', 'Execute') AND argument NOT LIKE 'SET %lock_wait_timeout%'`).Scan(&statements))
		return statements
	}
	before := arrived()
	for what, order := range map[string]func() error{
		"wait for other acknowledgements": func() error { return old.SetSourceSemiSync(ctx, 2) },
		"open":                            func() error { return old.SetSuperReadOnly(ctx, false) },
		"arm":                             func() error { return old.SetReplicaSemiSync(ctx, true) },
		"close":                           func() error { return old.SetSuperReadOnly(ctx, true) },
		"forget the source":               func() error { return old.ForgetSource(ctx) },
		"end the next leader's sessions":  func() error { return old.KillOlderSessions(ctx) },
		"look":                            func() error { _, err := old.Status(ctx); return err },
	} {
		assert.ErrorIs(t, order(), errLeadsNoMore, what)
	}
	assert.Equal(t, before, arrived(), "no statement of who led once arrives")
	facts, err := next.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, 1, facts.Source.Acks)
	assert.False(t, facts.Open() || facts.ReplicaSemiSync)

	before = arrived()
	leads.Store(true)
	_, err = old.Status(ctx)
	require.NoError(t, err, "who leads again connects again")
	assert.Greater(t, arrived(), before, "and that would have been seen")
}

func TestWaitForGTIDsFailsWithApplierError(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode).mysqld
	require.NoError(t, b.Exec(ctx, "SET GLOBAL read_only = OFF"))
	require.NoError(t, b.Exec(ctx, "INSERT INTO shop.facts VALUES ('v')"))
	select {
	case <-w.A.Write("v"):
	case <-time.After(10 * time.Second):
		require.Fail(t, "the write should be acknowledged")
	}
	facts, err := w.A.Server().Status(ctx)
	require.NoError(t, err)
	began := time.Now()
	err = w.B.Server().WaitExecuted(ctx, facts.Executed, 30*time.Second)
	require.Error(t, err)
	assert.Contains(t, err.Error(), "1062")
	assert.NotErrorIs(t, err, topology.ErrNotYet)
	assert.Less(t, time.Since(began), 10*time.Second)
}

func TestRedactedErrorKeepsErrorNumberAndCause(t *testing.T) {
	for _, number := range []uint16{conn.CodeAccessDenied, conn.CodeSyntax} {
		assert.Equal(t, number, conn.ErrorNumber(conn.WrapError("clone", &mysqldriver.MySQLError{Number: number, Message: "denied"}, "d")))
	}
	assert.ErrorIs(t, conn.WrapError("follow", fmt.Errorf("busy: %w", topology.ErrNotYet), "b"), topology.ErrNotYet)
	assert.ErrorIs(t, conn.WrapError("read", translateBinlogError(t.Context(), errors.New("bad connection")), "d"), topology.ErrUnreachable)
}

func TestRedactionRemovesEverySecret(t *testing.T) {
	assert.EqualError(t, conn.WrapError("follow", errors.New("'top' or 'top secret'"), "top", "", "top secret"), "follow: '***' or '***'")
}

func TestErrorsHoldNoSecrets(t *testing.T) {
	refusal := &mysqldriver.MySQLError{Number: 3000, Message: "near 'top secret'"}
	assert.Equal(t, "follow b: Error 3000: near '***'", conn.WrapError("follow b", refusal, "top secret").Error())
	refusal.Number = conn.CodeSyntax
	assert.NotContains(t, conn.WrapError("follow b", refusal, "top secret and more").Error(), "secret")
	assert.Equal(t, "a", Account{User: "a", Password: "secret"}.String())
	err := conn.WrapError("look", context.DeadlineExceeded)
	assert.ErrorIs(t, err, topology.ErrUnreachable)
	assert.ErrorIs(t, err, context.DeadlineExceeded)
	assert.NotErrorIs(t, conn.WrapError("look", errors.New("refused")), topology.ErrUnreachable)
	assert.NoError(t, conn.WrapError("look", nil))
	_, err = Open(Config{Addr: "no-port", Account: Account{User: "u", Password: "secret"}})
	require.Error(t, err)
	assert.NotContains(t, err.Error(), "secret")
}
