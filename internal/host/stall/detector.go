// Package stall detects hangs in this process: operations that do not return, and loops that make no progress. The package must not know
// chains or backups.
//
// It counts only the time in which the process ran. By any clock of the machine, everything seems to hang in a process that was stopped
// for a minute, or in a virtual machine that was suspended.
package stall

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// Detector tracks the running operations and loops, and the time since their last progress. It reads no clock: Advance moves its time.
type Detector struct {
	mu    sync.Mutex
	ran   time.Duration // the detector's time: the sum of all calls of Advance
	loops map[*Loop]struct{}
}

// Loop is a repeating task that reports its progress to a Detector.
type Loop struct {
	detector *Detector
	what     string // the loop's name
	timeout  time.Duration
	beatAt   time.Duration // the detector's time at the last progress
	idle     bool          // true while the loop waits for its next round
}

// Operation describes a running operation or loop, and the time since its last progress.
type Operation struct {
	What string
	// Age is the time since the last progress.
	Age time.Duration
	// Timeout is the Age at which a loop counts as stalled. It is 0 for an operation registered with Start.
	Timeout time.Duration
}

// New returns an empty Detector.
func New() *Detector { return &Detector{loops: map[*Loop]struct{}{}} }

// Start registers a running operation. The caller calls done when it has ended.
func (d *Detector) Start(what string) (done func()) {
	loop := d.Loop(what, 0)
	loop.Beat()
	return loop.End
}

// Loop registers a loop that counts as stalled after timeout without a Beat. what is its name. It is idle until its first Beat.
func (d *Detector) Loop(what string, timeout time.Duration) *Loop {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := &Loop{detector: d, what: what, timeout: timeout, idle: true}
	d.loops[l] = struct{}{}
	return l
}

// Beat records that the loop is active and has made progress.
func (l *Loop) Beat() {
	l.detector.mu.Lock()
	defer l.detector.mu.Unlock()
	l.beatAt, l.idle = l.detector.ran, false
}

// Idle marks the loop as waiting for its next round. It cannot count as stalled until the next Beat.
func (l *Loop) Idle() {
	l.detector.mu.Lock()
	defer l.detector.mu.Unlock()
	l.idle = true
}

// End removes the loop from its Detector.
func (l *Loop) End() {
	l.detector.mu.Lock()
	defer l.detector.mu.Unlock()
	delete(l.detector.loops, l)
}

// Advance moves the detector's time forward by ran, the time that the process has run. A Clock measures it.
func (d *Detector) Advance(ran time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ran += ran
}

// Running returns the active operations and loops, the one longest without progress first.
func (d *Detector) Running() []Operation {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []Operation
	for l := range d.loops {
		if !l.idle {
			out = append(out, Operation{l.what, d.ran - l.beatAt, l.timeout})
		}
	}
	slices.SortFunc(out, func(a, b Operation) int { return cmp.Or(cmp.Compare(b.Age, a.Age), cmp.Compare(a.What, b.What)) })
	return out
}

// Stalled returns the name and age of the oldest loop that has made no progress within its timeout. what is empty if there is none.
func (d *Detector) Stalled() (what string, age time.Duration) {
	for _, op := range d.Running() {
		if op.Age > op.Timeout {
			return op.What, op.Age
		}
	}
	return "", 0
}

// Clock measures the time in which this process was not suspended, from periodic ticks.
type Clock struct {
	every time.Duration
	last  time.Time
}

// NewClock returns a clock whose first tick is due an interval after now.
func NewClock(every time.Duration, now time.Time) *Clock { return &Clock{every, now} }

// Tick returns how long the process has run since the previous tick, at most two intervals. A later tick means that the process was
// suspended, which is no hang.
func (c *Clock) Tick(now time.Time) (ran time.Duration) {
	ran = min(now.Sub(c.last), 2*c.every)
	c.last = now
	return ran
}
