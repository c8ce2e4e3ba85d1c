package mysql

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestLongQueryIsCanceledOnlyWhenServerFreezes(t *testing.T) {
	const limit = 1500 * time.Millisecond
	s := mysqltest.Chain(t).Server("b")
	ctx, stop := conn.CancelOnSilence(t.Context(), conn.Login{Addr: s.Addr(), Account: mysqltest.Accounts.Probe}, limit)
	defer stop()
	require.NoError(t, s.Exec(ctx, "DO SLEEP(2)"))
	require.NoError(t, s.Freeze())
	defer func() { assert.NoError(t, s.Thaw()) }()
	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
	}
	assert.Equal(t, &conn.SilenceError{Addr: s.Addr(), For: limit}, context.Cause(ctx))
}
