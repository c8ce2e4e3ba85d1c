package sim

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// hoursApart is two to five failures, far apart, with repairs between. What is not
// repaired stays broken until later.
func hoursApart(w *World) func() {
	w.story(func(t *story) {
		for range 2 + w.rng.IntN(4) {
			s := w.servers[w.rng.IntN(len(w.servers))]
			if w.chance(2) {
				s = w.masterNow()
			}
			if !s.up() {
				t.repair()
				continue
			}
			owed := w.survives(s)
			switch w.rng.IntN(4) {
			case 0:
				t.breaks(s.info.Name+" is killed", func() { s.kill(false) })
			case 1, 2:
				t.breaks("the host of "+s.info.Name+" is lost", func() { s.kill(true) })
			case 3:
				t.breaks(s.info.Name+" freezes", s.freeze)
			}
			if !owed {
				t.wait(w.between(time.Second, soon))
				t.repair()
			}
			t.served(soon, s.info.Name+" was lost")
			if w.chance(2) {
				t.repair()
			}
			t.adapt()
			t.leap(w.between(10*time.Minute, 3*time.Hour))
			t.quietly(3 * time.Second)
		}
	})
	return nil
}

// repair is people mending all that is broken.
func (t *story) repair() {
	for _, s := range t.w.servers {
		if !s.up() {
			t.breaks(s.info.Name+" is repaired", func() { s.thaw(); s.start() })
		}
	}
}

// survives says that the chain could lose one more server: there is a server to promote, and another to acknowledge.
func (w *World) survives(without *server) bool {
	left, heirs := 0, 0
	for _, info := range w.product().Chain.Servers {
		s := w.byName(info.Name)
		if s == without || !s.up() || info.Standing != topology.In || info.Delay > 0 {
			continue
		}
		left++
		heirs += b2i(info.Seat != topology.Dump)
	}
	return left >= 2 && heirs > 0
}
