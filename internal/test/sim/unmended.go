package sim

import "time"

// unmended are faults that failoverd does not handle yet. No seed draws them: they are played by name, and move to the
// others once they are handled.
var unmended = []fault{
	// Alone, these two are handled.
	{"replicas receive nothing, then the master dies", false, nothingReceived}, // needs an asynchronous policy
	{"one of two is gone, then the other", false, oneOfTwo},                    // needs a chain of two
	{"half an event in a relay log", false, tornRelayLog},
	{"a filtered server, then another needs a copy", true, filteredDonor},
	{"a filtered server, then two hosts lost", false, filteredHeir},
	{"a filter set at run time", false, filterAtRunTime}, // with a lost disk besides, the rows are nowhere
	{"an unknown acker", false, strangerAcknowledges},
	{"candidate's disk lost", true, replicaEmptied},
	{"an empty disk, and no donor", false, noDonor},
	{"the only acker is far behind, then the master dies", false, ackerBehindThenDead},
	{"revoked ackers are started by hand", false, revokedThenStarted},
}

// chores are long work of operators. They are played by name, together with a fault.
var chores = []fault{{"rolling restart", false, rollingRestart}, {upgradeChore, false, majorUpgrade}, {wayBackChore, false, wayBackEnds}}

// served within these, a chain's writes were away for no longer than they must.
const (
	soon   = 20 * time.Second
	patchy = 100 * time.Second // a minute until a server counts as lost, and its rebuild or replacement
)

func diskLost(w *World, open bool) func() {
	if w.protected() && w.now < 2*time.Second && w.product().Chain.HighWater.Empty() {
		w.after(time.Second, func() { diskLost(w, open) }) // the chain is new, and no watcher has seen any of its transactions yet
		return nil
	}
	m := w.masterNow()
	m.loseDisk(open)
	if !w.chance(3) { // the power of all went
		for _, s := range w.servers {
			s.kill(true)
			w.after(w.between(5*time.Second, 15*time.Second), func() { s.start(); w.linksChanged() })
		}
		for _, x := range w.watchers {
			x.crash()
			w.after(w.between(5*time.Second, 15*time.Second), x.start)
		}
	}
	w.story(func(t *story) {
		t.wait(w.between(time.Second, 15*time.Second))
		t.breaks("the master boots with an empty disk", m.start)
		t.wait(w.between(10*time.Second, 15*time.Second))
		t.served(soon, "the master's disk was lost")
	})
	return nil
}

// flushedEverywhere is what logrotate does on a whole fleet.
func flushedEverywhere(w *World) func() {
	w.story(func(t *story) {
		for range 1 + w.rng.IntN(3) {
			for _, s := range w.servers {
				if s != w.masterNow() || w.chance(2) {
					w.after(w.between(0, time.Second), s.flush)
				}
			}
			t.wait(w.between(time.Second, 5*time.Second))
			t.served(soon, "privileges were flushed on the replicas")
		}
	})
	return nil
}

// memoryTable: the first read of a MEMORY table after a start empties it, with a GTID of the server's own.
func memoryTable(w *World) func() {
	s := w.servers[1+w.rng.IntN(3)]
	s.kill(w.chance(2))
	w.story(func(t *story) {
		t.wait(w.between(500*time.Millisecond, 8*time.Second))
		t.breaks("the replica is back", s.start)
		t.wait(w.between(100*time.Millisecond, 5*time.Second))
		s.flush()
	})
	return nil
}

func strayAtCandidate(w *World) func() {
	w.servers[1].stray()
	return nil
}

// strayEverywhere leaves only the master in rotation: all others are rebuilt, and writes continue.
func strayEverywhere(w *World) func() {
	for _, s := range w.servers {
		if s != w.masterNow() && (s == w.servers[1] || w.product().Chain.AcksNeeded() > 0) { // else a person is asked
			w.after(w.between(0, 2*time.Second), s.stray)
		}
	}
	w.story(func(t *story) {
		t.wait(w.between(time.Second, 5*time.Second))
		t.served(soon, "somebody wrote to all replicas")
	})
	return nil
}

// strayThenDead: the slave has copied the stray write by then.
func strayThenDead(w *World) func() {
	w.servers[1].stray()
	w.story(func(t *story) {
		t.wait(w.between(100*time.Millisecond, 10*time.Second))
		m := w.masterNow()
		t.breaks("the master dies", func() { m.kill(w.chance(2)) })
		t.served(patchy, "the master died after a stray write at the candidate")
	})
	return nil
}

func applierThenDead(w *World, forGood bool) func() {
	s := w.servers[1]
	if l := s.link; l == nil || !s.up() {
		return nil
	} else if forGood {
		s.badRow = "error 1062: duplicate entry"
	} else {
		l.sqlErr, l.sqlOn = "error 1205: lock wait timeout exceeded", false
	}
	w.story(func(t *story) {
		t.quietly(w.between(0, 8*time.Second))
		if w.chance(2) {
			t.adapt()
		}
		m := w.masterNow()
		t.breaks("the master dies", func() { m.kill(w.chance(2)) })
		t.served(patchy, "the master died after the candidate's applier had stopped")
	})
	return nil
}

// hourApart is the second failure, after the chain had time to adapt to the first.
func hourApart(w *World) func() {
	w.story(func(t *story) {
		t.breaks("the candidate's host is lost", func() { w.servers[1].kill(true) })
		t.served(soon, "the candidate's host was lost")
		t.adapt()
		t.leap(w.between(10*time.Minute, 3*time.Hour))
		t.quietly(3 * time.Second)
		m := w.masterNow()
		t.breaks("the master's host is lost", func() { m.kill(true) })
		t.repairIfOnlyDelayedIsLeft()
		t.served(soon, "the second host was lost")
	})
	return nil
}
