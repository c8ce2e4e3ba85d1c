package topology

import "github.com/failoverd/failoverd/internal/topology/gtidset"

// What a site that does not write has and its peer lacks is its *surplus*. That is unread (Site.Unread while it is in the relay log),
// harmless (Site.Harmless), or has rows (Site.Surplus) and fences the site. A rejoin saves it, and it is burned just before the site next
// writes. Until then a stray write would take those GTIDs, so Site.Own tells which of its own each server had.

// SiteErrants is the part of Errants that needs only the site's record.
type SiteErrants struct{ site *Site }

// Errants returns what is recorded about the site's surplus.
func (s *Site) Errants() SiteErrants { return SiteErrants{s} }

// Unread returns the transactions that must be read once the master has executed them.
func (e SiteErrants) Unread() gtidset.Set { return e.site.Unread }

// Harmless returns the transactions that the peer lacks, and that change no data.
func (e SiteErrants) Harmless() gtidset.Set { return e.site.Harmless }

// WithRows returns the master's transactions that the peer lacks, and that change data.
func (e SiteErrants) WithRows() gtidset.Set { return e.site.Surplus }

// Base returns what this site had at a forced failover, until the peer is seen to have it.
func (e SiteErrants) Base() gtidset.Set { return e.site.Base }

// own returns the GTIDs that a standby's servers were seen to have executed under their own UUIDs.
func (e SiteErrants) own() gtidset.Set { return e.site.Own }

// HarmlessAtSite returns the harmless transactions of all servers of a site.
func (e Errants) HarmlessAtSite() gtidset.Set { return e.chain.Site.Harmless.Union(e.Harmless()) }

// SurplusOver returns the transactions in held that the peer's writer lacks, and that are not known to be harmless. The writer's own do
// not count: they reach its replicas before it shows them.
func (e Errants) SurplusOver(writer PeerHost, held gtidset.Set) gtidset.Set {
	return WithoutBatons(held.WithoutServer(writer.UUID).Minus(writer.Executed)).Minus(e.HarmlessAtSite()).Minus(e.chain.Burned)
}

// WithoutEarly removes from set, which a standby's replica has and its master lacks, what came from the peer. The feed brings that too.
func (e Errants) WithoutEarly(set gtidset.Set, replica Facts) gtidset.Set {
	if !e.chain.Standby() || set.Empty() {
		return set
	}
	own := set.OfServer(replica.UUID)
	for _, s := range e.chain.Servers {
		own = own.Union(set.OfServer(s.UUID))
	}
	return own.Minus(e.chain.Site.Shared).Minus(e.chain.Burned)
}

// RecordSurplusRead records a reading of what the named server has and the peer lacks. Rows are errant at a replica.
func (e Errants) RecordSurplusRead(name string, r Reading) {
	e.markReused(r.Errant, func(s Server) bool { return s.Name == name && s.Seat != Master })
	e.chain.UpdateSite(func(site *Site) {
		if site.Harmless = site.Harmless.Union(r.Harmless); name != e.chain.Master() {
			return
		}
		if site.Unread = site.Unread.Union(r.Unread).Minus(r.Harmless).Minus(r.Errant); !r.Errant.Empty() {
			site.Surplus = r.Errant
		}
	})
}

// RecordOwn records more GTIDs of a standby's own, those that its servers have lost, and those that a filter keeps out of its master's log.
// A transaction that takes a lost GTID will be read, although that was harmless.
func (e Errants) RecordOwn(own, lost, filtered gtidset.Set) {
	master, _ := e.chain.At(Master)
	e.chain.UpdateSite(func(site *Site) {
		site.Own, site.Unread = site.Own.Union(own), site.Unread.Union(lost.OfServer(master.UUID))
	})
	e.chain.UpdateServers(func(s *Server) {
		if s.Seat == Master {
			s.Filtered = s.Filtered.Union(filtered)
			return
		}
		lost := lost.OfServer(s.UUID)
		s.ReusedGTIDs, s.Harmless = s.ReusedGTIDs.Union(lost), s.Harmless.Minus(lost)
	})
}

// RecordReplacedByPeer records that a clone of the peer has replaced the named master's data.
func (e Errants) RecordReplacedByPeer(name string) {
	e.RecordReplaced(name, gtidset.Set{})
	e.update(name, func(s *Server) { s.Filtered = gtidset.Set{} })
	e.chain.Retired = e.chain.Retired.Union(e.chain.Site.Harmless.Minus(e.chain.Burning))
	e.chain.UpdateSite(func(site *Site) {
		site.Harmless, site.Surplus, site.Unread = gtidset.Set{}, gtidset.Set{}, gtidset.Set{}
	})
}

// RecordRejoined records that the site is the standby again. held is what its master and the peer have.
func (e Errants) RecordRejoined(held gtidset.Set) {
	e.forgetBurn(e.chain.Burned.Minus(held))
	e.chain.UpdateSite(func(site *Site) { site.Surplus = gtidset.Set{} })
}

// RecordTakenOver records that the site begins to write with the set cut, which makes its surplus a part of the product.
func (e Errants) RecordTakenOver(cut gtidset.Set, forced bool) {
	var none, harmless, base gtidset.Set
	switch master, _ := e.chain.At(Master); {
	case e.chain.Site.Peer.Foreign(): // for Site.SkipSQL
		harmless = e.HarmlessAtSite()
	case forced:
		// Empty transactions may come in any order. What a replica has logged itself is not empty there, and it will feed the peer.
		base = WithoutBatons(cut).Minus(e.chain.Burned.OfServer(master.UUID)).Union(e.Harmless())
	}
	e.chain.UpdateSite(func(site *Site) {
		site.Harmless, site.Base, site.Surplus, site.Unread, site.Own = harmless, base, none, none, none
	})
}

// RecordForkEnded records that the peer has all of Base, or that this site writes no more.
func (e Errants) RecordForkEnded() {
	e.chain.UpdateSite(func(site *Site) { site.Base = gtidset.Set{} })
}
