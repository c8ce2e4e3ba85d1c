package sim

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// probeEvery is the time between two pings, and between two ticks of a controller.
const probeEvery = 250 * time.Millisecond

// simProber is one watcher's prober of one server: the network and the timers. What it makes
// of the answers is the watcher's own code.
type simProber struct {
	watcher  *simWatcher
	s        *server
	seen     probe.Observation
	aged     time.Duration // the hours that were left out since the server fell silent, see story.leap
	sentAt   time.Duration // of the ping under way, or of the next one
	wanted   []func()      // the callers that wait for a look that has not begun
	asked    []func()      // the callers that wait for the present one
	changed  bool          // by the ping under way
	lookAt   time.Duration
	beats    heartbeat
	arriving *topology.Facts // on their way back
	timer    int             // counts the timers, so that an old one does nothing

	answers, arrives, returns func(int) // the parts of a round, made once
}

func newSimProber(x *simWatcher, s *server) *simProber {
	g := &simProber{watcher: x, s: s}
	g.answers, g.arrives, g.returns = g.answer, g.lookArrives, g.lookReturns
	return g
}

// reset forgets everything, as a new process has.
func (g *simProber) reset() {
	*g = simProber{watcher: g.watcher, s: g.s, beats: heartbeat{n: g.beats.n + 1}, timer: g.timer + 1, answers: g.answers,
		arrives: g.arrives, returns: g.returns}
}

// schedule sets the time of the next ping. What it meets is seen when it would be answered.
func (g *simProber) schedule(d time.Duration) {
	w := g.watcher.w
	g.timer++
	g.sentAt = w.now + d
	w.afterNumber(d+2*w.latency(), g.answers, g.timer)
}

// probing says that a ping or a look is under way.
func (g *simProber) probing() bool { return g.watcher.w.now >= g.sentAt }

// run has do called in the watcher, unless the round is over by then.
func (g *simProber) run(timer int, do func()) {
	if !g.watcher.paused {
		if g.timer == timer {
			do()
		}
		return
	}
	g.watcher.run(func() {
		if g.timer == timer {
			do()
		}
	})
}

func (g *simProber) answer(timer int) {
	w, x, s := g.watcher.w, g.watcher, g.s
	switch {
	case g.timer != timer:
	case x.paused && g.sentAt >= x.pausedAt: // it was never sent
		g.run(timer, func() { g.schedule(0) })
	case w.opts.Many && !x.paused && s.alive && len(g.wanted) == 0 && g.seen.ProbeDue(moment(g.sentAt), probe.StatusProbeInterval) &&
		g.seen.TrySkipPing():
		g.lookAlone(timer)
	case w.isCut(x.node(), s.node()) || w.isCut(s.node(), x.node()) || s.gone:
		w.after(g.sentAt+probe.PingDeadline-w.now, func() { g.run(timer, func() { g.pinged(topology.Silent) }) })
	case !s.alive:
		g.run(timer, func() { g.pinged(topology.Refused) })
	case s.frozen:
		g.slowly(timer, 0)
	case w.chance(500): // on a busy machine
		w.latePing = w.now
		g.slowly(timer, w.between(50*time.Millisecond, 600*time.Millisecond))
	default:
		g.replied(timer)
	}
}

// lookAlone is a look in the place of a ping. When it gets no answer, the ping follows.
func (g *simProber) lookAlone(timer int) {
	if !g.sees() || g.s.gone || g.s.denied || g.s.offline {
		g.schedule(probe.QuickProbeTimeout)
		return
	}
	g.changed, g.lookAt, g.arriving = false, g.sentAt, g.s.facts()
	g.lookReturns(timer)
}

// sees says that a look is answered at once.
func (g *simProber) sees() bool {
	w, node, s := g.watcher.w, g.watcher.node(), g.s
	return s.up() && !s.disk.blind() && !w.isCut(node, s.node()) && !w.isCut(s.node(), node)
}

func (g *simProber) replied(timer int) {
	contact := topology.Answered
	switch {
	case g.s.denied:
		contact = topology.Denied
	case g.s.offline:
		contact = topology.Offline
	}
	if !g.watcher.paused {
		g.pinged(contact)
		return
	}
	g.run(timer, func() { g.pinged(contact) })
}

// slowly is a ping that the server answers late, if at all.
func (g *simProber) slowly(timer int, d time.Duration) {
	w, over := g.watcher.w, false
	w.after(d, func() {
		g.s.receive(func() {
			if x := g.watcher; !over && g.timer == timer && !g.s.gone && !w.isCut(x.node(), g.s.node()) && !w.isCut(g.s.node(), x.node()) {
				over = true
				g.replied(timer)
			}
		})
	})
	w.after(g.sentAt+probe.PingDeadline-w.now, func() {
		if !over {
			over = true
			g.run(timer, func() { g.pinged(topology.Silent) })
		}
	})
}

// pinged looks when that is due, asked for, or new.
func (g *simProber) pinged(contact topology.Contact) {
	g.asked, g.wanted = g.wanted, nil
	w, text := g.watcher.w, ""
	if contact != topology.Answered {
		text = "ping: " + string(contact)
	}
	missed := g.seen.Contact().Missed()
	if !missed {
		g.aged = 0
	}
	g.changed = g.seen.RecordPing(contact, text, moment(g.sentAt), moment(w.now))
	if missed && !contact.Missed() && g.seen.BeatPending() {
		g.beatAgain()
	}
	if contact != topology.Answered || (len(g.asked) == 0 && !g.changed && !g.seen.ProbeDue(moment(w.now), probe.StatusProbeInterval)) {
		g.end()
		return
	}
	g.lookAt = w.now
	w.afterNumber(w.latency(), g.arrives, g.timer)
}

// moment is a time of a world as the watcher's code takes it.
func moment(d time.Duration) time.Time { return began.Add(d) }

// end ends a round and sets the time of the next.
func (g *simProber) end() {
	if g.changed {
		g.watcher.wakeController()
	}
	g.heed()
	asked := g.asked
	g.asked = nil
	for _, done := range asked {
		done()
	}
	if len(g.wanted) > 0 {
		g.schedule(0)
		return
	}
	g.schedule(probeEvery - probeEvery/10 + g.watcher.w.between(0, probeEvery/5))
}

func (g *simProber) lookArrives(timer int) {
	if g.timer != timer {
		return
	}
	w, node, s := g.watcher.w, g.watcher.node(), g.s
	if g.sees() {
		g.arriving = s.facts()
		w.afterNumber(w.latency(), g.returns, timer)
		return
	}
	over := false
	if s.gone {
		w.lostLook = w.now
	}
	if !w.isCut(node, s.node()) && !s.disk.blind() {
		s.receive(func() {
			if over || g.timer != timer || w.isCut(s.node(), node) {
				return
			}
			over, g.arriving = true, s.facts()
			w.afterNumber(w.latency(), g.returns, timer)
		})
	}
	w.after(g.lookAt+probe.StatusProbeTimeout-w.now, func() {
		if !over {
			over = true
			g.run(timer, func() {
				g.seen.RecordProbeFailure("look: no answer", moment(w.now))
				g.end()
			})
		}
	})
}

func (g *simProber) lookReturns(timer int) {
	if g.watcher.paused {
		g.run(timer, func() { g.lookReturns(timer) })
		return
	}
	if g.timer != timer {
		return
	}
	if g.watcher.w.opts.Encoded { // a server here gives the same facts again while nothing changed, and a real probe does not
		g.arriving = new(*g.arriving)
	}
	g.seen.RecordProbe(g.arriving, moment(g.lookAt))
	g.arriving = nil
	g.end()
}

// hangUp has the watchers that had a connection to a process notice that it ended. A host that is gone ends none.
func (w *World) hangUp(s *server) {
	for _, x := range w.watchers {
		for _, g := range x.probers {
			if g.s == s && x.alive && !x.paused && !s.gone && !g.probing() && g.seen.Contact() == topology.Answered && !w.isCut(s.node(), x.node()) {
				g.schedule(w.latency())
			}
		}
	}
}

// ask asks for a full look at once; a server that is silent is not asked again.
func (g *simProber) ask(done func()) {
	if g.seen.Unresponsive() || g.watcher.w.now-g.sentAt > probe.SlowPingThreshold {
		done()
		return
	}
	g.wanted = append(g.wanted, done)
	if !g.probing() {
		g.schedule(0)
	}
}

func (g *simProber) sighting() topology.Sighting {
	out := g.seen.Sighting(g.s.info.Name, moment(g.watcher.w.now))
	if out.Contact.Missed() {
		out.Unanswered += topology.Duration(g.aged)
	}
	return out
}
