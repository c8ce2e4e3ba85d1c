package main

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/guard"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// watchedRoot tells when the guard has looked at the syncs.
type watchedRoot struct {
	mysql.LocalRoot
	looked chan struct{}
}

func (r watchedRoot) RestoreSyncs(ctx context.Context, socket string, whoever bool) (bool, error) {
	restored, err := r.LocalRoot.RestoreSyncs(ctx, socket, whoever)
	select {
	case r.looked <- struct{}{}:
	case <-ctx.Done():
	}
	return restored, err
}

func TestGuardThatNoLeaderHasAnsweredTakesBackOnlyWhatFailoverdHasSet(t *testing.T) {
	c := mysqltest.NewChain(t, testenv.Options{Bare: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	s := c.Server("a")
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	require.NoError(t, s.ExecAll(ctx, "SET GLOBAL super_read_only = OFF",
		"CREATE USER failoverd_control IDENTIFIED BY 'secret'", "GRANT ALL ON *.* TO failoverd_control", "SET GLOBAL super_read_only = ON",
		"SET GLOBAL sync_binlog = 0, GLOBAL innodb_flush_log_at_trx_commit = 2, GLOBAL binlog_group_commit_sync_delay = 200"))
	settings := func() (all string) {
		require.NoError(t, s.DB().QueryRowContext(ctx,
			"SELECT CONCAT_WS(' ', @@sync_binlog, @@innodb_flush_log_at_trx_commit, @@binlog_group_commit_sync_delay)").Scan(&all))
		return all
	}
	root := watchedRoot{looked: make(chan struct{})}
	awaitLook := func() {
		select {
		case <-root.looked:
		case <-time.After(time.Minute):
			t.Fatal("the guard does not look at the syncs")
		}
	}
	restorer := &guard.Restorer{Root: root, Leader: &mortalLeader{gone: errors.New("no watcher answers")}}
	_, _ = restorer.Guard(ctx, api.GuardRequest{})
	wg.Go(func() { restorer.Run(ctx, filepath.Join(s.Dir, "data"), hclog.Default()) })

	awaitLook()
	assert.Equal(t, "0 2 200", settings(), "a person has set these")

	leader, err := mysql.Open(mysql.Config{Addr: s.Addr(), Account: mysql.Account{User: "failoverd_control", Password: "secret"},
		Timeout: time.Minute})
	require.NoError(t, err)
	defer leader.Close()
	require.NoError(t, leader.SetSyncs(ctx, false))
	require.NoError(t, s.Exec(ctx, "SET GLOBAL binlog_group_commit_sync_delay = 20037"))
	for range 3 { // the first may have begun before, and the delay must stand still for as long as lies between two
		awaitLook()
	}
	assert.Equal(t, "1 1 200", settings())
}
