package mysql

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
)

// Looks go on while nobody can log in, and have the sessions that FreeLogins needs.
func TestBlockedLoginRescueWaitsForSessionsInUse(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	require.NoError(t, a.server.KillOlderSessions(ctx))
	require.NoError(t, w.B.Server().StopReceiver(ctx))
	made := a.CreateAccount()
	require.Eventually(t, func() bool {
		facts, err := a.server.Look(ctx)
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
