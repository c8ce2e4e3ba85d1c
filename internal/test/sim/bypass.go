package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// ackWaits is what a source knows of its acknowledgements, until it restarts.
type ackWaits struct {
	ackCounts topology.AckCounts
	// bypassed says that the log's number went back, so that each commit counts as acknowledged. Switching semi-sync off ends that.
	bypassed bool
	// unwaited holds from then until semi-sync is switched on again.
	unwaited bool
}

// countCommit is called when a commit ends.
func (s *server) countCommit() {
	if !s.sourceSync {
		return
	}
	s.ackCounts.Passed++
	if !s.bypassed {
		s.ackCounts.Requests++
		s.ackCounts.Waited++
	}
}

// lastProbes is when a server last answered a status probe, and when it last did so while its commits did not wait. It outlasts a restart.
type lastProbes struct{ probedAt, unwaitedAt time.Duration }

// noteProbe is called when a server answers a status probe.
func (s *server) noteProbe() {
	stillClosed := s.wasLastSeenUnwaited() && s.closed && !s.sourceSync && s.link == nil
	s.probedAt = s.w.now
	if s.unwaited || stillClosed {
		s.unwaitedAt = s.w.now
	}
}

// wasLastSeenUnwaited reports whether the last that some watcher saw of the server may be commits that did not wait.
func (p lastProbes) wasLastSeenUnwaited() bool {
	return p.unwaitedAt > 0 && p.probedAt-p.unwaitedAt <= bypassWindow
}

// bypassWindow is how long commits may be acknowledged without waiting, if nothing else is wrong.
const bypassWindow = 2 * time.Second

// checkUnwaited is called when a server is opened. Commits that the watchers knew not to wait are dropped only on a person's word.
func (w *World) checkUnwaited(s *server) {
	if o := &w.oracle; o.knowsBypass && !w.agreed() && !s.executed.contains(o.unwaited) {
		w.fail("%s was opened without commits that were known not to wait: it has %v of %v", s.info.Name, s.executed, o.unwaited)
	}
}

// bypasses are the stories of a master whose commits stop waiting.
var bypasses = []fault{
	{"commits stop waiting", true, bypassed(func(*story, *server) {})},
	{"commits stop waiting, and the replicas freeze", true, bypassed(freezeReplicas)},
	{"commits stop waiting, and the master dies", false, bypassed(cutAndKill)},
	{"commits stop waiting while observed, and the master dies", false, bypassedWhileObserved},
}

// bypassAtWriter is the first of them for two sites. Half of the time a switch is asked for meanwhile.
var bypassAtWriter = act{"commits stop waiting at the writing site", func(p *pair) {
	w := p.standby().far
	p.faults++
	bypasses[0].begin(w)
	if w.chance(2) {
		p.wait(time.Second, 4*time.Second)
		p.switchSites()
	}
	for w.untold > 0 && w.failure == "" {
		p.wait(probeEvery, probeEvery)
	}
}}

// drawsBypass chooses one world in twelve, and its story. It has dice of its own, so that those of the other worlds fall as they did.
func drawsBypass(seed uint64) (fault, bool) {
	dice := rand.New(rand.NewPCG(seed, 0x77616974))
	return bypasses[dice.IntN(len(bypasses))], dice.IntN(12) == 0
}

// stopWaiting is the rotation after "rm binlog.0*" at the master, which waits for the commits before it. It returns nil if none comes.
func (t *story) stopWaiting() *server {
	for range 50 {
		m := t.w.masterNow()
		if m.up() && m.sourceSync && !m.closed && len(m.waiting) == 0 {
			t.w.say("story: the binary log of %s begins at 1 again", m.info.Name)
			m.bypassed = true
			m.unwaited = true
			t.w.disturb() // a real leader never dozes: the probe that finds this wakes it
			return m
		}
		t.wait(20 * time.Millisecond)
	}
	return nil
}

// writeAt lets a client write to the server twenty times a second.
func (t *story) writeAt(s *server, d time.Duration) {
	for until := t.w.now + d; t.w.now < until; t.wait(50 * time.Millisecond) {
		t.w.begin(webNode, s, time.Second, nil)
	}
}

// bypassed returns the fault in which commits stop waiting, and then this happens.
func bypassed(then func(t *story, master *server)) func(*World) func() {
	return func(w *World) func() {
		w.story(func(t *story) {
			t.wait(2 * time.Second) // each watcher has counts to compare
			m := t.stopWaiting()
			if m == nil {
				return
			}
			boot := m.boot
			then(t, m)
			t.writeAt(m, bypassWindow)
			if !w.alone || m.boot != boot {
				return
			}
			if m.unwaited && !m.closed {
				w.fail("commits at %s still do not wait after %s: %s", m.info.Name, bypassWindow, w.state())
			}
			w.oracle.knowsBypass = true
			t.requireUnprotectedWhileAlone(m)
		})
		return nil
	}
}

// requireUnprotectedWhileAlone watches the leader for some seconds: it must not say "protected" while only the master has a commit.
func (t *story) requireUnprotectedWhileAlone(m *server) {
	w := t.w
	committed := m.executed
	for range 30 {
		held := slices.ContainsFunc(w.servers, func(s *server) bool {
			return s != m && s.link != nil && s.executed.union(s.link.received).contains(committed)
		})
		if p := w.seenByLeader(); p != nil && !held {
			if protected, _ := p.Protection(); protected {
				w.fail("the product is called protected, and only %s has its last commits", m.info.Name)
			}
		}
		t.wait(100 * time.Millisecond)
	}
}

func freezeReplicas(t *story, m *server) {
	for _, s := range t.w.servers {
		if s != m {
			s.freeze()
			t.w.after(t.w.between(3*time.Second, 6*time.Second), s.thaw)
		}
	}
}

// cutAndKill lets the master's last commits reach no replica. It comes back some seconds after its death.
func cutAndKill(t *story, m *server) {
	w := t.w
	mend := w.cutPairs(m.node(), w.otherServers(m), 0)
	w.linksChanged()
	w.breakAfter(w.between(100*time.Millisecond, 4*time.Second), func() { m.kill(w.chance(2)) })
	w.after(w.between(6*time.Second, 12*time.Second), func() {
		mend()
		m.start()
		w.linksChanged()
	})
	w.lasting = w.now + 12*time.Second
}

// bypassedWhileObserved: the watchers know that commits do not wait, and may not act. No failover may drop those commits afterwards.
func bypassedWhileObserved(w *World) func() {
	w.story(func(t *story) {
		t.wait(2 * time.Second)
		t.mode(topology.Observe)
		m := t.stopWaiting()
		if m != nil {
			t.writeAt(m, bypassWindow)
			w.oracle.knowsBypass = w.alone
			mend := w.cutPairs(m.node(), w.otherServers(m), 0)
			w.linksChanged()
			t.writeAt(m, 200*time.Millisecond)
			t.breaks("the master dies", func() { m.kill(w.chance(2)); mend() })
		}
		t.mode(topology.Auto)
		t.wait(6 * time.Second)
		if m != nil {
			t.breaks("the master is back", m.start)
		}
	})
	return nil
}
