package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// A trial holds the status against what then happens. It follows a world's own faults, so those are the same with and without it.
//
// It allows for three things only. Status need not know what began less than factsAge ago, or hangsShow for a disk that
// hangs. It cannot know of a state that has had no effect yet: see hides.
// And a trial does not count if a server fails after the status was read, by a fault that the world had still to play.
// The time that the client needs without any failure is no stop of writes: see ownTime.
type trial struct {
	*story
	client *trialClient
	losses int  // of servers, by the trial's own doing or before it
	hidden bool // see hides
}

const (
	// factsAge is how late the leader learns of a change: a watcher counts as silent after 3 s, and a status probe takes less.
	factsAge = 3200 * time.Millisecond
	// hangsShow is factsAge for a disk that hangs: a write to it counts as hanging when it is up to 5 s old.
	hangsShow = hangingAfter + factsAge
)

// holdStatus plays a trial in a world that is at rest.
func (w *World) holdStatus(sc *scenario) {
	w.oracle.harmless, w.oracle.handsOver, w.alone = false, false, false
	drawn := w.drawStates()
	names := make([]string, len(drawn))
	for i, s := range drawn {
		names[i] = s.name
	}
	sc.name += " / trial: " + strings.Join(names, " + ")
	w.story(func(s *story) { (&trial{story: s}).play(drawn) })
	for w.untold > 0 && w.failure == "" && w.next(w.now+time.Hour) {
	}
}

// drawStates draws one or two states, or takes those that the options name.
func (w *World) drawStates() (drawn []state) {
	if w.opts.States == "" {
		for range 1 + w.rng.IntN(2) {
			drawn = append(drawn, states[w.rng.IntN(len(states))])
		}
		return drawn
	}
	for name := range strings.SplitSeq(w.opts.States, " + ") {
		drawn = append(drawn, stateNamed(name))
	}
	return drawn
}

func (t *trial) play(drawn []state) {
	w := t.w
	t.setUp()
	for _, s := range drawn {
		t.breaks("state: "+s.name, func() { s.begin(t) })
	}
	t.losses = w.failures()
	t.wait(t.shows() + w.between(0, []time.Duration{time.Second, time.Second, time.Second, 6 * time.Second}[w.rng.IntN(4)]))
	t.hidden = slices.ContainsFunc(w.servers, t.hides)
	switch p, ok := t.read(); {
	case !ok:
		w.stats.Trials.Count(promote.Rehearsal{Answer: topology.Unknown})
	case p.Summary.Do.Request != nil && w.chance(2):
		t.obey(p)
	default:
		lost := w.now
		t.takeHost(p.Readiness[w.rng.IntN(len(p.Readiness))])
		if p, ok := t.read(); ok && p.Summary.Do.Request != nil && w.failure == "" {
			t.wait(lost + factsAge - w.now)
			if p, ok = t.read(); ok {
				t.obey(p)
			}
		}
	}
}

// setUp puts watchers on the servers' hosts in half of the trials, and lets most begin after the hold-down of the world's own failovers.
func (t *trial) setUp() {
	w := t.w
	shared, first := w.chance(2), w.rng.IntN(len(w.servers))
	for i, x := range w.watchers {
		x.nextSkew = w.leaderNow().skew // a clock that is set at the next election would be a later fault
		if shared && i < len(w.servers) {
			x.beside = w.servers[(first+i)%len(w.servers)]
		}
	}
	if !w.chance(8) {
		t.leap(10 * time.Minute)
	}
	t.client = newTrialClient(w.followers[0])
}

// shows is how long status may take to show the present state.
func (t *trial) shows() time.Duration {
	if slices.ContainsFunc(t.w.servers, func(s *server) bool { return s.disk.stuck }) {
		return hangsShow
	}
	return factsAge
}

// hides says that the state of a replica shows no sign yet: a full disk that nothing writes to and no guard measures, a row that
// the applier has hardly met, a slow applier that is held up, or a slow line that commits stopped waiting for a moment ago.
func (t *trial) hides(s *server) bool {
	w := t.w
	return s != w.masterNow() && s.up() && (s.disk.stuck && !s.disk.receives() && !s.guarded ||
		s.badRow != "" && (s.badRowMet == 0 || w.now-s.badRowMet < factsAge) ||
		s.applyTakes > 0 && (s.locked || s.slowUntil > w.now-factsAge || s.delay > 0 || s.link != nil && !s.link.sqlOn) ||
		s.slowWire > 0 && w.now-w.oracle.changedAt < factsAge)
}

// failures counts the deaths and freezes of servers that failoverd did not order.
func (w *World) failures() int { return w.stats.Losses - w.stats.Kills }

// spoiled says that a server failed, and not by the trial's doing, or that status cannot know the state.
func (t *trial) spoiled() bool { return t.hidden || t.w.failures() != t.losses }

// fail ends the run, unless the trial is spoiled.
func (t *trial) fail(format string, args ...any) {
	if !t.spoiled() {
		t.w.fail(format, args...)
	}
}

// read returns the status, after it has held its level and its word on writes against what the client sees.
func (t *trial) read() (api.Product, bool) {
	w := t.w
	p, ok := w.status()
	if !ok {
		return p, false
	}
	w.explain("status: %+v; %+v", p.Readiness, *p.Summary)
	w.stats.Trials.Levels++
	switch writes := p.Summary.Writes; {
	case writes.Answer == topology.Yes && t.client.stood() > t.shows():
		w.fail("no write was acknowledged for %s, and status says that writes work: %s", t.client.stood(), w.state())
	case !(api.Filter{Attention: true}).MatchesState(p) && t.client.stood() > t.shows():
		w.fail("no write was acknowledged for %s, and the level is %s: %s", t.client.stood(), p.Level(), w.state())
	case writes.Answer == topology.No && t.client.flowed() > factsAge:
		t.fail("each write was acknowledged for %s, and status says of writes: %s", t.client.flowed(), writes.Text)
	}
	return p, true
}

// takeHost loses the host that was rehearsed. After a yes, writes must return within twice Repair plus Detection.
func (t *trial) takeHost(said promote.Rehearsal) {
	w := t.w
	if t.spoiled() {
		w.stats.Trials.Spoiled++
		return
	}
	w.stats.Trials.Count(said)
	role := "acker"
	if said.Server == w.product().Chain.Master() {
		role = "master"
	}
	t.breaks(fmt.Sprintf("the host of %s is lost; status said %s", said.Server, said.Answer), func() { t.loseHost(w.byName(said.Server)) })
	t.losses = w.failures()
	if said.Answer != topology.Yes {
		t.returns(hangsShow)
		return
	}
	lost, starts := w.now, w.starts
	if t.returns((2*said.Repair + said.Detection).Std() + t.client.ownTime()) {
		return
	}
	if w.latePing > lost && t.returnsSince(lost, probe.FreshProbeTimeout) { // a later fault, which holds up one fresh look
		return
	}
	if w.lostLook > lost && t.returnsSince(lost, probe.StatusProbeTimeout) { // the host went in a status probe, which pings wait for
		return
	}
	if w.starts != starts && t.returnsSince(lost, netTimeout) { // a server came back, and its IO thread hangs in connecting to the lost one
		return
	}
	state, back := w.state(), "not within a minute more"
	if t.returns(time.Minute) {
		back = "after " + (t.client.ackedAt - lost).Round(time.Millisecond).String()
	}
	t.fail("status said yes for the host of %s %s (detection %s, repair %s), and writes returned %s; at the limit: %s",
		role, said.Server, said.Detection, said.Repair, back, state)
}

// returns waits until a write that is sent from now on is acknowledged, and says whether that was in time.
func (t *trial) returns(within time.Duration) bool { return t.returnsSince(t.w.now, within) }

// returnsSince is returns for a write that was sent after since.
func (t *trial) returnsSince(since, within time.Duration) bool {
	w := t.w
	for until := w.now + within; t.client.acked <= since && w.now < until; {
		t.wait(min(2*tryEvery, until-w.now))
	}
	return t.client.acked > since
}
