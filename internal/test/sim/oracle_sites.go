package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// pairOracle watches the promises between two sites. Each site's own oracle goes on watching its chain.
type pairOracle struct {
	opened *World // the site at which a master was opened last
	acked  vec    // by either site, and not given up by a person
	// split is true from a forced failover until one site is fenced. The first atRisk writes may be lost to one, but must be saved.
	split  bool
	atRisk int
	saved  map[int32]bool // by the ID of the write
	strays bool           // somebody wrote at a replica, which may feed the standby
	tested []int32        // the writes of exercises
	counts SiteCounts
}

// SiteCounts counts what happened between two sites. Stranded is how often a person had to end a switch by force.
type SiteCounts struct {
	Switches, Forced, Fenced, Clones, Stranded, Exercises                      int
	Migrations, Seeded, Recovered, Purged, Pauses, Rebuilds, StandbyPromotions int
}

// Add adds the counts of another run.
func (c *SiteCounts) Add(o SiteCounts) {
	*c = SiteCounts{c.Switches + o.Switches, c.Forced + o.Forced, c.Fenced + o.Fenced, c.Clones + o.Clones, c.Stranded + o.Stranded,
		c.Exercises + o.Exercises,
		c.Migrations + o.Migrations, c.Seeded + o.Seeded, c.Recovered + o.Recovered, c.Purged + o.Purged, c.Pauses + o.Pauses,
		c.Rebuilds + o.Rebuilds, c.StandbyPromotions + o.StandbyPromotions}
}

// promises says whether the product has semi-sync.
func (p *pair) promises() bool {
	return p.sites[0].product().Chain.Policy.Durability == topology.SemiSync
}

// acknowledged: one site acknowledges, except after a forced failover until the sites meet.
func (p *pair) acknowledged(s *server, t txn) {
	if !p.promises() {
		return
	}
	if !p.split && (s.w != p.opened || s.w.product().Chain.Standby()) {
		s.w.fail("%s acknowledged a write, and site %s has no right to", s.info.Name, siteNames[s.w.site])
	}
	p.acked.add(t)
}

// opens: a planned switch loses nothing, and the other site has given up its right.
func (p *pair) opens(s *server) {
	switch w := s.w; {
	case w.product().Chain.Standby():
		w.fail("%s was opened at a site that does not write", s.info.Name)
	case p.split:
	case !w.far.standby() && !w.far.product().Chain.Site.Unconfirmed:
		w.fail("%s was opened while the other site has the right to write", s.info.Name)
	case !s.executed.contains(p.acked):
		w.fail("%s was opened without acknowledged writes: it has %v of %v", s.info.Name, s.executed, p.acked)
	}
	p.opened = s.w
}

// committed is called for each command that a site's journal took.
func (p *pair) committed(w *World, c journal.Command) {
	chain := w.product().Chain
	done := func(goal promote.Goal) bool {
		return c.Done != nil && strings.HasPrefix(c.Done.Note.Step, string(goal))
	}
	switch {
	case c.Accept != nil && c.Accept.Purpose == promote.ForcesSite:
		p.split, p.counts.Forced = true, p.counts.Forced+1
	case c.Accept != nil && c.Accept.Purpose == promote.FencesSite:
		p.counts.Fenced++
	case c.Accept != nil && c.Accept.Kind.Promotes() && chain.Standby():
		p.counts.StandbyPromotions++
	case c.Pause != nil && chain.Pause != nil:
		p.counts.Pauses++
	case done(promote.PeerDrained):
		p.counts.Migrations++
	case done(promote.Cloned):
		p.counts.Rebuilds++
	case done(promote.PeerCloned):
		p.counts.Clones++
	case done(promote.HandedOver):
		if p.counts.Switches++; !p.split && !w.far.logged().contains(p.acked) {
			w.fail("site %s has handed over, and its peer lacks acknowledged writes", chain.Site.Name)
		}
	case done(promote.TakenOver):
		w.oracle.acked, w.oracle.master = p.acked.common(w.masterNow().executed), w.masterNow()
	case done(promote.SurplusRead) && !c.Done.Note.Errant.Empty() && p.counts.Forced == 0 && p.faults <= 1 && !p.strays && p.promises():
		w.fail("the standby got what a failover took back: %s", c.Done.Note.Text)
	}
	p.endSplit(w)
	p.endSplit(w.far)
}

// endSplit ends the time after a forced failover if w has the highest baton, and the other site knows that and is closed.
func (p *pair) endSplit(w *World) {
	if !p.split {
		return
	}
	ours, theirs := w.product(), w.far.product()
	all := w.logged().union(w.far.logged()).gtids(vec{})
	if ours.Open != nil || theirs.Open != nil || ours.Chain.Standby() || !theirs.Chain.Standby() ||
		theirs.Chain.Site.Baton.Highest(all).Above(ours.Chain.Site.Baton) ||
		slices.ContainsFunc(w.far.servers, func(s *server) bool { return s.alive && !s.closed }) {
		return
	}
	p.split, p.opened, p.acked, p.atRisk = false, w, w.oracle.acked, len(w.writes)
}

// logged returns what the servers of a site have executed.
func (w *World) logged() (all vec) {
	for _, s := range w.servers {
		all = all.union(s.logged)
	}
	return all
}

// standby says that the world is a site that does not write.
func (w *World) standby() bool { return w.pair != nil && w.product().Chain.Standby() }

// keep notes which writes of a server are in the object store.
func (p *pair) keep(s *server, set gtidset.Set) {
	for _, t := range s.binlog {
		if set.Contains(gtidset.Span(uuids[t.origin], int64(t.n), int64(t.n))) {
			p.saved[t.write] = true
		}
	}
}

// checkEnd: all servers of both sites have the same rows, and each acknowledged write is there, or was saved after a forced failover.
func (p *pair) checkEnd() {
	w := p.standby().far
	w.quiet, w.far.quiet = true, true
	master, all := w.masterNow(), slices.Concat(w.servers, w.far.servers)
	behind := func(of vec) func(*server) bool { return func(s *server) bool { return !s.executed.contains(of) } }(master.executed)
	for until := w.now + time.Minute; w.failure == "" && slices.ContainsFunc(all, behind); p.wait(probeEvery, probeEvery) {
		if w.now > until {
			w.fail("%s does not get the writes of %s", all[slices.IndexFunc(all, behind)].info.Name, master.info.Name)
		}
	}
	p.checkTestData(nil)
	for _, s := range all {
		if how := w.differs(s, master); how != "" {
			w.fail("%s differs from %s: %s", s.info.Name, master.info.Name, how)
		}
		if slices.ContainsFunc(s.data.order, func(t txn) bool { return t.write > 0 && !master.data.has(t) }) {
			w.fail("%s has rows that %s lacks", s.info.Name, master.info.Name)
		}
	}
	for i, x := range w.writes {
		if x.outcome == Acked && p.promises() && !master.data.has(x.t) && !(p.saved[x.id] && (p.split || i < p.atRisk)) {
			w.fail("write %d was acknowledged by %s as %d, and is lost", x.id, x.server.info.Name, x.t.n)
		}
	}
	if d := w.doc(w.far.raft.state.Head); d.writer != master.info.Name {
		w.fail("the standby publishes %q as the writer, not %s", d.writer, master.info.Name)
	}
}

// logBaton logs the baton that the set is, if it is one. Simulated sets have no gaps, so they show the holder's lower terms too.
func (s *server) logBaton(set gtidset.Set) {
	for origin := maxServers; origin < maxOrigins; origin++ {
		if t := (txn{origin: int8(origin), n: int32(set.Last(uuids[origin]))}); !s.logged.has(t) {
			s.log(t, &write{over: true})
		}
	}
}
