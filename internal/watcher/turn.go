package watcher

import (
	"math"
	"math/rand/v2"
	"time"
)

// phase is a periodic task's offset within its interval, as a fraction. A late task returns to its phase. Otherwise one CPU stall would
// synchronize thousands of tasks for good.
type phase float64

func randomPhase() phase { return phase(rand.Float64()) }

// round returns the number of the period at the given time of the pacer's clock, and the time left until the next period.
func (t phase) round(at, every time.Duration) (number int64, left time.Duration) {
	at += time.Duration(float64(t) * float64(every))
	return int64(at / every), every - at%every
}

// jitterDivisor limits how early a periodic task runs, to 1/10 of its interval. The jitter keeps the watchers from probing in step.
const jitterDivisor = 10

// withJitter returns the phase moved a little earlier, by a random amount.
func (t phase) withJitter() phase { return t + phase(rand.Float64()/jitterDivisor) }

// untilNext returns the wait until the task's next run.
func (t phase) untilNext(at, every time.Duration) time.Duration {
	_, left := t.round(at, every)
	if left <= every/jitterDivisor {
		left += every
	}
	return left
}

// probeSchedule decides which pings are followed by a status probe: every nth, spread evenly over the servers.
type probeSchedule struct {
	turn  phase
	every time.Duration
	last  int64 // the number of the last period that had a probe
}

func newProbeSchedule(pings phase, every time.Duration) probeSchedule {
	n := max(1, StatusProbeInterval*5/4/every)
	// A round begins between two pings, which come a little early or late.
	return probeSchedule{turn: (pings + 0.5 + phase(rand.IntN(int(n)))) / phase(n), every: n * every}
}

// maxProbeAge returns the age of the latest status probe at which the next one is due. It is unlimited if this period has had its probe.
func (l *probeSchedule) maxProbeAge(p *pacer) time.Duration {
	if p.roundNumber(l.turn, l.every) == l.last {
		return math.MaxInt64
	}
	return StatusProbeInterval * 3 / 4 // after one that hung, pings have to go on
}

// markProbed records that the current period has had its status probe.
func (l *probeSchedule) markProbed(p *pacer) { l.last = p.roundNumber(l.turn, l.every) }
