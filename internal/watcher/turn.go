package watcher

import (
	"math"
	"math/rand/v2"
	"time"
)

// turn is a periodic task's offset within its interval, as a fraction. A late task returns to its phase. Otherwise one CPU stall would
// synchronize thousands of tasks for good.
type turn float64

func newTurn() turn { return turn(rand.Float64()) }

// round returns the number of the period at the given time of the pacer's clock, and the time left until the next period.
func (t turn) round(at, every time.Duration) (number int64, left time.Duration) {
	at += time.Duration(float64(t) * float64(every))
	return int64(at / every), every - at%every
}

// atMostEarly limits how early a periodic task runs, to 1/10 of its interval. The jitter keeps the watchers from probing in step.
const atMostEarly = 10

// early returns the phase moved a little earlier, by a random amount.
func (t turn) early() turn { return t + turn(rand.Float64()/atMostEarly) }

// next returns the wait until the task's next run.
func (t turn) next(at, every time.Duration) time.Duration {
	_, left := t.round(at, every)
	if left <= every/atMostEarly {
		left += every
	}
	return left
}

// looking decides which pings are followed by a status probe: every nth, spread evenly over the servers.
type looking struct {
	turn  turn
	every time.Duration
	last  int64 // round
}

func newLooking(pings turn, every time.Duration) looking {
	n := max(1, LookEvery*5/4/every)
	// A round begins between two pings, which come a little early or late.
	return looking{turn: (pings + 0.5 + turn(rand.IntN(int(n)))) / turn(n), every: n * every}
}

// next returns the age of the latest status probe at which the next one is due. It is unlimited if this period has had its probe.
func (l *looking) next(p *pace) time.Duration {
	if p.round(l.turn, l.every) == l.last {
		return math.MaxInt64
	}
	return LookEvery * 3 / 4 // after one that hung, pings have to go on
}

func (l *looking) done(p *pace) { l.last = p.round(l.turn, l.every) }
