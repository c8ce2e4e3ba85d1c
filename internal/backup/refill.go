package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// RestoreResult is the outcome of an automatic restore into a server of the chain.
type RestoreResult struct {
	Snapshot string
	// What describes what was restored, for the history.
	What string
	// Doubt says why the server's rows may differ from those of the others, or is empty.
	Doubt string
}

// restoreState is the state of the automatic restore that the leader asked for.
type restoreState struct {
	status    wire.Refilling // its Server is empty before the first request
	began     time.Time
	cancel    context.CancelCauseFunc // nil while no restore runs
	failures  int                     // consecutive failed attempts
	failed    time.Time               // time of the latest failure
	requested time.Time               // when the leader last asked for the restore
}

// ErrNothingToResume means that the target server holds transactions that are not from an unfinished restore. It is left untouched.
var ErrNothingToResume = errors.New("no restore was begun there")

const (
	// restoreLeaderTimeout is how long a restore continues without an answer from the leader. After that time the leader takes
	// this service for dead, and may clone another server instead.
	restoreLeaderTimeout = 6 * time.Second
	// restoreResultTTL is how long the outcome of a restore is reported after its request has ended: a new leader may repeat the
	// request.
	restoreResultTTL = time.Minute
)

// restoreLoop restores a backup into a server of the chain whenever the leader asks for it.
func (s *Service) restoreLoop(ctx context.Context) {
	for ; ctx.Err() == nil; retry.Sleep(ctx, tickInterval) {
		s.mu.Lock()
		order := s.orders.Refill
		begin := RestoreDue(RestoreTiming{Now: time.Now(), Request: order, Heard: s.heard, Previous: s.restore.status,
			Failures: s.restore.failures,
			Failed:   s.restore.failed})
		s.mu.Unlock()
		if begin {
			s.runRestore(ctx, *order)
		}
	}
}

// runRestore runs one automatic restore that the leader requested, and records its progress and outcome.
func (s *Service) runRestore(ctx context.Context, order wire.Refill) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began := time.Now()
	s.withLock(func() {
		r := &s.restore
		if r.status.UUID != order.UUID {
			r.failures = 0
		}
		r.status, r.began, r.cancel = wire.Refilling{Server: order.Server, UUID: order.UUID, Phase: "begin", Failing: r.status.Failing}, began,
			cancel
	})
	if !order.Resume {
		s.config.Logger.Info("restore begun, no server can be cloned", "into", order.Server, "addr", order.Addr)
	}
	done, err := s.config.Work.RestoreServer(ctx, order, func(phase string, bytes, total int64) {
		s.withLock(func() { s.restore.status.Phase, s.restore.status.Bytes, s.restore.status.Total = phase, bytes, total })
	})
	first := false
	var gaveWay cancelledError
	interrupted := errors.As(context.Cause(ctx), &gaveWay) || ctx.Err() != nil
	s.withLock(func() {
		r := &s.restore
		r.cancel, r.status = nil, wire.Refilling{Server: order.Server, UUID: order.UUID}
		switch {
		case err == nil:
			r.status.Restored, r.status.Doubt, r.failures = done.Snapshot, done.Doubt, 0
		case !interrupted:
			first = r.failures == 0
			r.failures++
			r.failed = time.Now()
			if !errors.Is(err, ErrNothingToResume) {
				r.status.Failing = err.Error()
			}
		}
	})
	switch {
	case err == nil:
		s.config.Logger.Info("server restored", "server", order.Server, "snapshot", done.Snapshot, "took",
			time.Since(began).Round(time.Millisecond))
		s.queueEvent(wire.Event{Server: order.Server, What: "restore", Outcome: "done", Why: "no server could be cloned; it holds " + done.What,
			Ms: time.Since(began).Milliseconds()})
	case interrupted:
		s.config.Logger.Info("restore interrupted, it can be resumed", "server", order.Server, "why", gaveWay.why)
	case errors.Is(err, ErrNothingToResume): // the leader says what is to be done
	default:
		s.config.Logger.Error("restore failed", "server", order.Server, "error", err)
		if first {
			s.queueEvent(wire.Event{Server: order.Server, What: "restore", Outcome: "failed: " + err.Error(), Why: "it is retried"})
		}
	}
}

// reconcileRestoreLocked cancels a running restore if the leader has withdrawn its request or is silent.
func (s *Service) reconcileRestoreLocked(now time.Time) {
	r, order := &s.restore, s.orders.Refill
	silent := now.Sub(s.heard)
	if order != nil && silent < restoreLeaderTimeout {
		r.requested = now
	}
	switch {
	case r.cancel != nil && silent >= restoreLeaderTimeout:
		r.cancel(cancelledError{fmt.Sprintf("the leading watcher has not answered for %s", silent.Round(time.Second))})
	case r.cancel != nil && (order == nil || order.UUID != r.status.UUID):
		r.cancel(cancelledError{"the leading watcher withdrew the request"})
	case r.cancel == nil && now.Sub(r.requested) >= restoreResultTTL:
		*r = restoreState{}
	}
}

// reportRestore reports the progress of the restore to the leader, if it has asked for one. instance identifies this process.
func (s *Service) reportRestore(ctx context.Context, instance string) {
	s.mu.Lock()
	told := s.restore.status
	if s.restore.cancel != nil {
		told.ForMs = time.Since(s.restore.began).Milliseconds()
	}
	s.mu.Unlock()
	if told.Server == "" {
		return
	}
	told.Instance = instance
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_ = s.config.Leader.Refilling(ctx, told) // the next report is in a second
}
