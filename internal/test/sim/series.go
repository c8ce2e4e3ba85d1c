package sim

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// upgradeChore names the fault whose worlds begin on the older series.
const upgradeChore = "major upgrade"

// wayBackChore names the fault whose worlds begin with the last server on the older series.
const wayBackChore = "the way back ends"

func (s *server) version() string {
	if s.older {
		return "8.4.6"
	}
	return "9.7.4"
}

// majorUpgrade is an operator who upgrades the servers, with switchovers forth and back, statements that the older series does not
// know, and deaths of the master between them. In the end every server is upgraded.
func majorUpgrade(w *World) func() {
	w.story(func(t *story) {
		replicas := slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s == w.masterNow() })
		w.rng.Shuffle(len(replicas), func(i, j int) { replicas[i], replicas[j] = replicas[j], replicas[i] })
		for _, s := range replicas[:max(1, len(replicas)-w.rng.IntN(2))] {
			t.upgrade(s)
			if w.chance(6) {
				t.killMasterOfMixedChain()
			}
		}
		for range 5 {
			[]func(){w.switchover, w.switchover, w.goBack, w.writeNewSyntax, t.killMasterOfMixedChain}[w.rng.IntN(5)]()
			t.quietly(w.between(time.Second, 8*time.Second))
		}
		for _, s := range append(replicas, w.servers...) {
			t.upgrade(s)
		}
	})
	return nil
}

// upgrade restarts the server with the newer series.
func (t *story) upgrade(s *server) {
	if !s.older || s.upgraded {
		return
	}
	s.upgraded = true
	t.breaks(s.info.Name+" is upgraded", func() { s.restartUnit(false) })
	t.quietly(10 * time.Second)
}

// goBack asks for a switchover to a fallback.
func (w *World) goBack() {
	for _, s := range w.servers {
		if s.older && !w.masterNow().older {
			w.operate("way back", func(c topology.Case) (*promote.Plan, error) {
				return promote.ForSwitchover(c, s.info.Name, "operator", "test")
			})
			return
		}
	}
}

// writeNewSyntax sends the master a statement of the newer series.
func (w *World) writeNewSyntax() {
	if m := w.masterNow(); !m.older && m.up() {
		w.say("story: a statement that the older series does not know")
		w.newSyntax[w.begin(webNode, m, time.Second, nil).id] = true
	}
}

// killMasterOfMixedChain holds the promise of an upgrade: while an heir of the master's series is in rotation, a failover finishes, and
// promotes no fallback.
func (t *story) killMasterOfMixedChain() {
	w := t.w
	t.quietly(10 * time.Second)
	t.leap(10 * time.Minute) // the hold-down
	t.quietly(2 * time.Second)
	chain, m := w.product().Chain, w.masterNow()
	promised := w.alone && slices.ContainsFunc(chain.Servers, func(info topology.Server) bool {
		s := w.byName(info.Name)
		return s != m && info.Seat != topology.Dump && inRotation(info) && s.up() && s.older == m.older
	})
	t.breaks("the master is killed", func() { m.kill(false) })
	t.wait(8 * time.Second)
	if now := w.masterNow(); promised && (now == m || now.closed || now.older && !m.older) {
		w.fail("a server of the series of %s was in rotation, and no failover to that series has finished: %s", m.info.Name, w.state())
	}
	t.breaks("the old master is started", m.start)
}

// wayBackEnds stops the fallback's applier, and then loses master or candidate, again and again. Status says beforehand that writes would
// return, and they do. Only a master that is lost before the fallback could be moved may have to be started, and status then says so.
func wayBackEnds(w *World) func() {
	fallback := w.servers[len(w.servers)-1]
	w.story(func(t *story) {
		t.quietly(factsAge)
		w.writeNewSyntax()
		if w.chance(3) {
			t.loseMasterAtOnce()
		}
		for range 3 {
			t.adapt()
			t.leap(10 * time.Minute) // the hold-down
			t.wait(w.between(factsAge, 2*factsAge))
			lost := w.masterNow()
			if w.chance(3) {
				lost = w.ackerNow()
			}
			if p, ok := w.status(); w.alone && ok && p.Readiness.Worst().Answer == topology.No {
				w.fail("status says that writes would not return: %+v: %s", p.Readiness.Worst(), w.state())
			}
			t.breaks(lost.info.Name+" is lost", func() { lost.kill(w.chance(2)) })
			t.served(soon, lost.info.Name+" was lost")
			t.repair()
		}
		t.adapt()
		t.upgrade(fallback)
	})
	return nil
}

// loseMasterAtOnce loses the master while the fallback may have received more than the candidate.
func (t *story) loseMasterAtOnce() {
	w, m := t.w, t.w.masterNow()
	t.wait(w.between(0, time.Second))
	w.servers[1].freeze()
	t.wait(w.between(0, 500*time.Millisecond))
	t.breaks("the master is lost", func() { m.kill(w.chance(2)); w.servers[1].thaw() })
	t.wait(soon)
	if p, ok := w.status(); w.alone && ok && p.Summary.Do.Command == "systemctl start mysql" && p.Summary.Writes.Answer == topology.No {
		t.repair()
		t.served(patchy, "the old master was started, as status advised")
		return
	}
	t.served(time.Second, "the master was lost, and status does not ask to start it")
	t.repair()
}
