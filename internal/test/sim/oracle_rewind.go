package sim

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// checkRewind is called when a server cuts the end of its binary log off. logged is what the log still has, left what
// the server has once it recovered.
func (w *World) checkRewind(s *server, end []txn, cut gtidset.Set, logged, left vec) {
	name, master := s.info.Name, w.masterNow()
	// A person may have made another the master, and one that booted open is promoted without being opened.
	if master == s || w.oracle.master == s && !w.oracle.hands && !(master.up() && !master.closed) {
		w.fail("%s was rewound, and it is the master", name)
		return
	}
	noted := w.product().Chain
	if !noted.Retired.Union(noted.Burning).Union(noted.Burned).Contains(cut) {
		w.fail("%s cut off %s, which the journal does not keep from being given again", name, cut)
	}
	if !w.saved[s.id].Union(s.kept).Contains(cut) {
		w.fail("%s cut off %s, which is saved nowhere", name, cut)
	}
	for _, t := range end {
		if !cut.Contains(gtidOf(t)) {
			w.fail("%s cut off %s, which its chain has", name, gtidOf(t))
		}
		if w.protected() && !s.byHand && w.oracle.acked.has(t) && !left.has(t) && !master.data.has(t) {
			w.fail("%s took %s back, which was acknowledged", name, gtidOf(t))
		}
	}
	if beyond := logged.gtids(s.engine.union(master.logged)).OfServer(uuids[s.origin]); !beyond.Empty() && !w.oracle.hands &&
		!master.blank && master.up() && !master.closed {
		w.fail("%s was rewound, and goes on to have %s, which nobody acknowledged", name, beyond)
	}
	if slices.ContainsFunc(w.servers, func(o *server) bool { return o != s && !o.surelyLacks(end[0], s) }) {
		return // another may bring it back, as its client was told that this is open
	}
	for _, t := range end {
		if t.write != noContent && !left.has(t) {
			w.oracle.rolledBack = append(w.oracle.rolledBack, t)
		}
	}
}

// surelyLacks says that the server does not have what another committed, nor will get it from anything under way.
func (s *server) surelyLacks(t txn, from *server) bool {
	return s.up() && !s.disk.stuck && s.slowWire == 0 && !s.holds(t) && (s.link == nil || s.link.conn == nil || s.link.source != from)
}

// checkRolledBack: what was rolled back does not come to life again.
func (w *World) checkRolledBack(master *server) {
	for _, t := range w.oracle.rolledBack {
		if master.data.has(t) {
			w.fail("write %d was rolled back as %s:%d and is at master %s", t.write, uuids[t.origin][:2], t.n, master.info.Name)
		}
	}
}
