package summary

import (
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
	// Switch says whether the standby could take over in a planned switch now.
	Switch topology.Claim `json:"switch"`
}

// SiteOf returns the status of the chain's site, or nil for a product without a peer.
func SiteOf(p *topology.Assessment) *Site {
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
	against := promote.WhyNotHandOver
	if p.Chain.Standby() {
		against = promote.WhyNotTakeOver
	}
	out.Switch = topology.Claimf(topology.Yes, "A planned switch would lose nothing.")
	if reasons := against(p); len(reasons) > 0 {
		out.Switch = topology.Claimf(topology.No, "A planned switch is refused: %s.", strings.Join(reasons, "; "))
	}
	return out
}
