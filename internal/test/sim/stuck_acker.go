package sim

import "time"

// stuckThenDead: the candidate's receiver hangs in a write, and the master dies or is cut off. Once other ackers have made up for the
// candidate, that is survived while it is still stuck. Before, no failover begins. In the end its receiver goes on, and acknowledges.
func stuckThenDead(w *World) func() {
	m, s := w.masterNow(), w.servers[1]
	w.story(func(t *story) {
		t.breaks("the candidate's disk is full", []func(){s.stickDisk, s.fillDisk}[w.rng.IntN(2)])
		adapted := w.chance(2)
		if adapted {
			t.wait(25 * time.Second)
		} else {
			t.wait(w.between(0, 8*time.Second))
		}
		var mend func()
		t.breaks("the master is lost", func() {
			if w.chance(2) {
				mend = killed(w, m, w.chance(2))
			} else {
				mend = w.isolate(m.node(), webNode)
			}
		})
		if adapted && w.protected() && w.undelayed() > 3 {
			t.wait(15 * time.Second)
			if w.alone && w.masterNow() == m {
				w.fail("%s is not replaced while %s is stuck: %s", m.info.Name, s.info.Name, w.state())
			}
		} else {
			t.wait(w.between(0, 20*time.Second))
		}
		t.breaks("the candidate has room again", s.freeDisk)
		t.wait(w.between(0, 5*time.Second))
		t.breaks("the master is back", mend)
	})
	return nil
}
