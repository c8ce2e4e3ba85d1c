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
}

// refilling is the state of the automatic restore that the leader asked for.
type refilling struct {
	told     wire.Refilling // its Server is empty before the first request
	began    time.Time
	cancel   context.CancelCauseFunc // nil while no restore runs
	failures int
	failed   time.Time
	ordered  time.Time // when the leader last asked for the restore
}

// ErrNothingToResume means that a server holds transactions but no unfinished restore. It is left untouched.
var ErrNothingToResume = errors.New("no restore was begun there")

const (
	// refillLeaderTimeout is how long a restore continues without an answer from the leader. After that time the leader takes
	// this service for dead, and may clone another server instead.
	refillLeaderTimeout = 6 * time.Second
	// refillKept is how long the outcome of a restore is reported after its request has ended: a new leader may repeat the
	// request.
	refillKept = time.Minute
)

// refill restores a backup into a server of the chain whenever the leader asks for it.
func (s *Service) refill(ctx context.Context) {
	for ; ctx.Err() == nil; retry.Sleep(ctx, beat) {
		s.mu.Lock()
		order := s.orders.Refill
		begin := RefillDue(RefillTiming{Now: time.Now(), Order: order, Heard: s.heard, Told: s.refilling.told, Failures: s.refilling.failures,
			Failed: s.refilling.failed})
		s.mu.Unlock()
		if begin {
			s.refillOne(ctx, *order)
		}
	}
}

// refillOne runs one automatic restore that the leader requested, and records its progress and outcome.
func (s *Service) refillOne(ctx context.Context, order wire.Refill) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began := time.Now()
	s.set(func() {
		r := &s.refilling
		if r.told.UUID != order.UUID {
			r.failures = 0
		}
		r.told, r.began, r.cancel = wire.Refilling{Server: order.Server, UUID: order.UUID, Phase: "begin", Failing: r.told.Failing}, began, cancel
	})
	if !order.Resume {
		s.config.Logger.Info("restore begun, no server can be cloned", "into", order.Server, "addr", order.Addr)
	}
	done, err := s.config.Work.Refill(ctx, order, func(phase string, bytes, total int64) {
		s.set(func() { s.refilling.told.Phase, s.refilling.told.Bytes, s.refilling.told.Total = phase, bytes, total })
	})
	first := false
	var gaveWay yielded
	interrupted := errors.As(context.Cause(ctx), &gaveWay) || ctx.Err() != nil
	s.set(func() {
		r := &s.refilling
		r.cancel, r.told = nil, wire.Refilling{Server: order.Server, UUID: order.UUID}
		switch {
		case err == nil:
			r.told.Restored, r.failures = done.Snapshot, 0
		case !interrupted:
			first = r.failures == 0
			r.failures++
			r.failed = time.Now()
			if !errors.Is(err, ErrNothingToResume) {
				r.told.Failing = err.Error()
			}
		}
	})
	switch {
	case err == nil:
		s.config.Logger.Info("server restored", "server", order.Server, "snapshot", done.Snapshot, "took",
			time.Since(began).Round(time.Millisecond))
		s.note(wire.Event{Server: order.Server, What: "restore", Outcome: "done", Why: "no server could be cloned; it holds " + done.What,
			Ms: time.Since(began).Milliseconds()})
	case interrupted:
		s.config.Logger.Info("restore interrupted, it can be resumed", "server", order.Server, "why", gaveWay.why)
	case errors.Is(err, ErrNothingToResume): // the leader says what is to be done
	default:
		s.config.Logger.Error("restore failed", "server", order.Server, "error", err)
		if first {
			s.note(wire.Event{Server: order.Server, What: "restore", Outcome: "failed: " + err.Error(), Why: "it is retried"})
		}
	}
}

// refillOrderedLocked cancels a running restore if the leader has withdrawn its request or is silent.
func (s *Service) refillOrderedLocked(now time.Time) {
	r, order := &s.refilling, s.orders.Refill
	silent := now.Sub(s.heard)
	if order != nil && silent < refillLeaderTimeout {
		r.ordered = now
	}
	switch {
	case r.cancel != nil && silent >= refillLeaderTimeout:
		r.cancel(yielded{fmt.Sprintf("the leading watcher has not answered for %s", silent.Round(time.Second))})
	case r.cancel != nil && (order == nil || order.UUID != r.told.UUID):
		r.cancel(yielded{"the leading watcher withdrew the request"})
	case r.cancel == nil && now.Sub(r.ordered) >= refillKept:
		*r = refilling{}
	}
}

// tellRefill reports the progress of the restore to the leader, if it has asked for one.
func (s *Service) tellRefill(ctx context.Context, instance string) {
	s.mu.Lock()
	told := s.refilling.told
	if s.refilling.cancel != nil {
		told.ForMs = time.Since(s.refilling.began).Milliseconds()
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
