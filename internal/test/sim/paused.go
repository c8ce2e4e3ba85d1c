package sim

import (
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// command is a person who changes the journal, if a watcher leads.
func (w *World) command(c journal.Command, answer func(error)) {
	if x := w.raft.leader; x != nil && x.term != nil && x.controller != nil && !x.paused {
		c.At, c.Actor = x.Now(), "operator"
		w.raft.propose(&proposal{x, x.termNo, c, func(err error) { answer(err); x.wakeController() }})
	}
}

// order repeats command until it succeeds. While no watcher leads, people give up after some time.
func (t *story) order(c journal.Command, done func(topology.Chain) bool) {
	taken := false // another may order the contrary before this one looks
	for until := t.w.now + 10*time.Second; !taken && !done(t.w.product().Chain) && t.w.now < until; {
		t.w.command(c, func(err error) { taken = taken || err == nil })
		t.wait(500 * time.Millisecond)
	}
}

// letAct has failoverd act again, whatever people had ordered.
func (w *World) letAct() {
	if w.product().Chain.Pause != nil {
		w.command(resumed, func(error) {})
	}
	if w.product().Chain.Mode != topology.Auto {
		w.command(modeIs(topology.Auto), func(error) {})
	}
}

var resumed = journal.Command{Pause: &journal.SetPause{Product: Product}}

func modeIs(m topology.Mode) journal.Command {
	return journal.Command{Mode: &journal.SetMode{Product: Product, Mode: m}}
}

func (t *story) pause() {
	t.order(journal.Command{Pause: &journal.SetPause{Product: Product, Pause: &topology.Pause{Actor: "operator", Reason: "rack move"}}},
		func(c topology.Chain) bool { return c.Pause != nil })
}

func (t *story) resume() {
	t.order(resumed, func(c topology.Chain) bool { return c.Pause == nil })
}

func (t *story) mode(m topology.Mode) {
	t.order(modeIs(m), func(c topology.Chain) bool { return c.Mode == m })
}

func pausedThenCandidate(w *World) func() {
	w.story(func(t *story) {
		t.pause()
		t.wait(w.between(0, 5*time.Second))
		t.breaks("the candidate's host is lost", func() { w.servers[1].kill(true) })
		t.served(soon, "the candidate's host was lost in a pause")
		t.resume()
	})
	return nil
}

// pausedThenRack: a rack holds the candidate, a watcher and perhaps another replica.
func pausedThenRack(w *World) func() {
	w.story(func(t *story) {
		t.pause()
		t.wait(w.between(0, 5*time.Second))
		also := w.servers[2+w.rng.IntN(2)]
		t.breaks("a rack is lost", func() {
			w.servers[1].kill(true)
			w.watchers[w.rng.IntN(3)].crash()
			if w.chance(2) {
				also.kill(true)
			}
		})
		t.repairIfOnlyDelayedIsLeft()
		t.served(soon, "a rack was lost in a pause")
		t.resume()
	})
	return nil
}

// movedByHand: a person makes the candidate the master while failoverd is paused, and all others follow it. Then
// failoverd may act again.
func movedByHand(w *World, pause bool) func() {
	w.story(func(t *story) {
		if pause {
			t.pause()
		} else {
			t.mode(topology.Observe)
		}
		t.wait(w.between(100*time.Millisecond, 3*time.Second))
		old, next := w.masterNow(), w.servers[1]
		if old == next {
			next = w.servers[0]
		}
		if t.handOver(old, next) {
			t.quietly(w.between(time.Second, 30*time.Second))
		}
		t.resume()
		t.mode(topology.Auto)
		t.served(soon, "a person moved the master")
		if w.alone && (w.masterNow() != next || next.closed) {
			w.fail("a person made %s the master, all followed it, and failoverd took it away", next.info.Name)
		}
	})
	return nil
}

// movesNothing says that the order to keep still was taken: else people wait with theirs.
func (w *World) movesNothing() bool {
	c := w.product().Chain
	return c.Pause != nil || c.Mode != topology.Auto
}

// handOver is what people type for a switchover. It says whether it worked.
func (t *story) handOver(old, next *server) bool {
	w := t.w
	if !w.movesNothing() || w.product().Open != nil { // people wait for a switchover to end before they begin their own
		return false
	}
	for _, s := range w.servers {
		if !s.up() || s.disk.stuck || s.hollow {
			return false
		}
	}
	old.setClosed(true, &request{reply: func(error) {}})
	for until := w.now + 5*time.Second; !old.closed || !next.executed.contains(old.logged); {
		if t.wait(100 * time.Millisecond); w.now > until || !w.movesNothing() {
			old.open(true)
			return false
		}
	}
	if next.link == nil {
		return false
	}
	w.say("%s is made the master by hand", next.info.Name)
	w.oracle.unordered = true
	next.link.disconnect()
	next.link, next.replicaSync = nil, false
	old.setSourceSync(0)
	for _, s := range w.servers {
		if s != next && (s.link == nil || !s.link.undrained()) {
			s.replicaSync = false
			s.follow(next)
		}
	}
	next.open(true)
	w.linksChanged()
	return true
}

// replacedByHand: the master dies while failoverd is paused, and a person makes an heir the master. One replica may be
// forgotten, and the old master comes back.
func replacedByHand(w *World) func() {
	w.story(func(t *story) {
		t.mode(topology.Observe)
		old, next := w.masterNow(), w.servers[1+w.rng.IntN(2)]
		t.breaks("the master dies", func() { old.kill(w.chance(2)) })
		t.wait(w.between(time.Second, 10*time.Second))
		replaced := t.replace(old, next)
		t.quietly(w.between(time.Second, 30*time.Second))
		t.mode(topology.Auto)
		t.served(soon, "a person replaced the master")
		if w.alone && replaced && (w.masterNow() != next || next.closed) {
			w.fail("a person made %s the master in place of a dead one, and failoverd took it away", next.info.Name)
		}
	})
	return nil
}

// replace is what people type when the master is dead. It says whether it worked.
func (t *story) replace(old, next *server) bool {
	w := t.w
	if old == next || !w.movesNothing() {
		return false
	}
	for until := w.now + 5*time.Second; ; t.wait(100 * time.Millisecond) {
		ready := true
		for _, s := range w.servers {
			if s != old && (!s.up() || s.disk.stuck || s.hollow || s.link == nil || s.link.undrained()) {
				return false
			}
			ready = ready && (s == old || next.executed.contains(s.logged))
		}
		if ready {
			break
		}
		if w.now > until {
			return false
		}
	}
	w.say("%s is made the master by hand", next.info.Name)
	w.oracle.unordered = true
	next.link.disconnect()
	next.link, next.replicaSync = nil, false
	forgotten, late := w.servers[w.rng.IntN(len(w.servers))], false
	for _, s := range w.servers {
		switch {
		case s == next || s == old:
		case s == forgotten && s.link.source == old && !w.product().Chain.IsAcker(s.info.Name):
			late = true // a person is asked if it finds its old source again
		default:
			s.replicaSync = false
			s.follow(next)
		}
	}
	next.open(true)
	w.linksChanged()
	if !late && w.chance(2) {
		w.after(w.between(0, time.Minute), old.start)
	}
	return true
}

// settle is what people do when they are asked which server is the master, or reminded of a server that they closed or
// stopped.
func (w *World) settle() {
	if x := w.raft.leader; x != nil && x.controller != nil {
		s := w.byName(x.controller.Status().Verdict.Server)
		switch rule := x.controller.Status().Verdict.Rule; {
		case rule == topology.RuleMasterDisputed:
			w.say("%s is given up by hand", s.info.Name)
			s.setClosed(true, &request{reply: func(error) {}})
		case rule == topology.RuleMasterClosedByHand && s.up() && s == w.masterNow():
			s.open(true)
		case rule == topology.RuleReplicaStopped && s.up() && s.link != nil:
			s.link.sqlOn = true
			s.link.startIO()
			s.link.kick()
		}
	}
}

// aWhile is how long failoverd leaves at least what a person stopped or closed.
const aWhile = 20 * time.Second

func replicationStopped(w *World) func() {
	s := w.servers[1+w.rng.IntN(3)]
	if l := s.link; l != nil && s.up() && w.product().Open == nil { // a plan that is under way starts it again
		w.note("replication stopped by hand", s.id, 0, 0)
		l.stopIO()
		l.sqlOn = false
		acker := w.product().Chain.IsAcker(s.info.Name)
		w.story(func(t *story) {
			t.quietly(aWhile)
			if w.alone && !acker && (l.ioOn || l.sqlOn || s.link != l) {
				w.fail("a person stopped the replication of %s, and failoverd started it within %s", s.info.Name, aWhile)
			}
		})
	}
	return nil
}

// closedByHand: a person makes the master read-only for a while.
func closedByHand(w *World) func() {
	s := w.masterNow()
	if !s.up() || s.closed || w.product().Open != nil || w.now-w.oracle.changedAt < 2*time.Second {
		return nil // a plan may have closed it, until a look has shown it open afterwards
	}
	s.setClosed(true, &request{reply: func(error) {}})
	w.story(func(t *story) {
		t.quietly(aWhile)
		if w.alone && !s.closed {
			w.fail("a person closed master %s, and failoverd opened it within %s", s.info.Name, aWhile)
		}
		if s == w.masterNow() { // the person looks first
			s.open(true)
		}
	})
	return nil
}
