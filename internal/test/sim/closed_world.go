package sim

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// replicas are the dump threads as a look shows them.
func (s *server) replicas() []topology.Replica {
	var out []topology.Replica
	for _, c := range s.conns {
		out = append(out, topology.Replica{UUID: uuids[c.replica.origin], Host: c.replica.info.Host, SemiSync: c.armed})
	}
	if s.stranger {
		out = append(out, topology.Replica{UUID: "stranger", Host: "192.0.2.9", SemiSync: true})
	}
	return out
}

// full says that waiting commits use up max_connections: no replica can log in.
func (s *server) full() bool { return s.maxWaiting > 0 && len(s.waiting) >= s.maxWaiting }

// filterAtRunTime: any replica gets a filter, perhaps only for some seconds. Then the master moves or dies.
func filterAtRunTime(w *World) func() {
	if w.now < time.Second { // the first plan may move a replica away before any status probe has shown the filter
		w.after(time.Second, func() { filterAtRunTime(w) })
		return nil
	}
	s := w.servers[1+w.rng.IntN(3)]
	s.partial = []string{"replicate_ignore_table=shop.basket"}
	w.story(func(t *story) {
		t.wait(w.between(0, 6*time.Second))
		if info, _ := w.product().Chain.Server(s.info.Name); info.Doubt != nil && w.chance(2) {
			t.breaks("the filter is removed", func() { s.partial = nil })
			t.wait(w.between(0, 6*time.Second))
		}
		for range 2 {
			m := w.masterNow()
			if w.chance(2) {
				w.switchover()
			} else {
				t.breaks("the master dies", func() { m.kill(false) })
			}
			t.wait(w.between(2*time.Second, 10*time.Second))
			t.breaks("all servers run", m.start)
			t.served(soon, "a replica had a filter")
		}
	})
	return nil
}

// strangerAcknowledges: the master is cut off together with a replica that failoverd does not know.
func strangerAcknowledges(w *World) func() {
	m := w.masterNow()
	m.stranger = true
	w.story(func(t *story) {
		t.wait(3 * time.Second)
		t.breaks("the master and the stranger are cut off", func() { w.cutOff(m, w.servers) })
		t.wait(10 * time.Second)
		t.breaks("the network is back", func() { w.cut = [nodes]uint32{} })
		t.wait(10 * time.Second)
		m.stranger = false
	})
	return nil
}

// cutOff parts a server from all watchers and from these servers.
func (w *World) cutOff(s *server, from []*server) {
	part := func(node int) { w.cut[node], w.cut[s.node()] = w.cut[node]|1<<s.node(), w.cut[s.node()]|1<<node }
	for _, x := range w.watchers {
		part(x.node())
	}
	for _, other := range from {
		if other != s {
			part(other.node())
		}
	}
}

// heardByDumpAlone: the master can commit nothing, and a replica still hears it.
func heardByDumpAlone(w *World) func() {
	w.cutOff(w.masterNow(), w.servers[:3])
	w.story(func(t *story) {
		if w.protected() && !w.product().Chain.Policy.WantsAcker(topology.Dump) {
			t.served(soon, "only the dump slave heard the master")
		}
	})
	return nil
}

// connectionsUsedUp: the commits that wait for the lost candidate keep the next acker from logging in.
func connectionsUsedUp(w *World) func() {
	m := w.masterNow()
	m.maxWaiting = 2
	w.servers[1].kill(true)
	w.story(func(t *story) {
		t.served(soon, "waiting commits used up max_connections")
		m.maxWaiting = 0
	})
	return nil
}

// replicaEmptied: the candidate returns with a new data directory, and must not come back by replication.
func replicaEmptied(w *World) func() {
	s := w.servers[1]
	s.loseDisk(false)
	w.oracle.destroyed = s
	w.story(func(t *story) {
		t.wait(w.between(0, 5*time.Second))
		t.breaks("the candidate boots with an empty disk", s.start)
		t.wait(5 * time.Second)
		t.served(soon, "the candidate's disk was lost")
		if info, _ := w.product().Chain.Server(s.info.Name); w.alone && inRotation(info) && s.blank {
			w.fail("%s is in rotation with a new data directory", info.Name)
		}
	})
	return nil
}
