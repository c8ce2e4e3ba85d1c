package sessions

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Commits are slow once a phase has taken slowWait and slowFactor times its best for slowFor. So an acker that was always far away is no
// news. verySlowWait is slow in any case.
const (
	slowWait     = 100 * time.Millisecond
	verySlowWait = 500 * time.Millisecond
	slowFactor   = 5
	slowFor      = 20 * time.Second
)

// WithSlowCommits returns read, with SlowCommits filled in for a master.
func WithSlowCommits(read ReadFunc) ReadFunc {
	var mu sync.Mutex
	meters := map[string]*commitMeter{} // by address
	return func(ctx context.Context, server topology.Server, long time.Duration) (topology.Activity, error) {
		a, err := read(ctx, server, long)
		mu.Lock()
		defer mu.Unlock()
		if err != nil || server.Seat != topology.Master {
			delete(meters, server.Addr())
			return a, err
		}
		if meters[server.Addr()] == nil {
			meters[server.Addr()] = &commitMeter{last: a.CommitWaits}
		}
		a.SlowCommits = meters[server.Addr()].observe(a.CommitWaits, time.Now())
		return a, nil
	}
}

// commitMeter tells from a master's counters whether its commits have become slow.
type commitMeter struct {
	last      topology.CommitWaits
	best      [3]time.Duration // of each phase
	slowSince time.Time
}

func (m *commitMeter) observe(w topology.CommitWaits, now time.Time) (slow topology.SlowCommits) {
	for i, phase := range []struct {
		name          topology.CommitPhase
		count, micros int64
	}{{topology.PhaseSync, w.Syncs - m.last.Syncs, w.SyncMicros - m.last.SyncMicros},
		{topology.PhaseAck, w.Acks - m.last.Acks, w.AckMicros - m.last.AckMicros}, {topology.PhaseDelay, 1, w.DelayMicros}} {
		if phase.count <= 0 || phase.micros < 0 { // nothing was committed, or the counters were reset
			continue
		}
		each := time.Duration(max(1, phase.micros/phase.count)) * time.Microsecond
		m.best[i] = min(cmp.Or(m.best[i], each), each)
		if each >= min(max(slowWait, slowFactor*m.best[i]), verySlowWait) && each.Milliseconds() > slow.Ms {
			slow = topology.SlowCommits{Phase: phase.name, Ms: each.Milliseconds()}
		}
	}
	if m.last = w; slow.Ms == 0 {
		m.slowSince = time.Time{}
	} else if m.slowSince = cmp.Or(m.slowSince, now); now.Sub(m.slowSince) >= slowFor {
		return slow
	}
	return topology.SlowCommits{}
}
