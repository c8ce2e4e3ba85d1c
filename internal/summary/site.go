package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Site is the status of a product that has a peer.
type Site struct {
	Name string            `json:"name"`
	Role topology.SiteRole `json:"role"`
	Term int64             `json:"term"`
	Peer topology.Peer     `json:"peer"`
	// Hosts is what the leader sees of the peer. FarWriter is the peer's master that this site publishes, as host:port.
	Hosts     topology.PeerView `json:"hosts,omitempty"`
	FarWriter string            `json:"farWriter,omitempty"`
	// FeedSource is the host from which a standby receives. LagMs is how far its master is behind the peer's, or nil if that is unknown.
	FeedSource string `json:"feedSource,omitempty"`
	LagMs      *int64 `json:"lagMs,omitempty"`
	// Exercise is true while the master of this fenced site may hold test data.
	Exercise bool `json:"exercise,omitempty"`
	// Unshared says why this site does not learn its peer's hosts and disabled events, or a foreign peer's late writes. It also says
	// why a standby could not look for filters and MEMORY tables.
	Unshared string `json:"unshared,omitempty"`
	// Switch says whether the standby could take over in a planned switch now.
	Switch topology.Claim `json:"switch"`
}

// SiteOf returns the status of the chain's site, or nil for a product without a peer. open is the running plan, or nil.
func SiteOf(p *topology.Assessment, open *promote.Progress) *Site {
	site := p.Chain.Site
	if site == nil {
		return nil
	}
	out := &Site{Name: site.Name, Role: site.Role, Term: p.HighestBaton().Term, Peer: site.Peer, Hosts: p.Peer, FarWriter: site.FarWriter.Addr}
	if facts, _ := p.Facts(p.Chain.Master()); facts != nil && facts.Feed != nil && facts.Feed.IO == topology.On {
		out.FeedSource = facts.Feed.SourceAddr
	}
	if lag, known := p.FeedLag(); known {
		out.LagMs = new(lag.Std().Milliseconds())
	}
	out.Switch, out.Exercise = switchClaim(p), site.Exercise
	if open != nil && open.Plan.Purpose == promote.HandsOverSite && out.Switch.Answer == topology.No { // its own steps look like obstacles
		out.Switch = topology.Claimf(topology.No, "A switch to %s is under way.", site.Peer)
	}
	return out
}

// Standby reports whether the site must take no writes. It is false for nil.
func (s *Site) Standby() bool { return s != nil && s.Role != topology.SiteWriting }

// Headline returns the role in a few words, such as "Standby of us, 2 s behind".
func (s *Site) Headline() string {
	peer := cmp.Or(s.Peer.Name, "a foreign peer")
	switch {
	case s.Role == topology.SiteWriting:
		return "Writing site, paired with " + peer
	case s.Exercise:
		return "In an exercise, so " + peer + " has no standby"
	case s.Role == topology.SiteFenced:
		return "Fenced, paired with " + peer
	case s.LagMs == nil:
		return "Standby of " + peer + ", lag unknown"
	}
	return fmt.Sprintf("Standby of %s, %d s behind", peer, *s.LagMs/1000)
}

// Text returns the role, and whether the standby could take over, as sentences.
func (s *Site) Text() string {
	return strings.TrimSpace(s.Headline() + ". " + s.Switch.Reason() + " " + s.Unshared)
}

// switchClaim says whether the standby could take over in a planned switch now.
func switchClaim(p *topology.Assessment) topology.Claim {
	site := p.Chain.Site
	taker, against := site.Peer.String(), promote.WhyNotHandOver
	if p.Chain.Standby() {
		taker, against = "site "+site.Name, promote.WhyNotTakeOver
	}
	unknown := func(why string) topology.Claim {
		return topology.Claimf(topology.Unknown, "Whether %s could take over is unknown: %s.", taker, why)
	}
	switch {
	case site.Role == topology.SiteFenced:
	case !peerAsked(p):
		return unknown("this watcher has not asked the peer, as only the leader does")
	case p.TooFewViews() || p.Unprobed() != "":
		return unknown("the servers have no recent status probe")
	}
	reasons := against(p)
	if why := cmp.Or(strings.Join(reasons, "; "), whyNotFollowed(p)); why != "" {
		return topology.Claimf(topology.No, "%s", sentence(fmt.Sprintf("A switch to %s would not work now: %s", taker, why)))
	}
	if _, known := p.FeedLag(); p.Chain.Standby() && !known {
		return unknown("its lag is not measured yet")
	}
	return topology.Claimf(topology.Yes, "A switch to %s would work now, and lose nothing.", taker)
}

// peerAsked reports whether a query to the peer has ended, with or without an answer.
func peerAsked(p *topology.Assessment) bool {
	return slices.ContainsFunc(p.Peer, func(h topology.PeerHost) bool { return h.UUID != "" || h.Error != "" })
}

// minAssumedRate is the least rate, in transactions a second, by which the backlog of a foreign peer counts as time.
const minAssumedRate = 10

// whyNotFollowed says why the foreign peer of a writing site is no way back, or returns "". It has no watchers that would tell.
func whyNotFollowed(p *topology.Assessment) string {
	master, _ := p.Facts(p.Chain.Master())
	if p.Chain.Standby() || !p.Chain.Site.Peer.Foreign() || master == nil {
		return ""
	}
	ofPeer := func(r topology.Replica) bool {
		return slices.ContainsFunc(p.Peer, func(h topology.PeerHost) bool { return h.UUID == r.UUID })
	}
	connected := slices.ContainsFunc(p.Chain.Servers, func(s topology.Server) bool {
		facts, _ := p.Facts(s.Name)
		return facts != nil && slices.ContainsFunc(facts.Replicas, ofPeer)
	})
	for _, h := range p.Peer {
		switch missing := master.Executed.Minus(h.Executed).Count(); {
		case missing > 0 && !connected:
			return "the peer does not replicate from this site"
		case float64(missing) > float64(max(master.Rate, minAssumedRate))*topology.MaxFeedLag.Std().Seconds():
			return h.Addr + " of the peer is far behind this site"
		}
	}
	return ""
}
