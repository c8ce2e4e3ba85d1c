package sim

import (
	"time"
)

// heartbeat has one watcher commit to its row at the master, one write at a time.
type heartbeat struct {
	every time.Duration // 0 while there are none
	n     int           // counts the changes, so that an old answer does nothing
}

// beatTimeout is how long a lost connection may go unnoticed.
const beatTimeout = 10 * time.Second

// heed starts and stops the heartbeats by what the watcher's journal says: only
// the master is written to.
func (g *simProber) heed() {
	x := g.watcher
	if x.w.beats == 0 && g.beats.every == 0 {
		return
	}
	if x.w.raft.hears(x) {
		x.catchUp(len(x.w.raft.log))
	}
	every := time.Duration(0)
	if p := x.state.Products[Product]; p != nil && p.Chain.Master() == g.s.info.Name {
		every = p.Chain.InForce().WriteProbe.Std()
	}
	if every == g.beats.every {
		return
	}
	g.beats = heartbeat{every: every, n: g.beats.n + 1}
	g.seen.ResetHeartbeats(every)
	if every > 0 {
		g.beat(g.beats.n)
	}
}

// beatAgain cancels the present write and sends it again.
func (g *simProber) beatAgain() {
	g.beats.n++
	n := g.beats.n
	g.watcher.w.after(g.beats.every, func() { g.watcher.run(func() { g.beat(n) }) })
}

func (g *simProber) beat(n int) {
	w, x := g.watcher.w, g.watcher
	if g.beats.n != n || !x.alive {
		return
	}
	g.seen.BeatSent(moment(w.now))
	next := func(answered bool) {
		x.run(func() {
			if g.beats.n != n {
				return
			}
			if answered {
				g.seen.BeatAnswered(nil)
			}
			w.after(g.beats.every, func() { x.run(func() { g.beat(n) }) })
		})
	}
	if g.s.gone || w.isCut(x.node(), g.s.node()) || w.isCut(g.s.node(), x.node()) {
		next(false)
		return
	}
	w.begin(x.node(), g.s, beatTimeout, func(o Outcome) {
		answered := o == Acked || (o == Refused && g.s.alive)
		w.after(w.latency(), func() { next(answered && !w.isCut(g.s.node(), x.node())) })
	})
}
