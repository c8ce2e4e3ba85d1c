package topology

import (
	"math"
	"time"
)

// CommitDelay is how long a server holds each group of commits back before it syncs its binary log.
type CommitDelay struct {
	// Micros is binlog_group_commit_sync_delay, Count binlog_group_commit_sync_no_delay_count.
	Micros int `json:"micros,omitempty"`
	Count  int `json:"count,omitempty"`
}

// throttleMark is the last two digits, in microseconds, of every commit delay that failoverd sets. By these digits any leader tells
// failoverd's throttle from an operator's setting, whichever leader set the delay and whenever.
const throttleMark = 37

// MaxThrottle bounds the delay of a commit. It is well below every timeout that judges a master.
const MaxThrottle = 500 * time.Millisecond

// Throttled returns the setting that delays commits by about the given time, and by no less than the operator's setting d.
func (d CommitDelay) Throttled(by time.Duration) CommitDelay {
	micros := min(max(int(min(by, MaxThrottle).Microseconds()), d.Micros), int(time.Second.Microseconds())-100)
	return CommitDelay{Micros: micros/100*100 + throttleMark}
}

// Throttle returns the delay if failoverd set it to throttle commits, and 0 if an operator set it.
func (d CommitDelay) Throttle() time.Duration {
	if d.Micros%100 != throttleMark {
		return 0
	}
	return time.Duration(d.Micros) * time.Microsecond
}

// ThrottleWatch tracks a master's commit delay, to detect a throttle that was left behind while no leader can be reached.
type ThrottleWatch struct {
	// Own is the latest commit delay that an operator set, as opposed to failoverd.
	Own CommitDelay

	last  CommitDelay // the commit delay that was last seen
	since time.Time   // when last was first seen
}

// AbandonedAfter is how long a commit delay or skipped syncs may stay without a leader before they count as left behind. It is longer than
// an election. A leader that still works, and that only the observer cannot reach, changes the delay sooner.
const AbandonedAfter = 5 * time.Second

// Abandoned records the present commit delay, and reports whether it is a throttle that no leader controls any more.
func (w *ThrottleWatch) Abandoned(setting CommitDelay, now time.Time) bool {
	if setting != w.last {
		w.last, w.since = setting, now
	}
	if setting.Throttle() == 0 {
		w.Own = setting
		return false
	}
	return now.Sub(w.since) >= AbandonedAfter
}

// PacedCandidate returns the latest probe result of the candidate and the result's age, for flow control: delaying the master's commits to
// keep the standby's lag within MaxApplyLag. It returns nil if flow control does not apply: no limit is set, failoverd may not act, or
// slower commits would not help, as when replication is stopped.
func (p *Assessment) PacedCandidate() (*Facts, Duration) {
	candidate, _ := p.Chain.At(Candidate)
	s, mf := p.seen[candidate.Name], p.masterFacts()
	switch {
	case p.Chain.InForce().MaxApplyLag == 0 || p.Chain.Mode != Auto || p.Chain.Paused(p.Now):
	case mf == nil || !mf.Open() || candidate.Standing != In || !s.hasRecentFacts() || !p.follows(s, p.master):
	case p.isExcused(candidate.Name):
	case s.facts.Link.IO == On && s.facts.Link.SQL == On && !s.delayed():
		return s.facts, s.factsAge
	}
	return nil, 0
}

// Flow is the flow controller: it computes the master's commit delay that keeps the candidate's lag within a limit. The master's rate
// falls as the delay grows, by a factor that depends on the number of clients. Flow therefore scales the delay by the ratio of the actual
// rate to the wanted one.
type Flow struct {
	// Delay is the commit delay that the master should have now, 0 for none.
	Delay time.Duration
	// Stuck is true if the candidate has work but makes no progress. Commits are not delayed then.
	Stuck bool

	samples []flowSample // of the last flowWindow, oldest first
	movedAt time.Time    // when the candidate last made progress or was idle
	rate    float64      // the master's commits a second
	free    float64      // the same when the delay began, or more if the master has done more since
}

// flowSample is the number of transactions that the candidate had received and executed at one probe.
type flowSample struct {
	at                 time.Time
	received, executed int64
}

const (
	// flowWindow is what rates are measured over.
	flowWindow = 900 * time.Millisecond
	// flowStuckAfter is how long a candidate may execute nothing before it is given up.
	flowStuckAfter = 3 * time.Second
	// flowUnit is the assumed duration of a commit without a delay. Scaling of the delay starts and ends there.
	flowUnit = 4 * time.Millisecond
	// flowHorizon is the shortest time over which a deviation from the target lag is corrected.
	flowHorizon = 2 * time.Second
)

// Observe updates Delay from a probe of the candidate, taken at the time at. It aims at half of the lag limit, which leaves room for
// bursts.
func (f *Flow) Observe(candidate *Facts, at time.Time, limit time.Duration) {
	now := flowSample{at, candidate.Held().Count(), candidate.Executed.Count()}
	if len(f.samples) == 0 || now.executed < f.samples[0].executed {
		*f = Flow{samples: []flowSample{now}, movedAt: at}
		return
	}
	last := f.samples[len(f.samples)-1]
	if at.Sub(last.at) < flowWindow/8 { // the same probe again
		return
	}
	pending := now.received - now.executed
	if now.executed > last.executed || pending == 0 {
		f.movedAt = at
	}
	for f.samples = append(f.samples, now); at.Sub(f.samples[1].at) >= flowWindow; {
		f.samples = f.samples[1:]
	}
	first := f.samples[0]
	received, executed, window := float64(now.received-first.received), float64(now.executed-first.executed), at.Sub(first.at).Seconds()
	if f.rate = received / window; f.Delay == 0 || f.rate > f.free {
		f.free = f.rate
	}
	if f.Stuck = at.Sub(f.movedAt) >= flowStuckAfter; f.Stuck || received == 0 && pending == 0 {
		f.Delay = 0
		return
	}
	if executed == 0 {
		return
	}
	lag, aim := float64(pending)/executed*window, limit.Seconds()/2
	if f.Delay == 0 && (lag < aim || candidate.Link.Behind.Std() < limit/8) { // the few transactions of a quiet master give no rate
		return
	}
	wanted := executed * min(max(1+(aim-lag)/max(flowHorizon, limit).Seconds(), 0.5), 2)
	if lag < aim/8 { // a candidate that waits for work could do more than it does
		wanted = max(wanted, 1.5*executed)
	}
	// Each probe shows the effect of the last changes only in part, so it makes up for a part of the difference.
	factor := math.Pow(min(max(received/wanted, 0.25), 4), min(at.Sub(last.at).Seconds()/window, 1))
	f.Delay = min(max(time.Duration(float64(f.Delay+flowUnit)*factor)-flowUnit, 0), MaxThrottle)
}

// severe reports whether the delay takes more than two thirds of the master's rate, which healthy replicas do not need. A load that grows
// under the throttle never shows its own rate: a long delay at a low rate tells then.
func (f *Flow) severe() bool {
	const noticeable, busyRate = 10 * time.Millisecond, 100
	return f.Delay >= noticeable && 3*f.rate < f.free || f.Delay >= MaxThrottle/2 && f.rate < busyRate
}

// outrunBy reports whether the candidate has work left, while the replica with these facts has executed all that the candidate had a
// moment ago. It needs a Delay.
func (f *Flow) outrunBy(replica *Facts) bool {
	first, last := f.samples[0], f.samples[len(f.samples)-1]
	return last.received > last.executed && replica.Executed.Count() >= first.executed
}
