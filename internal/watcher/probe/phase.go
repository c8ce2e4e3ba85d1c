package probe

import (
	"math"
	"math/rand/v2"
	"time"
)

// phase is a periodic task's offset within its interval, as a fraction. A late task returns to its phase. Otherwise one CPU stall would
// synchronize thousands of tasks for good.
type phase float64

// randomPhase returns a random offset of a periodic task within its interval.
func randomPhase() phase { return phase(rand.Float64()) }

// round returns the number of the task's period at the clock reading at, and the time left until the next period. every is the interval.
func (t phase) round(at, every time.Duration) (number int64, left time.Duration) {
	at += time.Duration(float64(t) * float64(every))
	return int64(at / every), every - at%every
}

// jitterDivisor limits how early a periodic task runs, to 1/10 of its interval. The jitter keeps the watchers from probing in step.
const jitterDivisor = 10

// withJitter returns the task's offset within its interval, moved earlier by a small random amount.
func (t phase) withJitter() phase { return t + phase(rand.Float64()/jitterDivisor) }

// untilNext returns the wait from the clock reading at until the next run of a task with this offset and the interval every.
func (t phase) untilNext(at, every time.Duration) time.Duration {
	_, left := t.round(at, every)
	if left <= every/jitterDivisor {
		left += every
	}
	return left
}

// probeSchedule decides which pings are followed by a status probe: every nth, spread evenly over the servers.
type probeSchedule struct {
	turn  phase         // the offset of the status probes within their interval
	every time.Duration // the interval of the status probes
	last  int64         // the number of the last period that had a probe
}

// newProbeSchedule returns a schedule of about one status probe a second, for a server that is pinged at the interval every. pings is the
// offset of the pings within that interval.
func newProbeSchedule(pings phase, every time.Duration) probeSchedule {
	n := max(1, StatusProbeInterval*5/4/every)
	// A round begins between two pings, which come a little early or late.
	return probeSchedule{turn: (pings + 0.5 + phase(rand.IntN(int(n)))) / phase(n), every: n * every}
}

// maxProbeAge returns the age of the latest status probe at which the next one is due. The age is unlimited if the current period, by p's
// clock, has had its probe.
func (l *probeSchedule) maxProbeAge(p *Pacer) time.Duration {
	if p.roundNumber(l.turn, l.every) == l.last {
		return math.MaxInt64
	}
	return StatusProbeInterval * 3 / 4 // after one that hung, pings have to go on
}

// markProbed records that the current period has had its status probe.
func (l *probeSchedule) markProbed(p *Pacer) { l.last = p.roundNumber(l.turn, l.every) }
