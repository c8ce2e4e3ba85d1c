package guard

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

// LocalRoot logs in as root at a server's Unix socket.
type LocalRoot interface {
	CommitDelay(ctx context.Context, socket string) (topology.CommitDelay, error)
	SetCommitDelay(ctx context.Context, socket string, d topology.CommitDelay) error
}

// ThrottleRemover removes the commit delay with which failoverd throttles a master's writes, once no leading watcher answers any more. It
// wraps the guard's client of the leader, to learn whether a leader answers, and which delay the operator had set.
type ThrottleRemover struct {
	Leader
	Root LocalRoot

	// own is the commit delay that the operator set on the master. It is nil at other servers, and until a leader has reported it.
	own        atomic.Pointer[topology.CommitDelay]
	leaderless atomic.Bool // the last poll of the leader failed
}

// Guard forwards the guard's poll, and records whether a leader answered and the operator's commit delay. It implements Leader.
func (t *ThrottleRemover) Guard(ctx context.Context, ask api.GuardRequest) (api.GuardReply, error) {
	reply, err := t.Leader.Guard(ctx, ask)
	if t.leaderless.Store(err != nil); err == nil {
		t.own.Store(reply.CommitDelay)
	}
	return reply, err
}

// Run removes a commit delay that failoverd's write throttling left at the server in dataDir while no leader answers. It runs until ctx
// ends.
func (t *ThrottleRemover) Run(ctx context.Context, dataDir string, logger hclog.Logger) {
	for pause := guardPause; retry.Sleep(ctx, guardPause); {
		own := t.own.Load()
		if own == nil || !t.leaderless.Load() {
			pause = guardPause
			continue
		}
		if err := t.whileLeaderless(ctx, dataDir, *own, logger); err != nil && ctx.Err() == nil {
			logger.Warn("a throttle of flow control cannot be ended here", "error", err)
			retry.Sleep(ctx, pause) // root may need a password, and failed logins fill logs
			pause = retry.Backoff{First: guardPause, Max: time.Hour}.Next(pause)
		}
	}
}

// whileLeaderless polls the commit delay while no leader answers, and resets a delay that the lost leader left behind to own, the
// operator's setting.
func (t *ThrottleRemover) whileLeaderless(ctx context.Context, dataDir string, own topology.CommitDelay, logger hclog.Logger) error {
	watch, socket := topology.ThrottleWatch{Own: own}, ""
	for retry.Sleep(ctx, guardPause) && t.leaderless.Load() {
		if socket == "" {
			pid, _ := proc.findMysqld(dataDir)
			if socket = proc.respondingSocket(ctx, pid); socket == "" {
				continue
			}
		}
		setting, err := t.Root.CommitDelay(ctx, socket)
		if err != nil {
			return err
		}
		if !watch.Abandoned(setting, time.Now()) {
			continue
		}
		if err := t.Root.SetCommitDelay(ctx, socket, watch.Own); err != nil {
			return err
		}
		logger.Warn("commits no longer delayed", "why", "no leader answers")
	}
	return nil
}
