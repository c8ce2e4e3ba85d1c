package probe

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// Pacer slows routine probes and ticks down while this process is short of CPU. Otherwise Raft's heartbeats would queue behind hundreds of
// probes, and the leader would repeatedly lose its leadership. Probes on demand, as of a suspect chain, are never delayed.
type Pacer struct {
	tempo    atomic.Pointer[scaledClock] // the slowed clock that routine work follows
	many     atomic.Bool                 // true if there are more than smallFleetSize servers
	pausedAt atomic.Int64                // when routine work was last paused for a possible failover, in nanoseconds
	// OnSlowdown is called when the slowdown begins and when it ends.
	OnSlowdown func(slow bool)
	slow       bool // true during a slowdown
	sharedTimers
}

// scaledClock is the clock for routine work, which runs slower than real time under overload. Only lengthening the intervals would shift
// every phase at each change, and make most tasks due at once.
type scaledClock struct {
	percent int64 // the length of an interval, in percent of its normal length
	since   time.Time
	began   time.Duration // this clock's reading at the time since
}

// read returns the slowed clock's reading at the real time now.
func (t *scaledClock) read(now time.Time) time.Duration {
	return t.began + now.Sub(t.since)/time.Duration(t.percent)*100
}

// clock returns the clock for routine work, which runs slower under overload. The first call creates it at normal speed.
func (p *Pacer) clock() *scaledClock {
	if t := p.tempo.Load(); t != nil {
		return t
	}
	p.tempo.CompareAndSwap(nil, &scaledClock{percent: 100, since: time.Now()})
	return p.tempo.Load()
}

// The Pacer measures how late this process wakes from sleep. Routine probes slow down above slowDownDelay, and speed up below speedUpDelay.
const (
	sampleEvery        = 25 * time.Millisecond
	delaySamples       = 16 // samples in one measurement of the scheduling delay
	slowDownDelay      = 10 * time.Millisecond
	speedUpDelay       = 4 * time.Millisecond
	maxSlowdownPercent = 800
	// smallFleetSize is the number of servers up to which slower probing would not help, however busy the machine is. Twice as many servers
	// may be probed half as often, and so on.
	smallFleetSize = 50
)

// Run measures how late this process is scheduled, and slows routine probes down or speeds them up, until ctx ends. servers returns the
// number of probed servers.
func (p *Pacer) Run(ctx context.Context, servers func() int) {
	for ctx.Err() == nil {
		n := servers()
		p.many.Store(n > smallFleetSize)
		if n > smallFleetSize {
			p.Adjust(measureSchedulingDelay(ctx), n)
			continue
		}
		p.Adjust(0, smallFleetSize)
		retry.Sleep(ctx, delaySamples*sampleEvery)
	}
}

// LargeFleet reports whether so many servers are probed that routine work should save CPU.
func (p *Pacer) LargeFleet() bool { return p.many.Load() }

// measureSchedulingDelay returns how late this process wakes from sleep, as Raft's heartbeats do too. It takes the 75th percentile, to
// ignore occasional delays. Go's own metrics omit the wait for the kernel, which is most of it when other programs compete for CPU.
func measureSchedulingDelay(ctx context.Context) time.Duration {
	late := make([]time.Duration, delaySamples)
	for i := range late {
		asleep := time.Now()
		retry.Sleep(ctx, sampleEvery)
		runtime.Gosched() // a timer goes before others: now it queues up behind them
		late[i] = time.Since(asleep) - sampleEvery
	}
	slices.Sort(late)
	return late[delaySamples*3/4]
}

// Adjust updates the slowdown of routine probes from the measured scheduling delay (late) and the number of probed servers. Each step up
// lengthens the intervals by 50 %. The return to the full rate takes most of a minute, because that rate may cause the overload again.
func (p *Pacer) Adjust(late time.Duration, servers int) {
	now := time.Now()
	was := p.clock()
	percent := was.percent
	switch {
	case late > slowDownDelay:
		percent = percent * 3 / 2
	case late < speedUpDelay:
		percent = percent * 98 / 100
	}
	percent = max(100, min(percent, int64(100*servers/smallFleetSize), maxSlowdownPercent))
	if percent != was.percent {
		p.tempo.Store(&scaledClock{percent, now, was.read(now)})
	}
	if slow := percent >= 200 || p.slow && percent > 100; slow != p.slow {
		p.slow = slow
		p.OnSlowdown(slow)
	}
}

// timerGranularity is the step to which the wake-ups of probes and controllers are rounded, because thousands of separate wake-ups cost
// much CPU.
const timerGranularity = 5 * time.Millisecond

// nextDelay returns the wait until a periodic task's next run: about d, longer under overload, and rounded so that tasks wake together. t
// is the task's offset within its interval.
func (p *Pacer) nextDelay(t phase, d time.Duration) time.Duration {
	now, tempo := time.Now(), p.clock()
	wait := t.untilNext(tempo.read(now), d) * time.Duration(tempo.percent) / 100
	return now.Add(wait + timerGranularity).Truncate(timerGranularity).Sub(now)
}

// withTimeout returns a context that limits a ping or probe to d. With many servers it is a shared one, which outlives ctx by at most d.
func (p *Pacer) withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if p.many.Load() {
		return p.after(d), func() {}
	}
	return context.WithTimeout(ctx, d)
}

// roundNumber returns the number of the current period of a periodic task. every is the task's interval, and t its offset within it.
func (p *Pacer) roundNumber(t phase, every time.Duration) int64 {
	n, _ := t.round(p.clock().read(time.Now()), every)
	return n
}

// Routine work pauses when a server is lost, because it may be a master. With hundreds of chains, its failover would otherwise queue
// behind the probes of the others.
const (
	priorityPause       = 50 * time.Millisecond // longer than most failovers
	minPriorityPauseGap = time.Second           // servers that come and go must not hold up the others for long
)

// pauseRoutineWork makes routine probes and ticks wait briefly, so that a possible failover gets the CPU. It acts only with many servers.
func (p *Pacer) pauseRoutineWork() {
	now, last := time.Now().UnixNano(), p.pausedAt.Load()
	if p.many.Load() && time.Duration(now-last).Abs() > minPriorityPauseGap {
		p.pausedAt.CompareAndSwap(last, now)
	}
}

// RoutineDelay returns how long due routine work must wait for a possible failover, usually 0. It adds jitter, so work resumes gradually.
func (p *Pacer) RoutineDelay() time.Duration {
	if since := time.Duration(time.Now().UnixNano() - p.pausedAt.Load()); since >= 0 && since < priorityPause {
		return priorityPause - since + rand.N(priorityPause)
	}
	return 0
}
