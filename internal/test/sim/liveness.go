package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Mode is what a run is about.
type Mode string

const (
	// Safety: whatever fails, no promise is broken, and the chain is healthy once everything is repaired.
	Safety Mode = "safety"
	// Liveness: a part stays broken, and the rest continues or names the server that it waits for.
	Liveness Mode = "liveness"
)

// progressWithin is how long the rest may take. A candidate is missed for a
// minute before a slave takes its seat.
const progressWithin = 150 * time.Second

// stillFor is how long nothing must happen before that counts as the end.
const stillFor = 10 * time.Second

// dooms are the ways in which a server is broken permanently.
var dooms = []struct {
	name string
	// certain dooms show at once that the server is dead.
	certain bool
	fall    func(w *World, s *server)
}{
	{"killed", true, func(_ *World, s *server) { s.kill(false) }},
	{"host lost", false, func(_ *World, s *server) { s.kill(true) }},
	{"frozen", false, func(_ *World, s *server) { s.freeze() }},
	{"cut off with old clients", false, func(w *World, s *server) { w.isolate(s.node(), oldNode) }},
	{"disk stuck", false, func(_ *World, s *server) { s.stickDisk() }},
}

// breakForEver chooses what stays broken and repairs the rest. A majority of the watchers works.
func (w *World) breakForEver(sc *scenario) {
	n := []int{0, 1, 1, 1, 1, 2, 2, 2, 3}[w.rng.IntN(9)]
	doomed := map[*server]int{}
	var names []string
	for len(doomed) < n {
		s, how := w.servers[w.rng.IntN(len(w.servers))], w.rng.IntN(len(dooms))
		if _, twice := doomed[s]; twice {
			continue
		}
		if dooms[how].name == "disk stuck" && (s == w.masterNow() || w.chance(2)) {
			how = 0 // without write probes it would not be noticed
		}
		doomed[s] = how
	}
	w.mended, w.oracle.harmless = true, w.oracle.harmless && len(doomed) == 0
	w.oracle.handsOver = w.oracle.handsOver && len(doomed) == 0
	w.cut, w.ambushes, w.kept = [nodes]uint32{}, nil, nil
	for _, s := range w.servers {
		how, is := doomed[s]
		if !is {
			continue
		}
		s.boots()
		s.thaw()
		s.freeDisk()
		dooms[how].fall(w, s)
		s.doomed, s.certain = true, dooms[how].certain
		w.doomed |= 1 << s.node()
		names = append(names, s.info.Name+" "+dooms[how].name)
	}
	if w.chance(3) {
		x := w.watchers[w.rng.IntN(3)]
		switch w.rng.IntN(3) {
		case 0:
			x.crash()
		case 1:
			x.pause()
		case 2:
			w.isolate(x.node())
		}
		x.doomed = true
		w.doomed |= 1 << x.node()
		names = append(names, x.name)
	}
	storeAway := w.chance(4)
	if storeAway {
		names = append(names, "the store")
	}
	sc.heal(w)
	w.store.away = storeAway
	w.linksChanged()
	w.say("broken for ever: %s", strings.Join(names, ", "))
	sc.name += " / for ever: " + strings.Join(names, ", ")
}

// requireProgress waits until the rest continues, or waits for a server that it has to wait for.
func (w *World) requireProgress() {
	began, still, changes := w.now, w.now, w.oracle.changes
	bound := progressWithin
	for w.failure == "" {
		w.run(w.now + 500*time.Millisecond)
		w.tidyUp()
		if w.oracle.changes != changes {
			still, changes = w.now, w.oracle.changes
		}
		if w.oracle.quarantines {
			bound = progressWithin + rebuildWithin
		}
		if w.now-still < stillFor {
			if w.now-began > bound+time.Minute {
				if w.mustWait() != "" && w.namesTheDoomed() { // and tries what cannot succeed
					w.stats.Waits++
					return
				}
				w.fail("still busy after %s: %s", w.now-began, w.state())
			}
			continue
		}
		if on, _ := w.getsOn(); on && w.followed() && w.probeWrite() {
			if w.now-began <= bound && !(w.followed() && w.doc(w.raft.state.Head).shows(w.product().Chain)) {
				continue // a repair came to its end during the write
			}
			w.checkOn()
			return
		}
		if why := w.mustWait(); why != "" && w.namesTheDoomed() {
			w.say("it waits: %s (%s)", w.state(), why)
			w.stats.Waits++
			return
		}
		if w.now-began > bound {
			if w.mustWait() != "" && w.namesTheDoomed() {
				w.stats.Waits++
				return
			}
			_, why := w.getsOn()
			if must := w.mustWait(); must != "" {
				why = fmt.Sprintf("it has to wait (%s) and does not say for whom", must)
			}
			w.fail("no progress in %s: %s; %s", bound, why, w.state())
		}
	}
}

// followed says that the web servers have the newest document.
func (w *World) followed() bool {
	d := w.doc(w.raft.state.Head)
	return !slices.ContainsFunc(w.followers, func(f *follower) bool { return !f.zombie && f.doc != d })
}

// state is what the leader says.
func (w *World) state() string {
	x := w.raft.leader
	if x == nil || x.controller == nil {
		return "nobody leads"
	}
	status := x.controller.Status()
	out := fmt.Sprintf("verdict %s: %s (%s)", status.Verdict.Rule, status.Verdict.Why, status.Waiting)
	if open := w.product().Open; open != nil {
		out += fmt.Sprintf("; plan %d (%s) is open at step %d of %v; waiting: %s", open.Plan.ID, open.Plan.Kind, open.Next, open.Steps(),
			status.Waiting)
	}
	return out
}

// getsOn says whether the chain has a master that works, and nothing is left to do.
func (w *World) getsOn() (bool, string) {
	p := w.product()
	if p.Open != nil && !w.inVain(&p.Open.Plan) {
		return false, "a plan is open"
	}
	master := w.byName(p.Chain.Master())
	if master.doomed || !master.up() || master.closed || w.lostItsData(master) {
		return false, "the master is " + master.info.Name
	}
	if x := w.raft.leader; x == nil || x.controller == nil {
		return false, "nobody leads"
	} else if !restful(x.controller.Status()) && !w.namesTheDoomed() {
		return false, "a repair is due"
	}
	if name := w.startsLater(); name != "" {
		return false, name + " has not started yet"
	}
	for _, s := range w.servers {
		if s != master && !s.doomed && !s.closed {
			return false, s.info.Name + " is writable too"
		}
	}
	for _, s := range p.Chain.Servers {
		if s.Standing != topology.In && !w.byName(s.Name).doomed && !w.store.away && !w.copiesForEver() &&
			p.Chain.Policy.Rebuild != topology.RebuildNever {
			return false, fmt.Sprintf("%s is %s: %s", s.Name, s.Standing, s.Why)
		}
	}
	return true, "the master acknowledges nothing"
}

// copiesForEver says that a broken server hangs in its rebuild, or did not come back from
// it: they come one at a time, and a person decides to go on without it.
func (w *World) copiesForEver() bool {
	for _, info := range w.product().Chain.Servers {
		if info.Standing != topology.In && info.CloneMark != "" && w.byName(info.Name).doomed {
			return true
		}
	}
	for _, s := range w.servers {
		if s.doomed && s.clone != nil && s.clone.state == topology.CloneInProgress {
			return true
		}
	}
	return false
}

// checkOn is checkEnd for what is not broken.
func (w *World) checkOn() {
	p := w.product()
	master := w.byName(p.Chain.Master())
	if !master.executed.contains(w.oracle.acked) {
		w.fail("acknowledged writes are lost: master %s has %v of %v", master.info.Name, master.executed, w.oracle.acked)
	}
	w.checkData(master)
	w.checkRolledBack(master)
	d := w.doc(w.raft.state.Head)
	if !d.shows(p.Chain) {
		w.fail("the published document shows %v, not the chain", d)
	}
	for _, f := range w.followers {
		if !f.zombie && f.doc != d {
			w.fail("a web server still has version %d of %d", f.doc.version, d.version)
		}
	}
}

// lostItsData says that the master runs on another disk than the one that acknowledged.
func (w *World) lostItsData(master *server) bool {
	return master.blank && w.protected() && !master.executed.contains(w.oracle.acked)
}

// mustWait says why no watcher, even with full knowledge, could continue without a server that is broken permanently. It
// is empty when one could.
func (w *World) mustWait() string {
	p := w.product()
	chain := p.Chain
	if open := p.Open; open != nil && open.Plan.After != nil && open.MayHaveOpened() {
		chain = *open.Plan.After
	}
	in := func(s topology.Server) bool { return s.Standing == topology.In && !w.byName(s.Name).doomed }
	master := w.byName(chain.Master())
	emptied := w.lostItsData(master) || master.blank && master.closed // it is not opened without its data
	if !master.doomed && !emptied {
		left, stuck := 0, false
		for _, s := range chain.Servers {
			if in(s) && s.Seat != topology.Master {
				left++
			}
			stuck = stuck || (w.byName(s.Name).disk.stuck && chain.IsAcker(s.Name))
		}
		switch {
		case left == 0:
			return "no replica is left to acknowledge"
		case stuck && left < chain.AcksNeeded():
			return "an acker answers and acknowledges nothing, and cannot be told from one that is slow"
		}
		return ""
	}
	heirs, ackers, witnesses := 0, 0, 0
	stuckHeir := false
	for _, s := range chain.Servers {
		stuckHeir = stuckHeir || (s.Seat != topology.Dump && (s.Standing == topology.In || s.Standing == topology.Out) &&
			w.byName(s.Name).disk.stuck)
	}
	held := vec{}
	for _, s := range chain.Servers {
		if !in(s) {
			continue
		}
		has := w.byName(s.Name)
		if has.link != nil && has.link.source == master {
			witnesses++
		}
		held = held.union(has.executed)
		if has.link != nil {
			held = held.union(has.link.received)
		}
		if (s.Seat == topology.Candidate || s.Seat == topology.Slave) && (s.Doubt == nil || !w.unsynced) {
			heirs++
		}
		if chain.IsAcker(s.Name) && w.vouches(s) {
			ackers++
		}
	}
	switch {
	case stuckHeir:
		return "the heir answers, and its disk hangs"
	case heirs == 0:
		return "there is no server to promote"
	case witnesses == 0 && !(emptied && master.up()):
		return "no replica of the master is left to say that it is dead"
	case ackers < chain.RevokeNeeded():
		return fmt.Sprintf("%d of the ackers {%s} are left, %d are needed", ackers, strings.Join(chain.Ackers, ","), chain.RevokeNeeded())
	case w.protected() && !held.contains(vecOf(chain.HighWater)):
		return "nobody has all that was acknowledged"
	case w.protected() && !held.contains(w.oracle.acked):
		return "only the broken have all that was acknowledged"
	case w.protected() && (master.wasLastSeenUnwaited() || !held.contains(w.oracle.unwaited.common(master.logged))):
		return "the master's last commits did not wait"
	case w.protected() && !slices.ContainsFunc(chain.Servers, func(s topology.Server) bool {
		return in(s) && (s.Seat == topology.Candidate || s.Seat == topology.Slave) && w.canBeFed(w.byName(s.Name))
	}):
		return "what the heirs lack is in no binary log any more"
	case !master.certain && w.oracle.failedOver && w.now-w.oracle.promotedAt < chain.Policy.HoldDown.Std():
		return "the last failover was a moment ago"
	case w.skewed && !master.certain:
		return "by the leader's clock the last failover may have been a moment ago"
	}
	return ""
}

// canBeFed says that the logs of the others that work have what the heir lacks.
func (w *World) canBeFed(heir *server) bool {
	held := heir.executed
	if heir.link != nil {
		held = held.union(heir.link.received)
	}
	all := held
	for _, s := range w.servers {
		if !s.doomed && held.contains(s.purged) {
			all = all.union(s.logged)
		}
	}
	return all.contains(w.oracle.acked)
}

// namesTheDoomed says whether the leader's sentence names one of the broken servers.
func (w *World) namesTheDoomed() bool {
	x := w.raft.leader
	if x == nil || x.controller == nil {
		return false
	}
	status := x.controller.Status()
	if s, _ := w.product().Chain.Server(status.Verdict.Server); w.store.away && s.Standing == topology.Quarantined {
		return true // its rebuild waits for the store
	}
	for _, name := range w.product().Chain.Ackers {
		if acker, _ := w.product().Chain.Server(name); w.masterNow().blank && !w.vouches(acker) && named(status.Verdict.Why, name) {
			return true // the master's disk is gone, and so is what this acker had in memory
		}
	}
	for _, s := range w.servers {
		if name := s.info.Name; s.doomed && (status.Verdict.Server == name || named(status.Verdict.Why, name) || named(status.Waiting, name)) {
			return true
		}
	}
	return false
}

// named says whether a sentence has a server's name among its words.
func named(sentence, name string) bool {
	return slices.Contains(strings.FieldsFunc(sentence, func(r rune) bool { return strings.ContainsRune(" ,;:(){}", r) }), name)
}
