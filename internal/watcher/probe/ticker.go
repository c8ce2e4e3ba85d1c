package probe

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Ticker times how often one chain's probe results are judged. It is for one goroutine.
type Ticker struct {
	pace    *Pacer
	turn    phase
	suspect suspectBackoff
}

// NewTicker returns a Ticker that slows down with the probes.
func (p *Pacer) NewTicker() *Ticker { return &Ticker{pace: p, turn: randomPhase()} }

// Next returns the interval that follows a tick with the verdict v. every is the normal one, and idle is true if no plan is open.
func (t *Ticker) Next(v topology.Verdict, every time.Duration, idle bool) time.Duration {
	if idle {
		every = t.pace.idleTickInterval(v, every)
	}
	return t.suspect.next(v, every)
}

// Sleep waits for about d, longer under overload, or until ctx ends or wake fires.
func (t *Ticker) Sleep(ctx context.Context, wake <-chan struct{}, d time.Duration) {
	t.pace.sleep(ctx, wake, t.pace.nextDelay(t.turn, d), t.suspect == 0) // a chain that is suspected is why the others wait
}

// sleep waits for d, or until ctx ends or wake fires. If routine is set, it then also waits out a pause for a possible failover.
func (p *Pacer) sleep(ctx context.Context, wake <-chan struct{}, d time.Duration, routine bool) {
	for d > 0 {
		select {
		case <-ctx.Done():
			return
		case <-wake:
			return
		case <-time.After(d):
		}
		if d = 0; routine {
			d = p.RoutineDelay()
		}
	}
}

// idleTickInterval returns the tick interval of a chain with no plan in progress. every is the normal interval, and v the chain's latest
// verdict. In a large fleet healthy chains tick less often, because any important change wakes their controllers.
func (p *Pacer) idleTickInterval(v topology.Verdict, every time.Duration) time.Duration {
	if v.Action == topology.None && p.many.Load() {
		return max(every, StatusProbeInterval)
	}
	return every
}

// suspectBackoff is the latest delay between two ticks while a chain's master is suspected to be down, or 0.
type suspectBackoff time.Duration

// firstSuspectDelay is the first delay between two ticks once a master is suspected to be down.
const firstSuspectDelay = 20 * time.Millisecond

// next returns the delay until the controller's next tick; every is the normal interval. While verdict v suspects that the master is down,
// the delay starts short and doubles up to every, because the missing evidence usually arrives within moments.
func (w *suspectBackoff) next(v topology.Verdict, every time.Duration) time.Duration {
	if v.Rule != topology.RuleMasterSuspect {
		*w = 0
		return every
	}
	*w = suspectBackoff(min(max(firstSuspectDelay, 2*time.Duration(*w)), every))
	return time.Duration(*w)
}
