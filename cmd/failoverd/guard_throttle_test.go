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
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// mortalLeader tells a guard a person's commit delay, until it is gone.
type mortalLeader struct {
	own  topology.CommitDelay
	gone error
}

func (l *mortalLeader) Guard(context.Context, api.GuardRequest) (api.GuardReply, error) {
	return api.GuardReply{CommitDelay: &l.own}, l.gone
}

func TestGuardEndsAbandonedThrottleButKeepsManualCommitDelay(t *testing.T) {
	c := mysqltest.NewChain(t, testenv.Options{Bare: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	s := c.Server("a")
	require.NoError(t, s.Exec(t.Context(), "SET GLOBAL binlog_group_commit_sync_delay = 20037"))
	leader := &mortalLeader{own: topology.CommitDelay{Micros: 200, Count: 5}}
	end := &guard.Restorer{Root: mysql.LocalRoot{}, Leader: leader}
	_, _ = end.Guard(t.Context(), api.GuardRequest{})
	leader.gone = errors.New("no watcher answers")
	_, _ = end.Guard(t.Context(), api.GuardRequest{})

	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { end.Run(ctx, filepath.Join(s.Dir, "data"), hclog.Default()) })

	assert.Eventually(t, func() bool {
		var now topology.CommitDelay
		err := s.DB().QueryRowContext(ctx, "SELECT @@binlog_group_commit_sync_delay, @@binlog_group_commit_sync_no_delay_count").
			Scan(&now.Micros, &now.Count)
		return err == nil && now == leader.own
	}, time.Minute, 200*time.Millisecond)
}
