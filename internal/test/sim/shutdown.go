package sim

import "time"

// shutdown is a stop through the drop-in in one moment: the clients are disconnected before SIGTERM. stopUnit has its steps.
func (s *server) shutdown() {
	if s.up() && s.w.opts.Break != BreakShutdown {
		s.setOffline(true)
	}
	s.terminate()
}

// terminate is SIGTERM. MySQL ends the replicas' connections, and switches semi-sync off when too few ackers are left:
// the waiting commits are released, and clients that are still connected get OK.
func (s *server) terminate() {
	if !s.up() {
		return
	}
	s.w.note("shutdown", s.id, 0, 0)
	if s.sourceSync {
		s.setSourceSync(0)
	}
	s.kill(false)
}

// cleanShutdown is an operator's restart of a master that seems to hang.
func cleanShutdown(w *World) func() {
	s := w.masterNow()
	mend := w.cutPairs(s.node(), w.otherServers(s), 0)
	stop := s.shutdown
	if w.announces {
		stop = func() { s.restartUnit(false) }
	}
	w.breakAfter(w.between(500*time.Millisecond, 5*time.Second), stop)
	return func() { mend(); w.after(w.between(0, 3*time.Second), s.start) }
}
