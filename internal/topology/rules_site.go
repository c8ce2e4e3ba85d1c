package topology

import (
	"cmp"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// withPeer wraps a rule's condition so that it is tried only for a product that has a peer.
func withPeer(when func(*Assessment, *Site) (ruleMatch, bool)) func(*Assessment) (ruleMatch, bool) {
	return func(p *Assessment) (ruleMatch, bool) {
		if p.Chain.Site == nil {
			return ruleMatch{}, false
		}
		return when(p, p.Chain.Site)
	}
}

// aboutMaster returns a match about the master.
func (p *Assessment) aboutMaster(format string, args ...any) ruleMatch {
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf(format, args...)}
}

// executedInRotation returns what the servers in rotation have executed.
func (p *Assessment) executedInRotation() (all gtidset.Set) {
	for _, s := range p.Chain.Servers {
		if f := p.seen[s.Name].facts; f != nil && s.Standing == In {
			all = all.Union(f.Executed)
		}
	}
	return all
}

// HighestBaton returns the highest baton that the journal, this site's servers or the peer's hosts are known to have.
func (p *Assessment) HighestBaton() Baton {
	baton, _ := p.Chain.Site.Overtaken(p.Peer, p.executedInRotation())
	if mf := p.masterFacts(); mf != nil {
		return baton.Highest(mf.HeldWithFeed())
	}
	return baton
}

// siteOvertaken matches a writing site whose peer has a higher baton.
func siteOvertaken(p *Assessment, site *Site) (ruleMatch, bool) {
	baton, lost := site.Overtaken(p.Peer, p.executedInRotation())
	return p.aboutMaster("%s has taken over with term %d, and this site wrote in term %d", site.Peer, baton.Term, site.Baton.Term), lost
}

// standbyWritable matches a server that is not read-only at a site that must not write.
func standbyWritable(p *Assessment, site *Site) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if site.Role == SiteWriting || s.Standing == Maintenance || p.inBackoff(RuleStandbyWritable, s.Name) {
			continue
		}
		master := s.Seat == Master
		if master && site.Exercise && seen.up() {
			continue
		}
		if f := seen.facts; seen.up() && f != nil && (f.Open() || master && !f.ReadOnly) || master && !seen.up() && seen.offline > 0 {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is not read-only, but site %s may not write", s.Name, site.Name)}, true
		}
	}
	return ruleMatch{}, false
}

// siteUnconfirmed matches a read-only master of which it is not known whether its site may write.
func siteUnconfirmed(p *Assessment) (ruleMatch, bool) {
	mf, site := p.masterFacts(), p.Chain.Site
	switch {
	case mf == nil || mf.Open():
	case site == nil && mf.Feed != nil:
		return p.aboutMaster("%s stays read-only: it has the feed of a standby, from %s, but the product has no peer. Name the peer with "+
			"\"failoverd peer set\". If no other site writes, run at %s: %s", p.master.Name, mf.Feed.SourceAddr, p.master.Name,
			Channel{Name: FeedChannel}.RemoveSQL()), true
	case site != nil && site.Role == SiteWriting:
		why := site.WhyNotOpen(p.Peer, mf.Executed)
		return p.aboutMaster("%s stays read-only: %s", p.master.Name, why), why != ""
	}
	return ruleMatch{}, false
}

// batonDue matches a master that lacks the baton which its site has given or holds, as after a failover with a loss.
func batonDue(p *Assessment, site *Site) (ruleMatch, bool) {
	mf := p.referenceFacts()
	if mf == nil || mf.Executed.Contains(site.Baton.GTID()) {
		return ruleMatch{}, false
	}
	commits := !mf.Source.Enabled || mf.Source.Clients >= max(1, mf.Source.Acks) && p.Stalled() == 0 // else the ackers come first
	holds := site.Role == SiteWriting && site.Baton.Names(site.Name) && mf.Open() && commits
	return p.aboutMaster("%s lacks the baton of term %d", p.master.Name, site.Baton.Term),
		holds || site.Gave && mf.Executed.Contains(site.Shared)
}

// receivedBaton returns the baton that lets this standby take over, if its master has one. A foreign peer gives none: such a baton is
// left from a take-over that failed, and must not open this site when the peer is next read-only for a moment.
func (p *Assessment) receivedBaton() (Baton, bool) {
	mf, site, baton := p.referenceFacts(), p.Chain.Site, p.HighestBaton()
	return baton, mf != nil && site.Role == SiteStandby && !site.Peer.Foreign() && baton.Above(site.Baton) && baton.Names(site.Name) &&
		mf.HeldWithFeed().Contains(baton.GTID())
}

// batonReceived matches a standby that may take over.
func batonReceived(p *Assessment, site *Site) (ruleMatch, bool) {
	baton, received := p.receivedBaton()
	return p.aboutMaster("%s has handed over with term %d", site.Peer, baton.Term), received && p.whyBatonWaits(baton) == ""
}

func (p *Assessment) whyBatonWaits(baton Baton) string {
	_, why := p.FirstAcker()
	return cmp.Or(p.Chain.Site.WhyNotTake(p.Peer, p.masterFacts().HeldWithFeed(), baton), why)
}

// FirstAcker returns the replica that acknowledges when a standby takes over, or why its master cannot be opened. Both are empty for a
// product without semi-sync.
func (p *Assessment) FirstAcker() (acker, why string) {
	then, mf := p.WithChain(p.Chain.Writing()), p.referenceFacts()
	if mf == nil || !p.SameMaster() || mf.cloneUnfinished() {
		return "", fmt.Sprintf("master %s does not answer, or has lost data (%s)", p.master.Name, p.Contacts(p.master.Name))
	}
	if u := then.Unable(p.master.Name, AsMaster); u != nil {
		return "", u.Refusal(p.master.Name, AsMaster)
	}
	if p.Chain.Policy.Durability != SemiSync {
		return "", ""
	}
	catchesUp := func(name string) bool { return p.Errant(name).Empty() && p.byName(name).describeLostOwn() == "" }
	for _, limit := range []Resort{Ordinary, Unfit} {
		if acker, _ = then.BestAcker(limit, catchesUp); acker != "" {
			return acker, ""
		}
	}
	return "", fmt.Sprintf("no server could acknowledge for %s: bring a replica back, or set durability: async", p.master.Name)
}

// SurplusAt returns the transactions that the named server has executed and the peer's writer lacks, if that is known.
func (p *Assessment) SurplusAt(name string) gtidset.Set {
	return p.surplusOf(name, func(f Facts) gtidset.Set { return f.Executed })
}

func (p *Assessment) surplusOf(name string, part func(Facts) gtidset.Set) gtidset.Set {
	writer, known := p.Chain.Site.Writer(p.Peer)
	if s := p.seen[name]; known && s.up() && s.facts != nil && !s.facts.cloneUnfinished() {
		return p.Chain.Errants().SurplusOver(writer, part(*s.facts))
	}
	return gtidset.Set{}
}

// surplusToRead returns the part of the master's surplus that is not recorded yet, or can be read by now.
func (p *Assessment) surplusToRead() gtidset.Set {
	unread := p.Chain.Site.Errants().Unread()
	return p.surplusOf(p.master.Name, Facts.HeldWithFeed).Minus(unread).Union(unread.Common(p.referenceFacts().Executed))
}

// surplusUnread matches a server with transactions that the peer lacks, and that no other rule looks at.
func surplusUnread(p *Assessment, site *Site) (ruleMatch, bool) {
	if site.Role == SiteWriting || !site.Errants().WithRows().Empty() || p.referenceFacts() == nil {
		return ruleMatch{}, false
	}
	name, set := p.master.Name, p.surplusToRead()
	for _, s := range p.Chain.Servers {
		if set.Empty() && site.Role == SiteStandby && (s.Standing == In || s.Standing == Out) && !p.inBackoff(RuleSurplusUnread, s.Name) {
			name, set = s.Name, p.SurplusAt(s.Name).Minus(p.Errant(s.Name)).Minus(s.Errants().Harmless())
		}
	}
	return ruleMatch{server: name, why: fmt.Sprintf("%s has %s that %s lacks: %s", name, Transactions(set.Count()), site.Peer, set)},
		!set.Empty()
}

// WhyFenced says why a fenced site does not become the standby by itself, or returns "".
func (p *Assessment) WhyFenced() string {
	site := p.Chain.Site
	if !site.Errants().WithRows().Empty() {
		return fmt.Sprintf("it has %s that %s lacks: %s", Transactions(site.Errants().WithRows().Count()), site.Peer, site.Errants().WithRows())
	}
	writer, known := site.Writer(p.Peer)
	if !known {
		return site.WhyNoMaster(p.Peer)
	}
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Standing == Maintenance {
			continue
		}
		if !seen.up() || seen.facts == nil || seen.facts.Open() || seen.facts.cloneUnfinished() {
			return fmt.Sprintf("it is not known whether %s has transactions that %s lacks", s.Name, site.Peer)
		}
		if set := p.Chain.Errants().SurplusOver(writer, seen.facts.HeldWithFeed()); !set.Empty() {
			return fmt.Sprintf("%s has %s that %s lacks: %s", s.Name, Transactions(set.Count()), site.Peer, set)
		}
	}
	if p.forkedFromPeer() {
		return fmt.Sprintf("%s may have older transactions that this site lacks, and would execute after newer ones", site.Peer)
	}
	return ""
}

// forkedFromPeer reports whether this site is fenced, and the peer has not confirmed that it has the peer's Site.Base.
func (p *Assessment) forkedFromPeer() bool {
	site := p.Chain.Site
	return site.Role == SiteFenced && !site.Peer.Foreign() && p.Peer.Master().Signal != SignalWrites
}

// siteReturned matches a fenced site that has nothing which its peer lacks.
func siteReturned(p *Assessment, site *Site) (ruleMatch, bool) {
	return p.aboutMaster("site %s has nothing that %s lacks", site.Name, site.Peer),
		site.Role == SiteFenced && p.referenceFacts() != nil && p.WhyFenced() == ""
}

// siteExercise matches a site in an exercise.
func siteExercise(p *Assessment, site *Site) (ruleMatch, bool) {
	state := "is open for tests at " + p.master.Addr()
	if mf := p.masterFacts(); mf == nil {
		state = "is " + p.Contacts(p.master.Name)
	} else if !mf.Open() {
		state = fmt.Sprintf("is read-only: \"failoverd peer exercise %s\" opens it again", p.Chain.Product)
	}
	return p.aboutMaster("site %s is in an exercise, so %s has no standby. %s %s", site.Name, site.Peer, p.master.Name, state), site.Exercise
}

// peerWritten matches a site whose foreign peer has taken writes since the cut-over.
func peerWritten(_ *Assessment, site *Site) (ruleMatch, bool) {
	return ruleMatch{why: fmt.Sprintf("%s has taken writes after the cut-over, which site %s lacks. The first is %s", site.Late.Host,
		site.Name, site.Late.First)}, site.Late.First != ""
}

// siteFenced matches a fenced site that waits for a person.
func siteFenced(p *Assessment, site *Site) (ruleMatch, bool) {
	if site.Role != SiteFenced {
		return ruleMatch{}, false
	}
	return p.aboutMaster("site %s is fenced: %s", site.Name, cmp.Or(p.WhyFenced(), "it is about to become the standby")), true
}

// noSiteWrites matches a standby whose switch of sites has begun and does not end.
func noSiteWrites(p *Assessment, site *Site) (ruleMatch, bool) {
	mf := p.masterFacts()
	if _, writes := site.Writer(p.Peer); writes || site.Role != SiteStandby || mf == nil {
		return ruleMatch{}, false
	}
	switch baton, received := p.receivedBaton(); {
	case received:
		return p.aboutMaster("site %s has the baton of term %d and waits: %s", site.Name, baton.Term,
			cmp.Or(p.whyBatonWaits(baton), "its last try to take over failed")), true
	case site.Gave && !mf.Executed.Contains(site.Shared):
		return p.aboutMaster("site %s has handed over, and commits the baton when %s has %s", site.Name, p.master.Name,
			site.Shared.Minus(mf.Executed)), true
	case site.Gave && site.FarWriter.Addr == "":
		return p.aboutMaster("site %s has handed over, and waits for %s to open: %s", site.Name, site.Peer, site.WhyNoMaster(p.Peer)), true
	case site.WhyPeerMayWrite(p.Peer) == "":
		return p.aboutMaster("%s is read-only, and site %s has not taken over", site.Peer, site.Name), true
	}
	return ruleMatch{}, false
}

// peerWritable matches a writing site whose peer has a writable host.
func peerWritable(p *Assessment, site *Site) (ruleMatch, bool) {
	all := p.Peer.Writable()
	if !site.Peer.Foreign() { // its own watchers see to its replicas, which may be in maintenance
		all = all.where(func(h PeerHost) bool { return h.Signal != "" || !p.Peer.Master().Answers() })
	}
	if site.Role != SiteWriting || len(all) == 0 {
		return ruleMatch{}, false
	}
	return ruleMatch{why: fmt.Sprintf("%s of %s is writable, but site %s has the right to write", all[0].Addr, site.Peer, site.Name)}, true
}
