package probe

import (
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// workloadAfter is how long a heartbeat write waits before the master is asked why. A wait for a lock ends sooner, with an error.
	workloadAfter = 1200 * time.Millisecond
	// workloadEvery is the pause between two such questions.
	workloadEvery = 500 * time.Millisecond
	// overloadLasts is how long one reading of a queue counts. The next may come late, or meet a statement in its commit by chance.
	overloadLasts = 5 * time.Second
)

// explainWait reads the master's workload again and again once the heartbeat has waited for workloadAfter, until stop is called.
func (s *serverProber) explainWait(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	timer := time.AfterFunc(workloadAfter, func() {
		defer close(ended)
		for ; ctx.Err() == nil; retry.Sleep(ctx, workloadEvery) {
			if s.sighting().Contact != topology.Answered {
				continue
			}
			if w, err := s.probe.Workload(ctx); err == nil { // a stuck disk can block the question too
				s.mu.Lock()
				s.seen.RecordWorkload(w, time.Now())
				s.mu.Unlock()
			}
		}
	})
	return sync.OnceFunc(func() {
		if cancel(); !timer.Stop() {
			<-ended
		}
	})
}

// queueTracker remembers when the unanswered heartbeat was last seen to wait behind other statements.
type queueTracker struct {
	latest     topology.Workload
	queuedAt   time.Time // zero if it never was
	statements string
}

// RecordWorkload records what the server was doing while a heartbeat write waited.
func (o *Observation) RecordWorkload(w topology.Workload, now time.Time) {
	if w.Queued(o.queue.latest) {
		o.queue.queuedAt, o.queue.statements = now, w.Statements
	}
	o.queue.latest = w
}

// classify tells whether a heartbeat that has waited so long hangs or is queued. It hangs only from the end of its time in the queue.
func (q *queueTracker) classify(waited time.Duration, now time.Time) (hanging topology.Duration, _ topology.Overload) {
	since := now.Sub(q.queuedAt)
	if waited > 0 && since < overloadLasts {
		return 0, topology.Overload{For: topology.Duration(waited), Statements: q.statements}
	}
	return topology.Duration(min(waited, since)), topology.Overload{}
}
