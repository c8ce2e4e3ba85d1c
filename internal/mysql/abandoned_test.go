package mysql

import (
	"context"
	"database/sql"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestAbandonedSessionIsKilledAlthoughTheFirstLoginsFail(t *testing.T) {
	const endless = "DO WAIT_FOR_EXECUTED_GTID_SET('00000000-0000-0000-0000-0000000000ad:1')" // it outlasts its connection
	mysqld := mysqltest.Chain(t).Servers[2]
	var refuses atomic.Bool
	var refused atomic.Int64
	server, err := Open(Config{Addr: mysqld.Addr(), Account: credentials.Control, Timeout: time.Second, Admit: func(context.Context) error {
		if refuses.Load() {
			refused.Add(1)
			return assert.AnError
		}
		return nil
	}})
	require.NoError(t, err)
	defer server.Close()
	running := func() (sessions int) {
		assert.NoError(t, mysqld.DB().QueryRowContext(t.Context(),
			"SELECT COUNT(*) FROM performance_schema.processlist WHERE INFO = ?", endless).Scan(&sessions))
		return sessions
	}
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	ended := make(chan error, 1)
	go func() {
		ended <- server.withWriteSession(ctx, "wait", time.Hour, func(ctx context.Context, cn *sql.Conn) error {
			return exec(ctx, cn, endless)
		})
	}()
	require.Eventually(t, func() bool { return running() == 1 }, time.Minute, 10*time.Millisecond)

	refuses.Store(true)
	giveUp()

	require.Error(t, <-ended, "the caller does not wait for the KILL")
	require.Eventually(t, func() bool { return refused.Load() > 0 }, time.Minute, 10*time.Millisecond)
	require.Equal(t, 1, running())
	refuses.Store(false)
	assert.Eventually(t, func() bool { return running() == 0 }, time.Minute, 10*time.Millisecond)
}

func TestLateKillSparesAClientThatHasTheSameID(t *testing.T) {
	ctx := t.Context()
	mysqld := mysqltest.Chain(t).Servers[2]
	client, err := mysqld.DB().Conn(ctx)
	require.NoError(t, err)
	defer client.Close()
	var id uint64
	require.NoError(t, client.QueryRowContext(ctx, sessionIDSQL).Scan(&id))
	server := control(t, mysqld)

	require.Eventually(t, func() bool { return server.killAbandoned(ctx, id) == nil }, time.Minute, 10*time.Millisecond)

	assert.NoError(t, exec(ctx, client, "DO 1"))
}
