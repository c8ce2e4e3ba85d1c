package topology

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// lostOwn returns the GTIDs of its own that a standby's server had and now lacks, as after a restore or a power loss. Its next
// transactions take these GTIDs again. Replication does not bring the old ones back if they have the server's server_id.
func (c *Chain) lostOwn(s Server, f *Facts) gtidset.Set {
	if c.Site == nil || f == nil || f.cloneUnfinished() || s.CloneMark != "" {
		return gtidset.Set{}
	}
	return c.Site.Errants().own().OfServer(f.UUID).Minus(f.Held())
}

// lostOwnAtMaster is lostOwn of the master, without the empty transactions that the feed brings. Other rules see a greater loss.
func (p *Assessment) lostOwnAtMaster() gtidset.Set {
	return p.Chain.lostOwn(p.master, p.referenceFacts()).Minus(p.Peer.Executed())
}

// OwnFindings returns what a standby's journal does not know yet: additions to Site.Own, and the part of it that its servers have lost.
func (p *Assessment) OwnFindings() (more, lost gtidset.Set) {
	if !p.Chain.HasRole(SiteStandby) {
		return more, lost
	}
	for _, s := range p.Chain.Servers {
		f := p.seen[s.Name].facts
		if f == nil || !p.Up(s.Name) || f.UUID != s.UUID {
			continue
		}
		if s.Standing == In && !f.Open() {
			more = more.Union(f.Executed.OfServer(f.UUID))
		}
		if s.Seat == Master {
			lost = lost.Union(p.lostOwnAtMaster().Minus(p.Chain.Site.Errants().Unread()))
		} else {
			lost = lost.Union(p.Chain.lostOwn(s, f).Minus(s.Errants().Reused()))
		}
	}
	return more.Minus(p.Chain.Site.Errants().own()), lost
}

// describeLostOwn describes a standby's replica that has lost transactions of its own which the master has, or returns "".
func (s checkTarget) describeLostOwn() string {
	chain := s.fitness.chain
	lost := chain.lostOwn(*s.server, s.facts)
	if lost.Empty() {
		return ""
	}
	needed := chain.Opened
	if master := s.fitness.byName(chain.Master()); master != nil {
		needed = needed.Union(master.facts.Executed)
	}
	if lost = lost.Common(needed); lost.Empty() {
		return ""
	}
	return fmt.Sprintf("it has lost %s of its own, which replication does not bring back: %s", Transactions(lost.Count()), lost)
}

// whyMasterLostOwn describes a standby's master that has lost transactions of its own which a replica has, or returns "". MySQL does not
// let that replica connect.
func (p *Assessment) whyMasterLostOwn() string {
	lost := p.lostOwnAtMaster().Common(p.executedInRotation())
	if lost.Empty() {
		return ""
	}
	return fmt.Sprintf("%s has lost %s of its own that a replica has (%s): run \"failoverd peer rejoin %s\"", p.master.Name,
		Transactions(lost.Count()), lost, p.Chain.Product)
}
