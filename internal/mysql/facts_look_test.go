package mysql

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestProbeReusesStatusConnectionUntilItBreaks(t *testing.T) {
	a, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	p := newProbe(t, a.Addr(), credentials.Probe)
	p.cfg.StatusTimeout = 20 * time.Second
	session := func() (id uint64) {
		t.Helper()
		require.NoError(t, p.withStatusConn(ctx, func(ctx context.Context, cn querier) (err error) {
			id, err = sessionID(ctx, cn.(conn.Wire))
			return err
		}))
		return id
	}
	ask := func(ctx context.Context, query string) error {
		return p.withStatusConn(ctx, func(ctx context.Context, cn querier) error {
			return readRow(ctx, cn, query, func(r *rowScanner) error { r.text(); return nil })
		})
	}
	first := session()
	require.EqualValues(t, conn.CodeTableDenied, conn.ErrorNumber(ask(ctx, "SELECT 1 FROM mysql.db")))
	p.status.abort()
	assert.Equal(t, first, session(), "neither a refusal nor a lost ping ends it: another login may be impossible")

	require.NoError(t, a.Exec(ctx, fmt.Sprintf(killSQL, first)))
	second := session()
	assert.NotEqual(t, first, second, "one that was ended is replaced within the same look")

	soon, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, ask(soon, "SELECT /*+ MAX_EXECUTION_TIME(60000) */ SLEEP(60)"), context.DeadlineExceeded)
	assert.ErrorContains(t, ask(soon, "SELECT 1"), "an earlier one is still waiting")
	p.status.abort()
	assert.NotEqual(t, second, session(), "one that hangs is given up, and its query is not sent again")
	_ = a.Exec(ctx, fmt.Sprintf(killSQL, second)) // it may have ended
}
