package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

// As "failoverd server hand-over" has them.
const (
	handOverTimeout = 25 * time.Second
	handOverRetries = 3 * time.Second
)

// stops are the faults in which systemd stops servers, which announce that first.
var stops = []fault{
	{"master restarted", false, func(w *World) func() { return w.restartTogether(w.masterNow()) }},
	{"a replica restarted", false, func(w *World) func() { return w.restartTogether(w.servers[1+w.rng.IntN(len(w.servers)-1)]) }},
	{"master and acker restarted", false, func(w *World) func() { return w.restartTogether(w.masterNow(), w.ackerNow()) }},
	{"several servers restarted", false, func(w *World) func() {
		return w.restartTogether(slices.DeleteFunc(slices.Clone(w.servers), func(*server) bool { return w.chance(4) })...)
	}},
	{"an acker is restarted, and the master dies", false, func(w *World) func() {
		m := w.masterNow()
		w.ackerNow().restartUnit(false)
		w.breakAfter(w.between(0, 400*time.Millisecond), func() { m.kill(w.chance(2)) })
		return func() { w.after(w.between(500*time.Millisecond, 3*time.Second), m.start) }
	}},
	{"a server is restarted in a failover", false, func(w *World) func() {
		s := w.servers[w.rng.IntN(len(w.servers))]
		w.ambush(func(*simWatcher) { w.breakAfter(0, func() { s.restartUnit(false) }) })
		return killed(w, w.masterNow(), w.chance(2))
	}},
	{"the leader changes in a hand-over", false, func(w *World) func() {
		[]*server{w.masterNow(), w.ackerNow()}[w.rng.IntN(2)].restartUnit(false)
		x := w.leaderNow()
		w.breakAfter(w.between(0, 500*time.Millisecond), []func(){x.crash, x.pause, w.raft.stepDown}[w.rng.IntN(3)])
		return func() { w.after(500*time.Millisecond, func() { x.start(); x.unpause() }) }
	}},
	{"a stop is announced and does not happen", false, stopCalledOff},
}

// drawStop has one world in eight play a stop in place of its first fault. It has its own dice, so the others stay as they are.
func (w *World) drawStop(seed uint64, drawn []fault) {
	dice := rand.New(rand.NewPCG(seed, 0x73746f70))
	if w.announces = dice.IntN(8) == 0; w.announces {
		drawn[0] = stops[dice.IntN(len(stops))]
	}
}

// ackerNow is one of the ackers, or any server when there is none.
func (w *World) ackerNow() *server {
	if ackers := w.product().Chain.Ackers; len(ackers) > 0 {
		return w.byName(ackers[w.rng.IntN(len(ackers))])
	}
	return w.servers[w.rng.IntN(len(w.servers))]
}

// restartTogether restarts MySQL on the servers, or reboots their hosts. They must hand over if two servers stay, and all are equal.
func (w *World) restartTogether(servers ...*server) func() {
	reboot, spread := w.chance(3), []time.Duration{0, 100 * time.Millisecond, 2 * time.Second}[w.rng.IntN(3)]
	w.oracle.handsOver = w.alone && len(w.servers)-len(servers) >= 2 && w.allKnownEqual()
	for _, s := range servers {
		w.untold++
		w.after(w.between(0, spread), func() { s.restartUnit(reboot); w.untold-- })
	}
	return nil
}

// restartUnit is "systemctl restart mysql" or a reboot, which takes the watcher of that host along.
func (s *server) restartUnit(reboot bool) {
	w := s.w
	w.untold++
	s.stopUnit(func() {
		away := w.between(100*time.Millisecond, 3*time.Second)
		if reboot && !s.alive {
			s.gone, away = true, away+2*time.Second
			if s.id < len(w.watchers) && !w.oracle.handsOver {
				w.watchers[s.id].crash()
				w.after(away, w.watchers[s.id].start)
			}
			w.linksChanged()
		}
		w.after(away, func() { s.start(); w.untold-- })
	})
}

// stopUnit is the drop-in: the hand-over, read-only or a kill, and SIGTERM. It calls stopped also when the process ended otherwise.
func (s *server) stopUnit(stopped func()) {
	w, boot := s.w, s.boot
	if !s.alive {
		stopped()
		return
	}
	step := func(after time.Duration, do func()) {
		w.after(after, func() {
			if s.boot != boot || s.doomed {
				stopped()
				return
			}
			do()
			w.linksChanged()
		})
	}
	s.announceStop(func() {
		w.noteStop(s)
		step(w.between(5*time.Millisecond, 300*time.Millisecond), func() {
			if s.frozen || len(s.waiting) > 0 || len(s.disk.commits) > 0 {
				s.kill(false)
				stopped()
				return
			}
			wasOpen := !s.closed
			s.stopping = true
			s.close()
			s.setOffline(wasOpen && s.sourceSync)
			step(w.between(time.Millisecond, 100*time.Millisecond), func() {
				if s.terminate(); s.alive {
					s.kill(false)
				}
				stopped()
			})
		})
	})
}

// announceStop is "failoverd server hand-over". Beside other faults its request may be lost, or it gives up early, with or
// without the leader noticing that.
func (s *server) announceStop(ended func()) {
	w, began, timeout, hangsUp := s.w, s.w.now, handOverTimeout, false
	w.say("%s announces its stop", s.info.Name)
	switch {
	case w.alone:
	case w.chance(10):
		w.after(w.between(0, handOverRetries), ended)
		return
	case w.chance(6):
		timeout, hangsUp = w.between(10*time.Millisecond, time.Second), w.chance(2)
	}
	var ask func()
	ask = func() {
		left := began + timeout - w.now
		send(w, s.node(), left, func(ctx context.Context, x *simWatcher) (api.HandOverReply, error) {
			call := &term{parent: ctx.(*term)}
			if hangsUp {
				w.after(left, func() { call.cancel(context.Canceled) })
			}
			reply, err := x.service.HandOver(call, s.caller(), api.HandOverRequest{UUID: uuids[s.origin]})
			x.backend.wakeWaiters()
			w.checkHandOver(x, s, reply, err)
			return reply, err
		}, func(_ api.HandOverReply, err error) {
			if err != nil && w.now-began < min(timeout, handOverRetries) {
				w.after(250*time.Millisecond, ask)
				return
			}
			ended()
		})
	}
	ask()
}

// checkHandOver is called when a watcher answers. No write may depend on a server that the leader calls free.
func (w *World) checkHandOver(x *simWatcher, s *server, reply api.HandOverReply, err error) {
	name, chain := s.info.Name, w.product().Chain
	w.explain("%s answers %s: %+v, error: %v", x.name, name, reply, err)
	if !reply.Free {
		if w.oracle.handsOver {
			w.fail("%s did not hand over in a chain that is well: %s, error: %v", name, reply.Why, err)
		}
		return
	}
	w.stats.HandOvers += b2i(len(reply.Done) > 0)
	if w.raft.leader == x && w.raft.termNo == x.termNo && (chain.Master() == name || w.protected() && chain.IsAcker(name)) {
		w.fail("%s is called free, with master %s and the ackers %v", name, chain.Master(), chain.Ackers)
	}
}

// stopCalledOff is a hand-over of a server that goes on running. It must get the duty of its seat back.
func stopCalledOff(w *World) func() {
	s := []*server{w.masterNow(), w.ackerNow()}[w.rng.IntN(2)]
	w.story(func(t *story) {
		answered := false
		s.announceStop(func() { answered = true })
		for !answered {
			t.wait(100 * time.Millisecond)
		}
		if !w.alone || !w.protected() {
			return
		}
		t.quietly(15 * time.Second)
		chain := w.product().Chain
		if info, _ := chain.Server(s.info.Name); info.Seat != topology.Master && chain.Policy.WantsAcker(info.Seat) && !chain.IsAcker(info.Name) {
			w.fail("%s did not stop, and is still no acker: %s", info.Name, w.state())
		}
	})
	return nil
}
