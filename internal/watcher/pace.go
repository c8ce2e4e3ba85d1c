package watcher

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

// pace slows routine probes and ticks down while this process is short of CPU. Otherwise Raft's heartbeats would queue behind hundreds of
// probes, and the leader would repeatedly lose its leadership. Probes on demand, as of a suspect chain, are never delayed.
type pace struct {
	tempo  atomic.Pointer[tempo]
	many   atomic.Bool  // there are more than a few servers
	rushed atomic.Int64 // when something last went first, by the clock's nanoseconds
	// told is called when it has become slow, and when it is not any more.
	told func(slow bool)
	slow bool
	moments
}

// tempo is the clock for routine work, which runs slower than real time under overload. Only lengthening the intervals would shift
// every phase at each change, and make most tasks due at once.
type tempo struct {
	percent int64 // of the usual time that a round takes
	since   time.Time
	began   time.Duration // what the clock showed then
}

func (t *tempo) read(now time.Time) time.Duration {
	return t.began + now.Sub(t.since)/time.Duration(t.percent)*100
}

func (p *pace) now() *tempo {
	if t := p.tempo.Load(); t != nil {
		return t
	}
	p.tempo.CompareAndSwap(nil, &tempo{percent: 100, since: time.Now()})
	return p.tempo.Load()
}

const (
	sampleEvery = 25 * time.Millisecond
	samples     = 16 // for one judgement
	tooLate     = 10 * time.Millisecond
	inTime      = 4 * time.Millisecond
	slowestPace = 800
	// fewServers is the number up to which slower probing would not help, however busy the machine is. Twice as many may
	// be probed half as often, and so on.
	fewServers = 50
)

// run measures the scheduling delay and adjusts the slowdown until ctx ends.
func (p *pace) run(ctx context.Context, servers func() int) {
	for ctx.Err() == nil {
		n := servers()
		p.many.Store(n > fewServers)
		if n > fewServers {
			p.heed(lateness(ctx), n)
			continue
		}
		p.heed(0, fewServers)
		retry.Sleep(ctx, samples*sampleEvery)
	}
}

// lateness returns how late this process wakes from sleep, as Raft's heartbeats do too. It takes the 75th percentile, to
// ignore occasional delays. Go's own metrics omit the wait for the kernel, which is most of it when other programs compete for CPU.
func lateness(ctx context.Context) time.Duration {
	late := make([]time.Duration, samples)
	for i := range late {
		asleep := time.Now()
		retry.Sleep(ctx, sampleEvery)
		runtime.Gosched() // a timer goes before others: now it queues up behind them
		late[i] = time.Since(asleep) - sampleEvery
	}
	slices.Sort(late)
	return late[samples*3/4]
}

// heed updates the slowdown from the measured scheduling delay. It lengthens intervals by half at a time, and takes most of a minute
// back to the full rate, which may overload again.
func (p *pace) heed(late time.Duration, servers int) {
	now := time.Now()
	was := p.now()
	percent := was.percent
	switch {
	case late > tooLate:
		percent = percent * 3 / 2
	case late < inTime:
		percent = percent * 98 / 100
	}
	percent = max(100, min(percent, int64(100*servers/fewServers), slowestPace))
	if percent != was.percent {
		p.tempo.Store(&tempo{percent, now, was.read(now)})
	}
	if slow := percent >= 200 || p.slow && percent > 100; slow != p.slow {
		p.slow = slow
		p.told(slow)
	}
}

// together is the step to which the wake-ups of probes and controllers are rounded, because thousands of separate wake-ups cost
// much CPU.
const together = 5 * time.Millisecond

// next returns the wait until a periodic task's next run: about d, longer under overload, and rounded so that tasks wake together.
func (p *pace) next(t turn, d time.Duration) time.Duration {
	now, tempo := time.Now(), p.now()
	wait := t.next(tempo.read(now), d) * time.Duration(tempo.percent) / 100
	return now.Add(wait + together).Truncate(together).Sub(now)
}

// bound returns a context that limits a ping or probe to d. With many servers it is a shared one, which outlives ctx by at most d.
func (p *pace) bound(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if p.many.Load() {
		return p.after(d), func() {}
	}
	return context.WithTimeout(ctx, d)
}

// round returns the number of the current period for a task with phase t and the given interval.
func (p *pace) round(t turn, every time.Duration) int64 {
	n, _ := t.round(p.now().read(time.Now()), every)
	return n
}

// Routine work pauses when a server is lost, because it may be a master. With hundreds of chains, its failover would otherwise queue
// behind the probes of the others.
const (
	rush      = 50 * time.Millisecond // longer than most failovers
	rushEvery = time.Second           // servers that come and go must not hold up the others for long
)

// makeWay makes routine probes and ticks wait briefly, so that a possible failover gets the CPU. It acts only with many servers.
func (p *pace) makeWay() {
	now, last := time.Now().UnixNano(), p.rushed.Load()
	if p.many.Load() && time.Duration(now-last).Abs() > rushEvery {
		p.rushed.CompareAndSwap(last, now)
	}
}

// gives returns how long due routine work must wait for a possible failover, usually 0. It adds jitter, so work resumes gradually.
func (p *pace) gives() time.Duration {
	if since := time.Duration(time.Now().UnixNano() - p.rushed.Load()); since >= 0 && since < rush {
		return rush - since + rand.N(rush)
	}
	return 0
}

// rest waits for d, or until ctx ends or wake fires. If routine is set, it then also waits out a pause for a possible failover.
func (p *pace) rest(ctx context.Context, wake <-chan struct{}, d time.Duration, routine bool) {
	for d > 0 {
		select {
		case <-ctx.Done():
			return
		case <-wake:
			return
		case <-time.After(d):
		}
		if d = 0; routine {
			d = p.gives()
		}
	}
}

// leave returns the tick interval of a chain without an open plan. In a large fleet healthy chains tick less often, because any
// important change wakes their controllers.
func (p *pace) leave(v topology.Verdict, every time.Duration) time.Duration {
	if v.Action == topology.None && p.many.Load() {
		return max(every, LookEvery)
	}
	return every
}

// waits is the latest delay between two ticks while a chain's master is suspected to be down, or 0.
type waits time.Duration

// soon is the first delay between two ticks once a master is suspected to be down.
const soon = 20 * time.Millisecond

// next returns the delay until the next tick. While the master is suspect it starts short, because late evidence comes within moments, and
// doubles up to every.
func (w *waits) next(v topology.Verdict, every time.Duration) time.Duration {
	if v.Rule != topology.RuleMasterSuspect {
		*w = 0
		return every
	}
	*w = waits(min(max(soon, 2*time.Duration(*w)), every))
	return time.Duration(*w)
}
