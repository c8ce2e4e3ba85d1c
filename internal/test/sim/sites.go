package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Sites is the mode in which two installations of three servers share a clock and a link.
const Sites Mode = "sites"

// siteNames are those of the two sites. The first writes at the beginning.
var siteNames = [2]string{"us", "eu"}

// pair is two worlds that are each other's peer.
type pair struct {
	sites [2]*World
	cuts  int // how many faults cut the link at present
	// faults counts those of the run, and lasting is until when one lasts.
	faults  int
	lasting time.Duration
	// flushed is true after a FLUSH at a standby. If that site has just handed over and then loses its master, the peer waits for a person.
	flushed bool
	// foreign is true if each site takes the other for one that failoverd does not manage. They only switch, and no server fails.
	foreign bool
	pairOracle
}

// sitePolicies are those that a chain of three can have.
var sitePolicies = []string{withSlave, withSlave, withSlave, withDump, "write probes", "acks from candidate or slave", "asynchronous"}

// act is one thing that happens to a pair.
type act struct {
	name string
	play func(*pair)
}

var acts = []act{
	{"switch", (*pair).switchSites},
	{"switch in an ambush", (*pair).switchInAmbush},
	{"switch in an ambush", (*pair).switchInAmbush},
	{"switch in an ambush", (*pair).switchInAmbush},
	{"fault, then a switch", func(p *pair) { p.fault(); p.wait(0, 2*time.Second); p.switchSites() }},
	{"fault", (*pair).fault},
	{"switch to a slow standby", func(p *pair) {
		p.standby().masterNow().slowUntil = p.sites[0].now + p.sites[0].between(0, 2*time.Second)
		p.switchInAmbush()
	}},
	{"forced failover", (*pair).forceInPartition},
	{"master loses its replicas and dies", func(p *pair) {
		w := p.standby().far
		master := w.masterNow()
		p.breakFor(w, func(w *World) func() { return w.cutPairs(master.node(), w.otherServers(master), 0) })
		w.after(w.between(100*time.Millisecond, time.Second), func() { w.after(time.Second, killed(w, master, false)) })
	}},
	{"old inventory", func(p *pair) {
		w := p.standby()
		chain := w.product().Chain
		chain.Site = nil
		w.order(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
		p.breakFor(w, faultNamed("master killed").begin)
	}},
	{"flush at the standby, then a switch", func(p *pair) {
		p.standby().masterNow().flush()
		p.flushed = true
		p.wait(0, 3*time.Second)
		p.switchSites()
	}},
	{"recovered journal", (*pair).recoverJournal},
	{"purged logs", (*pair).purgeInPartition},
}

// lastActs end one world in seventeen each. They are chosen by the seed's remainder, so that the dice of other seeds fall as they did.
var lastActs = map[uint64]act{
	2:  {"flush at the standby, then a forced failover without loss", (*pair).forceAfterFlush},
	3:  {"stray write at the acker of a slow standby", (*pair).strayBehindSlowFeed},
	4:  {"stray write during a switch", (*pair).strayInSwitch},
	5:  {"switch when all is well", (*pair).switchWhenWell},
	6:  {"stray write after the standby has lost a flush", (*pair).strayAfterLostFlush},
	7:  {"exercise", (*pair).exercise},
	8:  {"exercise in an ambush", (*pair).exerciseInAmbush},
	10: {"exercise whose master is lost", (*pair).exerciseWithoutItsMaster},
	9:  {"switch after a flush at the standby's replicas", (*pair).switchAfterFlushAtReplicas},
}

// siteFaults are those of one site that a chain of three can have.
var siteFaults = []string{"master killed", "master killed", "master's host lost", "master frozen", "candidate killed", "candidate frozen",
	"slave killed", "master and acker killed", "master cut off with its clients", "master cut from its candidate", "leader crashes",
	"leader crashes", "leader stopped", "two watchers down", "switchover", "master cut from the watchers", "stray write at the candidate"}

// runSites plays one seed of two sites. Options.Scenario names its acts.
func runSites(seed uint64, opts Options) Result {
	p := newPair(seed, opts)
	us, eu := p.sites[0], p.sites[1]
	defer us.stop()
	defer eu.stop()
	names := strings.Split(opts.Scenario, " + ")
	if opts.Scenario == "" {
		names = make([]string, 1+us.rng.IntN(5)/3+us.rng.IntN(8)/7)
		for i := range names {
			if names[i] = acts[us.rng.IntN(len(acts))].name; p.foreign {
				names[i] = "switch in an ambush"
			}
		}
		if last, due := lastActs[seed%17]; due && !p.foreign {
			names = append(names, last.name)
		}
		if drawsLag(seed) && !p.foreign {
			names[0] = lagAtWriter.name
		}
		if _, drawn := drawsBypass(seed); drawn && !p.foreign {
			names[0] = bypassAtWriter.name
		}
	}
	all := slices.AppendSeq(append(slices.Clone(acts), lagAtWriter, bypassAtWriter), maps.Values(lastActs))
	p.wait(600*time.Millisecond, time.Second)
	for i, name := range names {
		if i > 0 && us.chance(2) {
			p.settle()
		}
		us.say("act: %s", name)
		all[slices.IndexFunc(all, func(a act) bool { return a.name == name })].play(p)
		p.wait(500*time.Millisecond, 1500*time.Millisecond)
	}
	p.settle()
	p.wait(2*time.Second, 2*time.Second) // a late fault begins, and a stray write is noticed
	p.settle()
	p.checkEnd()
	us.stats.Events, us.stats.Simulated, us.stats.Sites = us.ran, us.now, p.counts
	us.stats.Acked, us.stats.Plans = us.stats.Acked+eu.stats.Acked, us.stats.Plans+eu.stats.Plans
	us.stats.Promotions += eu.stats.Promotions
	r := Result{Seed: seed, Scenario: strings.Join(names, " + ") + " / " + us.policyName, Failure: us.failure, Hash: us.hash, Stats: us.stats}
	if us.text != nil {
		r.Trace = us.text.String()
	}
	return r
}

func newPair(seed uint64, opts Options) *pair {
	p := &pair{foreign: opts.Scenario == "" && seed%13 == 0}
	p.saved = map[int32]bool{}
	opts.Policy = cmp.Or(opts.Policy, sitePolicies[seed%uint64(len(sitePolicies))])
	us, eu := newWorld(seed, opts), newWorld(seed, opts)
	us.unsynced = opts.Unsynced || opts.Scenario == "" && drawsLag(seed) && !p.foreign
	eu.unsynced = us.unsynced
	eu.commons, eu.site, us.far, eu.far, us.pair, eu.pair = us.commons, 1, eu, us, p, p
	p.sites, p.opened = [2]*World{us, eu}, us
	us.build()
	eu.build()
	master, baton := us.servers[0], topology.Baton{}
	if us.chance(8) { // the standby was seeded from a backup: its feed brings an old baton with its name, and the link may then break
		for _, name := range []string{"eu", "us"} {
			baton = baton.Next(name)
			master.logBaton(baton.GTID())
		}
		p.counts.Seeded++
		eu.servers[0].slowWire = 300 * time.Millisecond
		us.after(us.between(0, 2*time.Second), func() { p.cutFor(us.between(time.Second, 3*time.Second)) })
	}
	us.setPeer(topology.SiteWriting, baton)
	eu.setPeer(topology.SiteStandby, topology.Baton{})
	eu.connectChain(eu.product().Chain)
	eu.servers[0].closed, eu.servers[0].awake = true, false
	return p
}

// setPeer gives a new site its role.
func (w *World) setPeer(role topology.SiteRole, baton topology.Baton) {
	site := &topology.Site{Name: siteNames[w.site], Role: role, Baton: baton, Peer: topology.Peer{Name: siteNames[w.far.site]}}
	if w.pair.foreign {
		site.Peer.Name = ""
	}
	for _, s := range w.far.servers {
		site.Peer.Hosts = append(site.Peer.Hosts, s.addr)
	}
	w.raft.commit(&proposal{x: w.watchers[0], c: journal.Command{Peer: &journal.SetPeer{Product: Product, Site: site}}, done: func(error) {}})
}

// order has the leader commit a person's command.
func (w *World) order(c journal.Command) {
	if x := w.raft.leader; x != nil && x.controller != nil {
		c.At = x.Now()
		w.raft.propose(&proposal{x, x.termNo, c, func(error) {}})
	}
}

// request asks for a plan, again and again for a second, until one of a person is open.
func (p *pair) request(w *World, r promote.Request) {
	for range 10 {
		w.operate(r.Line(), func(c topology.Case) (*promote.Plan, error) { return r.Plan(c, "operator", "test") })
		if p.wait(10*time.Millisecond, 10*time.Millisecond); w.product().Open != nil && w.product().Open.Plan.Rule == topology.RuleOperator {
			return
		}
		p.wait(90*time.Millisecond, 90*time.Millisecond)
	}
}

func (p *pair) wait(from, to time.Duration) {
	p.sites[0].run(p.sites[0].now + p.sites[0].between(from, to))
}

func (p *pair) either() *World { return p.sites[p.sites[0].rng.IntN(2)] }

// standby returns the site that does not write, or any if that is not one.
func (p *pair) standby() *World {
	w := p.either()
	if w.product().Chain.Standby() {
		return w
	}
	return w.far
}

func (p *pair) switchSites() {
	p.request(p.standby().far, promote.Request{Verb: promote.VerbSwitchover, Site: topology.AnyPeer})
}

// atRest returns the standby, once all is well and stays so.
func (p *pair) atRest() *World {
	p.settle()
	p.wait(4*time.Second, 4*time.Second) // the signal of a former leader ends, and a late fault begins
	p.settle()
	return p.standby()
}

func (p *pair) switchWhenWell() {
	w := p.atRest()
	p.switchSites()
	if p.settle(); w.standby() {
		w.fail("a switch without a fault did not reach site %s", siteNames[w.site])
	}
}

// switchInAmbush lets one or two faults wait for a call of the giver's or the taker's plan.
func (p *pair) switchInAmbush() {
	for range 1 + p.sites[0].rng.IntN(4)/3 {
		w := p.either()
		w.ambushes = append(w.ambushes, ambush{w.points + 1 + w.rng.IntN(36), func(*simWatcher) { w.later(p.fault) }})
	}
	p.switchSites()
}

// fault breaks the link, or something at either site.
func (p *pair) fault() {
	w := p.either()
	if w.chance(5) {
		p.faults++
		p.cutFor(w.between(100*time.Millisecond, 5*time.Second))
		return
	}
	if w.chance(16) {
		w.pauseProduct()
		return
	}
	name := siteFaults[w.rng.IntN(len(siteFaults))]
	if p.foreign {
		name = "leader crashes"
	}
	p.strays = p.strays || strings.HasPrefix(name, "stray")
	w.say("fault at %s: %s", siteNames[w.site], name)
	p.breakFor(w, faultNamed(name).begin)
}

func (p *pair) breakFor(w *World, begin func(*World) func()) {
	lasts, mend := w.between(100*time.Millisecond, 5*time.Second), begin(w)
	p.faults, p.lasting = p.faults+1, max(p.lasting, w.now+lasts)
	if w.linksChanged(); mend != nil {
		w.after(lasts, func() { mend(); w.linksChanged() })
	}
}

func (p *pair) cutFor(lasts time.Duration) {
	w := p.sites[0]
	w.say("the link is cut for %s", lasts)
	p.cuts, p.lasting = p.cuts+1, max(p.lasting, w.now+lasts)
	w.linksChanged()
	w.after(lasts, func() { p.cuts--; w.linksChanged() })
}

// forceInPartition opens the standby while the other site goes on, perhaps in a pause. Without other faults, one is fenced when they meet.
func (p *pair) forceInPartition() {
	w := p.standby()
	if w.chance(3) {
		w.far.pauseProduct()
	}
	if w.chance(3) {
		w.after(w.between(0, 4*time.Second), p.fault)
	}
	p.cutFor(w.between(time.Second, 4*time.Second))
	p.wait(0, time.Second)
	p.force(w)
	w.run(p.lasting + fencedWithin)
	if p.faults == 0 && p.cuts == 0 && !w.masterNow().closed && !w.far.masterNow().closed {
		w.fail("both sites are writable %s after they met", fencedWithin)
	}
}

// forceAfterFlush forces a failover that loses nothing. The flush stands for the TRUNCATE of a MEMORY table, which the old site must not
// execute after newer writes.
func (p *pair) forceAfterFlush() {
	p.settle()
	w := p.standby()
	master := w.masterNow()
	master.flush()
	own, forced := txn{origin: int8(master.origin), n: master.logged[master.origin]}, p.counts.Forced
	p.wait(time.Second, 3*time.Second)
	w.quiet, w.far.quiet = true, true
	p.wait(time.Second, time.Second)
	p.cutFor(3 * time.Second)
	p.wait(time.Second, time.Second)
	p.force(w)
	p.settle()
	here, there := w.masterNow().data.writesBefore(own), w.far.masterNow().data.writesBefore(own)
	if p.counts.Forced > forced && there > here {
		w.fail("the standby's own transaction came after %d writes, and at the old site after %d", here, there)
	}
	w.endQuiet()
	w.far.endQuiet()
}

// switchAfterFlushAtReplicas lets the standby's replicas, which feed the old site after the switch, log a flush. The old site must have
// those GTIDs before it hands over.
func (p *pair) switchAfterFlushAtReplicas() {
	p.settle()
	w := p.standby()
	var flushed gtidset.Set
	for _, s := range w.servers {
		if before := s.executed.gtids(vec{}); s != w.masterNow() {
			s.flush()
			flushed = flushed.Union(s.executed.gtids(vec{}).Minus(before))
		}
	}
	p.wait(3*time.Second, 4*time.Second)
	read, was := flushed.Common(w.product().Chain.Errants().Harmless()), w.far.product().Chain.Site.Baton
	if w.chance(2) {
		p.switchInAmbush()
	} else {
		p.switchSites()
	}
	p.wait(6*time.Second, 6*time.Second)
	if site := w.far.product().Chain.Site; p.faults == 0 && site.Gave && site.Baton != was && !site.Shared.Contains(read) {
		w.fail("the site has handed over without %s", read.Minus(site.Shared))
	}
}

// strayAfterLostFlush gives the standby's servers a copy that lacks their master's flush. A write then takes the GTID of that flush.
func (p *pair) strayAfterLostFlush() {
	w := p.atRest()
	master := w.masterNow()
	if !w.far.masterNow().executed.gtids(vec{}).Contains(w.product().Chain.Opened) {
		return // the copy would lack more
	}
	master.flush()
	p.wait(2*time.Second, 3*time.Second)
	for _, s := range w.servers {
		s.kill(false)
		s.install(w.far.masterNow())
		s.boots()
	}
	p.wait(2*time.Second, 3*time.Second)
	p.settle()
	p.strays = true
	master.stray()
}

// strayBehindSlowFeed lets the writing site rebuild its acker, and burn the GTID, before the standby has executed the write.
func (p *pair) strayBehindSlowFeed() {
	p.settle()
	w := p.standby()
	w.masterNow().slowUntil = w.now + w.between(time.Second, 30*time.Second)
	if feed := w.masterNow().feed; feed != nil && feed.source != w.far.masterNow() {
		p.strays = true
		feed.source.stray()
	}
	p.settle()
}

// strayInSwitch writes at the standby's master, or at the feed's source, around the time at which the writing site closes.
func (p *pair) strayInSwitch() {
	p.settle()
	w := p.standby()
	at := w.masterNow()
	if at.feed != nil && at.feed.source != w.far.masterNow() && w.chance(2) {
		at = at.feed.source
	}
	p.strays = true
	w.after(w.between(0, 500*time.Millisecond), func() {
		if at.closed {
			at.stray()
		}
	})
	p.switchSites()
}

const fencedWithin = 3 * time.Second

func (w *World) pauseProduct() {
	w.order(journal.Command{Pause: &journal.SetPause{Product: Product, Pause: &topology.Pause{Actor: "operator"}}})
}

// recoverJournal restarts the master and the watchers of a site in a partition, with a journal that may have forgotten a switch.
func (p *pair) recoverJournal() {
	p.settle()
	w := p.standby().far
	old := w.product().Chain
	if w.chance(2) {
		p.switchSites()
		p.wait(0, 500*time.Millisecond)
	}
	p.cutFor(w.between(time.Second, 3*time.Second))
	states := []*journal.State{w.raft.state}
	for _, x := range w.watchers {
		x.crash()
		x.catchUp(len(w.raft.log))
		states = append(states, x.state)
	}
	site := *old.Site
	site.Unconfirmed, w.raft.flight = true, nil
	for _, state := range states {
		product := state.Products[Product]
		product.Open, product.Chain.Site, product.Chain.Ackers, product.Chain.Acks = nil, &site, old.Ackers, old.Acks
		product.Chain.Epoch++
	}
	for _, x := range w.watchers {
		x.start()
	}
	p.counts.Recovered++
	p.faults++
	p.breakFor(w, faultNamed("master killed").begin)
}

// purgeInPartition lets the writing site purge what its standby has not fetched.
func (p *pair) purgeInPartition() {
	p.settle()
	w := p.standby().far
	p.cutFor(3 * time.Second)
	p.wait(time.Second, time.Second)
	all := w.logged()
	for _, s := range w.servers {
		all = all.common(s.executed)
	}
	for _, s := range w.servers {
		s.purged = s.purged.union(all)
	}
	p.counts.Purged++
	p.settle()
}

func (p *pair) force(w *World) {
	p.request(w, promote.Request{Verb: promote.VerbFailover, Site: siteNames[w.site], AcceptLoss: true})
}

// settle ends all faults, does what the verdicts ask of people, and waits for one writer and a ready standby.
func (p *pair) settle() {
	us := p.sites[0]
	us.ambushes, us.far.ambushes = nil, nil
	us.run(p.lasting)
	for began, well := us.now, 0; us.failure == "" && well < 2; well++ {
		why := ""
		for _, w := range p.sites {
			if us.now == began {
				new(scenario).mend(w)
			}
			why += p.unrest(w)
		}
		if why != "" || us.now < p.lasting {
			well = -1
		}
		if us.now-began > settleWithin+rebuildWithin {
			us.fail("not well after the last fault was mended: %s", why)
		}
		if p.wait(probeEvery, probeEvery); why != "" {
			p.tidyUp(p.either(), us.now-began)
		}
	}
}

// unrest says what is not as it should be at a site, or returns "".
func (p *pair) unrest(w *World) string {
	x, product := w.raft.leader, w.product()
	if x == nil || x.controller == nil {
		return "nobody leads. "
	}
	status, chain := x.controller.Status(), product.Chain
	away := slices.ContainsFunc(chain.Servers, func(s topology.Server) bool { return !inRotation(s) || !w.byName(s.Name).up() })
	relaxed := slices.ContainsFunc(w.servers, w.isRelaxed)
	if product.Open != nil || away || relaxed || status.Verdict.Rule != topology.RuleHealthy ||
		chain.Standby() == w.far.product().Chain.Standby() ||
		chain.Standby() != w.masterNow().closed || chain.Standby() && x.peer.signal != topology.SignalReady {
		return fmt.Sprintf("%s is %s: %s: %s %s. ", chain.Site.Name, chain.Site.Role, status.Verdict.Rule, status.Verdict.Why, status.Waiting)
	}
	return ""
}

// tidyUp is what people do at a site that has not been well for this long.
func (p *pair) tidyUp(w *World, waited time.Duration) {
	x, chain := w.raft.leader, w.product().Chain
	if x == nil || x.controller == nil || w.product().Open != nil {
		return
	}
	switch rule, late := x.controller.Status().Verdict.Rule, waited > 40*time.Second && w.chance(10); {
	case chain.Pause != nil:
		w.order(journal.Command{Pause: &journal.SetPause{Product: Product}})
	case p.foreign && chain.Standby() && w.far.standby() && w != p.opened:
		p.request(w, promote.Request{Verb: promote.VerbSwitchover, Site: chain.Site.Name})
	case late && chain.Standby() && w.far.product().Chain.Standby() &&
		(p.faults > 1 || p.faults == 1 && p.flushed || p.counts.Forced > 0 || !p.promises()):
		p.counts.Stranded++
		p.force(w)
	case rule == topology.RuleSiteExercise, rule == topology.RuleSiteFenced && (late || !chain.Site.Surplus.Empty()),
		rule == topology.RuleFeedBroken && (late || strings.Contains(x.controller.Status().Verdict.Why, "has purged")):
		strangers := topology.WithoutBatons(w.masterNow().executed.common(w.far.masterNow().executed).gtids(vec{})).Empty() // it was never fed
		// a clone has brought a stray write of its donor
		cloned := late && rule == topology.RuleSiteExercise && p.faults > 0
		p.request(w, promote.Request{Verb: promote.VerbPeerRejoin, AcceptLoss: strangers || cloned})
	case w.awaitsComparison() && w.chance(10):
		w.compare()
	case late:
		w.compare()
		w.consent()
		w.rebuild(true)
	}
}
