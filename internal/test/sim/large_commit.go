package sim

import "time"

// flushRate is the bytes per second at which a large transaction is written to the binary log.
const flushRate = 2e6

// slowness are the faults in which nothing is broken. They are played by name.
var slowness = []fault{{"large commit", true, largeCommit}}

// largeCommit has the master write one transaction to its binary log for longer than its write probes may hang. All commits wait.
func largeCommit(w *World) func() {
	s := w.masterNow()
	if s.disk.stuck {
		return nil
	}
	s.stickDisk()
	s.disk.flushes = true
	takes := w.between(4*time.Second, 20*time.Second)
	w.lasting = max(w.lasting, w.now+takes)
	w.after(takes, func() {
		if s.disk.flushes {
			s.freeDisk()
		}
	})
	return nil
}

// logWritten counts only the bytes of a large transaction.
func (s *server) logWritten() int64 {
	if !s.disk.flushes {
		return 1
	}
	return 1 + int64((s.w.now-s.disk.since).Seconds()*flushRate)
}
