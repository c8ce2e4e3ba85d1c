package sim

import "time"

// delayedDump names the policy of a world whose inventory gives the dump slave a delay. The server begins without one.
const delayedDump = "delayed dump slave"

// checkDelays: a server in rotation has the delay of the inventory, and no duty.
func (w *World) checkDelays() {
	chain := w.product().Chain
	for _, s := range w.servers {
		now, _ := chain.Server(s.info.Name)
		if want := s.info.Delay.Std(); want > 0 && inRotation(now) && (s.delay != want || chain.IsAcker(now.Name)) {
			w.fail("%s has a delay of %s, the inventory says %s, and the ackers are %v", now.Name, s.delay, want, chain.Ackers)
		}
	}
}

// undelayed counts the servers that the inventory lets be master or acker.
func (w *World) undelayed() (n int) {
	for _, s := range w.servers {
		n += b2i(s.info.Delay == 0)
	}
	return n
}

// repairIfOnlyDelayedIsLeft starts the lost servers if the only replica that is left is a delayed one: it never acknowledges.
func (t *story) repairIfOnlyDelayedIsLeft() {
	w, up := t.w, 0
	for _, s := range w.servers {
		up += b2i(s.up() && s.info.Delay == 0)
	}
	if up < 2 && w.undelayed() < len(w.servers) {
		t.wait(soon)
		t.repair()
	}
}

// heldBack says that the applier has to wait for SOURCE_DELAY to pass.
func (s *server) heldBack() bool {
	l := s.link
	if s.delay == 0 || !l.undrained() {
		return false
	}
	l.dated()
	return l.arrivals[l.applied]+s.delay > s.w.wall()
}

// dated notes when the latest transactions came.
func (l *link) dated() {
	for len(l.arrivals) < len(l.relay) {
		l.arrivals = append(l.arrivals, l.replica.w.wall())
	}
}

// setDelay holds back what the applier has not executed.
func (s *server) setDelay(delay time.Duration) {
	s.liftDelay()
	s.delay = delay
}

// liftDelay lets the applier execute what it has held back.
func (s *server) liftDelay() {
	if s.delay == 0 {
		return
	}
	s.w.note("delay lifted", s.id, 0, 0)
	s.delay = 0
	if l := s.link; l != nil && !l.awaits {
		l.applying = false // it slept until the next was due
		l.kick()
	}
}
