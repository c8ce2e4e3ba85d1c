package guard

import (
	"cmp"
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
	RestoreSyncs(ctx context.Context, socket string, whoever bool) (restored bool, err error)
}

// Restorer takes back what a lost leader has set for a while: the commit delay at a master, and the skipped syncs at a candidate. It wraps
// the guard's client of the leader, to learn whether a leader answers, and which settings the operator had. What no leader has told
// it, it reads at the server: a guard may start while the watchers are gone.
type Restorer struct {
	Leader
	Root LocalRoot

	last       atomic.Pointer[api.GuardReply] // nil until a leader has answered
	leaderless atomic.Bool                    // the last poll of the leader failed
}

// Guard forwards the guard's poll, and records whether and what a leader answered. It implements Leader.
func (r *Restorer) Guard(ctx context.Context, ask api.GuardRequest) (api.GuardReply, error) {
	reply, err := r.Leader.Guard(ctx, ask)
	r.leaderless.Store(err != nil)
	if err == nil {
		r.last.Store(&reply)
	}
	return reply, err
}

// Run restores the settings of the server in dataDir while no leader answers. It runs until ctx ends.
func (r *Restorer) Run(ctx context.Context, dataDir string, logger hclog.Logger) {
	for pause := guardPause; retry.Sleep(ctx, guardPause); {
		if !r.leaderless.Load() {
			pause = guardPause
			continue
		}
		// Without an answer, this may be the master. Its delay shows who set it, and the operator's own is taken to be none.
		last := cmp.Or(r.last.Load(), &api.GuardReply{CommitDelay: &topology.CommitDelay{}})
		if err := r.whileLeaderless(ctx, dataDir, *last, logger); err != nil && ctx.Err() == nil {
			logger.Warn("a commit delay or skipped syncs cannot be ended here", "error", err)
			retry.Sleep(ctx, pause) // root may need a password, and failed logins fill logs
			pause = retry.Backoff{First: guardPause, Max: time.Hour}.Next(pause)
		}
	}
}

// whileLeaderless polls the server while no leader answers. last is the leader's last reply.
func (r *Restorer) whileLeaderless(ctx context.Context, dataDir string, last api.GuardReply, logger hclog.Logger) error {
	var watch topology.ThrottleWatch
	if last.CommitDelay != nil {
		watch.Own = *last.CommitDelay
	}
	syncsDue := time.Now().Add(topology.AbandonedAfter)
	socket := ""
	for retry.Sleep(ctx, guardPause) && r.leaderless.Load() {
		if socket == "" {
			pid, _ := proc.findMysqld(dataDir)
			socket = proc.respondingSocket(ctx, pid)
		}
		if socket == "" {
			continue
		}
		if last.CommitDelay != nil {
			if err := r.endThrottle(ctx, socket, &watch, logger); err != nil {
				return err
			}
		}
		if time.Now().Before(syncsDue) {
			continue
		}
		syncsDue = time.Now().Add(topology.AbandonedAfter)
		restored, err := r.Root.RestoreSyncs(ctx, socket, last.Syncs)
		if err != nil {
			return err
		}
		if restored {
			logger.Warn("syncs no longer skipped", "why", "no leader answers")
		}
	}
	return nil
}

// endThrottle resets a commit delay that the lost leader left behind to the operator's setting.
func (r *Restorer) endThrottle(ctx context.Context, socket string, watch *topology.ThrottleWatch, logger hclog.Logger) error {
	setting, err := r.Root.CommitDelay(ctx, socket)
	if err != nil || !watch.Abandoned(setting, time.Now()) {
		return err
	}
	if err := r.Root.SetCommitDelay(ctx, socket, watch.Own); err != nil {
		return err
	}
	logger.Warn("commits no longer delayed", "why", "no leader answers")
	return nil
}
