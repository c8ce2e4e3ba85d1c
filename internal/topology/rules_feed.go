package topology

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// FeedChannel is the replication channel by which a standby's master is fed from the peer.
const FeedChannel = "failoverd_peer"

const (
	// MaxFeedLag is the lag above which a standby is not ready for a planned switch.
	MaxFeedLag = Duration(30 * time.Second)
	// stuckSourceLag is the lag from which a feed leaves a source that has nothing more for it, and the silence from which it is broken.
	stuckSourceLag = Duration(10 * time.Second)
)

// FeedSource returns the host of the peer from which the standby's master should be fed now, or why there is none.
func (p *Assessment) FeedSource() (addr, why string) {
	site, mf := p.Chain.Site, p.referenceFacts()
	if mf == nil || !p.SameMaster() {
		return "", fmt.Sprintf("master %s does not answer, or has lost data", p.master.Name)
	}
	if why := p.SameServerID(); why != "" {
		return "", why
	}
	held := mf.HeldWithFeed()
	safe := site.SafeSources(p.Peer, held)
	present := func(h PeerHost) bool { return mf.Feed != nil && mf.Feed.SourceAddr == h.Addr && mf.Feed.IO == On }
	whole := safe.where(func(h PeerHost) bool { return present(h) || held.Contains(h.Purged) })
	if more := whole.where(func(h PeerHost) bool { return !held.Contains(h.Executed) }); len(more) > 0 && p.PeerLag.Age >= stuckSourceLag {
		whole = more
	}
	switch {
	case slices.ContainsFunc(whole, present):
		return mf.Feed.SourceAddr, ""
	case len(whole) > 0: // the host after the one that has failed
		failed := slices.IndexFunc(whole, func(h PeerHost) bool { return mf.Feed != nil && mf.Feed.SourceAddr == h.Addr })
		return whole[(failed+1)%len(whole)].Addr, ""
	case len(safe) > 0:
		missing := safe[0].Purged.Minus(held)
		return "", fmt.Sprintf("%s has purged %s that %s lacks: %s", safe[0].Addr, Transactions(missing.Count()), p.master.Name, missing)
	}
	return "", site.WhyNoSafeSource(p.Chain.Product, p.Peer, held)
}

// SameServerID describes a server that has the server_id of a host of the peer, or returns "". It would silently drop that host's rows.
func (p *Assessment) SameServerID() string {
	for _, s := range p.Chain.Servers {
		for _, h := range p.Peer {
			if f := p.seen[s.Name].facts; f != nil && s.Standing == In && h.UUID != "" && f.ServerID == h.ServerID {
				return fmt.Sprintf("%s and %s have the same server_id, %d, and would drop each other's rows: change it at the standby",
					s.Name, h.Addr, f.ServerID)
			}
		}
	}
	return ""
}

// feedUnsafe matches a feed that must stop: it is at another server than a standby's master, it would acknowledge, or its source may
// send what a failover takes back.
func feedUnsafe(p *Assessment, site *Site) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if !seen.up() || seen.facts == nil || seen.facts.Feed == nil || seen.facts.cloneUnfinished() || p.inBackoff(RuleFeedUnsafe, s.Name) {
			continue
		}
		feed := seen.facts.Feed
		if s.Seat != Master || site.Role == SiteWriting {
			return ruleMatch{server: s.Name, why: s.Name + " has a feed from the peer, and is not the master of a standby"}, true
		}
		if feed.IO != Off && seen.facts.ReplicaSemiSync || feed.SemiSyncLingers {
			return p.aboutMaster("%s has semi-sync on as a replica, and would acknowledge for %s", s.Name, site.Peer), true
		}
		source := func(h PeerHost) bool { return h.Addr == feed.SourceAddr }
		// Only the leader may be cut off from a source that still sends. A silent feed is stopped before it connects again, for then that takes
		// seconds.
		unseen := feed.IO == On && feed.Silence < p.Chain.Policy.LinkDeadAfter && slices.Contains(site.Peer.Hosts, feed.SourceAddr) &&
			len(p.Peer.where(source)) == 0
		safe := unseen || slices.ContainsFunc(site.SafeSources(p.Peer, seen.facts.HeldWithFeed()), source)
		if feed.IO != Off && (!safe || site.Role == SiteFenced || p.SameServerID() != "") {
			return p.aboutMaster("%s", cmp.Or(p.SameServerID(), feed.SourceAddr+" cannot feed "+s.Name+" any more")), true
		}
	}
	return ruleMatch{}, false
}

// feedAstray matches a standby's master whose feed does not run, or has the wrong source.
func feedAstray(p *Assessment, site *Site) (ruleMatch, bool) {
	if site.Role != SiteStandby {
		return ruleMatch{}, false
	}
	source, _ := p.FeedSource()
	if _, stopped := p.FeedStoppedByHand(); source == "" || stopped {
		return ruleMatch{}, false
	}
	feed := p.masterFacts().Feed
	unverified := p.seen[p.master.Name].untriedTLS && p.mayEncryptLinks()
	return p.aboutMaster("%s should be fed from %s", p.master.Name, source),
		feed == nil || feed.SourceAddr != source || feed.IO != On || feed.SQL != On || feed.TLS.Required().CA != site.Peer.CA || unverified
}

// FeedStoppedByHand reports whether an operator stopped the feed's applier, and until when failoverd leaves it so.
func (p *Assessment) FeedStoppedByHand() (time.Time, bool) {
	if mf := p.masterFacts(); mf == nil || mf.Feed == nil || !mf.Feed.ApplierStopped() {
		return time.Time{}, false
	}
	return p.stoppedUntil(p.master.Name)
}

// FeedFault says why a standby's feed does not bring the peer's writes now, or returns "".
func (p *Assessment) FeedFault() string {
	source, why := p.FeedSource()
	if source == "" {
		return why
	}
	site, feed := p.Chain.Site, p.masterFacts().Feed
	until, stopped := p.FeedStoppedByHand()
	switch _, writes := site.Writer(p.Peer); {
	case p.master.Doubt != nil:
		return fmt.Sprintf("%s may lack rows of the peer, for %s", p.master.Name, p.master.Doubt.Why)
	case site.LogFilter != "":
		return site.WhyFiltered() + ". Take it out of my.cnf there and restart MySQL, before this site gets a new copy"
	case p.whyMasterLostOwn() != "":
		return p.whyMasterLostOwn()
	case stopped:
		return fmt.Sprintf("somebody stopped it at %s. It is left so until %s. To start it now, run there: START REPLICA SQL_THREAD%s",
			p.master.Name, FormatTime(until), Channel{Name: FeedChannel}.forChannelClause())
	case feed != nil && feed.SQLError != "":
		return fmt.Sprintf("its applier at %s stopped: %s", p.master.Name, feed.ApplierFault())
	case feed != nil && feed.IO != On && feed.IOError != "":
		return fmt.Sprintf("%s does not receive from %s: %s", p.master.Name, feed.SourceAddr, feed.IOError)
	case feed == nil || feed.IO != On || feed.SQL != On:
		return fmt.Sprintf("%s does not replicate from %s", p.master.Name, source)
	case !writes && !p.Peer.Master().Answers() && site.WhyPeerMayWrite(p.Peer) != "":
		return site.WhyNoMaster(p.Peer)
	}
	return ""
}

// feedBroken matches a standby that does not get the peer's writes.
func feedBroken(p *Assessment, site *Site) (ruleMatch, bool) {
	if site.Role != SiteStandby || p.masterFacts() == nil {
		return ruleMatch{}, false
	}
	why := p.FeedFault()
	return p.aboutMaster("the feed from %s is not known to work: %s", site.Peer, why), why != ""
}

// FeedLag returns how far a standby's master is behind the peer's. known is false unless both answer.
func (p *Assessment) FeedLag() (lag Duration, known bool) {
	mf := p.masterFacts()
	if mf == nil || !p.Chain.HasRole(SiteStandby) {
		return 0, false
	}
	if lag = p.PeerLag.Age; mf.Feed != nil {
		lag = max(lag, mf.Feed.Behind)
	}
	_, writes := p.Chain.Site.Writer(p.Peer)
	return lag, !p.PeerLag.AtLeast && (writes || p.Peer.Master().Answers() || p.Chain.Site.WhyPeerMayWrite(p.Peer) == "")
}

// ReusableAtMaster returns the GTIDs that a standby's master must take out of use before it writes: they stood for its surplus, or for
// transactions that it has lost.
func (p *Assessment) ReusableAtMaster() gtidset.Set {
	mf := p.masterFacts()
	if mf == nil {
		return gtidset.Set{}
	}
	return p.Chain.Errants().Reserved().OfServer(mf.UUID).Minus(mf.Executed).Union(p.lostOwnAtMaster())
}

// HarmlessAtReplicas returns the harmless transactions of a standby's replicas that its master lacks. The peer skips only what the master
// has. After a switch its feed would bring these after newer writes, or fail because they are purged.
func (p *Assessment) HarmlessAtReplicas() gtidset.Set {
	mf := p.masterFacts()
	if mf == nil {
		return gtidset.Set{}
	}
	return p.Chain.Errants().Harmless().WithoutServer(mf.UUID).Minus(mf.HeldWithFeed()).Minus(p.Peer.Executed())
}

// BurnsAtOffer returns the GTIDs that a standby's master takes out of use before it accepts a hand-over.
func (p *Assessment) BurnsAtOffer() gtidset.Set {
	return p.ReusableAtMaster().Union(p.HarmlessAtReplicas())
}
