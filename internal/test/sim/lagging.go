package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// lagging has a candidate fall behind until it skips its syncs. Then one of the mishaps follows.
var lagging = fault{"candidate skips its syncs, then something is lost", false, relaxedThenMishap}

// drawsLag chooses one world in ten. It has dice of its own, so that those of the other worlds fall as they did.
func drawsLag(seed uint64) bool { return rand.New(rand.NewPCG(seed, 0x6c6167)).Uint64N(10) == 0 }

// mishaps are what happens to a chain whose candidate is relaxed, or has just been so.
var mishaps = []func(t *story, candidate *server){
	(*story).cutPower, (*story).cutPower,
	func(t *story, s *server) { t.cutPowerOfBoth(s, t.w.masterNow()) },
	func(t *story, s *server) { t.cutPowerOfBoth(t.w.masterNow(), s) },
	func(t *story, s *server) { t.suffer("leader crashes"); t.cutPower(s) },
	func(t *story, s *server) { t.suffer("leader stopped"); t.cutPower(s) },
	func(t *story, s *server) { t.suffer("two watchers down"); t.cutPower(s) },
	func(t *story, _ *server) { t.suffer("master killed") },
	func(t *story, _ *server) { t.suffer("switchover") },
	func(t *story, s *server) { t.breaks("the candidate is restarted", func() { s.restartUnit(true) }) },
}

func relaxedThenMishap(w *World) func() {
	candidate, _ := w.product().Chain.At(topology.Candidate)
	s := w.byName(candidate.Name)
	if s == nil {
		return nil
	}
	s.applyTakes = w.between(200*time.Millisecond, 600*time.Millisecond)
	w.story(func(t *story) {
		for until := w.now + 8*time.Second; !w.isRelaxed(s) && w.now < until; { // the journal has it just before the effect
			t.wait(20 * time.Millisecond)
		}
		if w.chance(3) { // about when it syncs again
			t.wait(w.between(0, time.Second))
			s.applyTakes = 0
			t.wait(w.between(9*time.Second, 14*time.Second))
		} else if w.chance(2) {
			t.wait(w.between(0, 3*time.Second))
		}
		mishaps[w.rng.IntN(len(mishaps))](t, s)
		s.applyTakes = 0
	})
	return nil
}

// isRelaxed says that the journal lets the server skip its syncs.
func (w *World) isRelaxed(s *server) bool {
	info, _ := w.product().Chain.Server(s.info.Name)
	return info.Relaxed != ""
}

// suffer plays a fault of the table, and mends it a little later.
func (t *story) suffer(name string) {
	var mend func()
	i := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
	t.breaks(name, func() { mend = faults[i].begin(t.w) })
	t.wait(t.w.between(0, 4*time.Second))
	if mend != nil {
		t.breaks("mended: "+name, mend)
	}
}

func (t *story) cutPower(s *server) {
	t.breaks(s.info.Name+" loses its power", func() { s.kill(true) })
	t.wait(t.w.between(0, 4*time.Second))
	t.breaks(s.info.Name+" is back", s.start)
}

// cutPowerOfBoth brings the second server back first.
func (t *story) cutPowerOfBoth(first, second *server) {
	t.breaks(first.info.Name+" loses its power", func() { first.kill(true) })
	t.wait(t.w.between(0, 300*time.Millisecond))
	t.cutPower(second)
	t.wait(t.w.between(0, 4*time.Second))
	t.breaks(first.info.Name+" is back", first.start)
}

// awaitsComparison says that failoverd compares a server by itself.
func (w *World) awaitsComparison() bool {
	for _, s := range w.product().Chain.Servers {
		if s.AwaitsComparison() {
			return true
		}
	}
	return false
}

// lagAtWriter is the same for two sites. The standby reads and clones from that candidate, which must therefore go on syncing. Half of the
// time a switch is asked for.
var lagAtWriter = act{"the writer's candidate lags, then something is lost", func(p *pair) {
	w := p.standby().far
	p.faults += 2
	relaxedThenMishap(w)
	if w.chance(2) {
		p.wait(2*time.Second, 8*time.Second)
		p.switchSites()
	}
	for w.untold > 0 && w.failure == "" {
		p.wait(probeEvery, probeEvery)
	}
}}
