package watcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// peerHold is a standby's announcement to its proxies that the peer is about to close its master.
type peerHold struct {
	epoch uint64 // 0 while there is none
	since time.Time
}

// maxPeerHold is how long a standby ticks fast for an announced switch.
const maxPeerHold = 10 * time.Second

// tendSite signals to the peer, and records what it has shown. noted is true if the stored chain changed. open is the plan in progress.
func (m *Controller) tendSite(ctx context.Context, c *topology.Assessment, open *promote.Progress) (noted bool, err error) {
	if c.Chain.Site == nil {
		return false, nil
	}
	m.env.World(c.Chain).TellPeer(c.Chain, m.signal(ctx, c, open))
	found, news := peerFindings(c, open == nil)
	if !news && found.Own.Empty() && found.Filtered.Empty() {
		return false, nil
	}
	err = m.env.Propose(ctx, journal.Command{At: c.Now, Actor: "failoverd", PeerFound: &found})
	if err != nil && !errors.Is(err, journal.ErrStale) {
		return false, fmt.Errorf("note the peer of %s: %w", m.product, err)
	}
	if err == nil && found.FarWriter.Addr != "" {
		m.logEvent("far writer changed", false, "writer", found.FarWriter.Addr)
		return true, m.env.World(c.Chain).Publish(ctx, m.product)
	}
	return news && err == nil, nil
}

// signal returns what the peer is to be told. A standby first passes the peer's announcement of a switch on to its own proxies.
func (m *Controller) signal(ctx context.Context, c *topology.Assessment, open *promote.Progress) topology.Signal {
	if !c.Chain.Standby() {
		m.hold = peerHold{}
		return c.Chain.Site.WritingSignal()
	}
	world, far := m.env.World(c.Chain), c.Peer.Master()
	resumed := far.Signal == topology.SignalWrites && far.Writable && far.Addr == c.Chain.Site.FarWriter.Addr
	if m.hold.epoch == c.Chain.Epoch && resumed {
		world.WithdrawSwitchover(m.product, c.Chain.Epoch)
	}
	if m.hold.epoch != c.Chain.Epoch || resumed || c.Now.Sub(m.hold.since).Abs() > maxPeerHold {
		m.hold = peerHold{}
	}
	if c.Chain.Site.Exercise {
		return topology.SignalTests
	}
	if open != nil && open.Plan.Rule == topology.RuleGTIDsReusable { // its empty transactions look like a surplus until they are checked
		return topology.SignalBurns
	}
	if open != nil && (open.Plan.Kind.Promotes() || open.Plan.Kind == promote.SiteChange) || !couldTakeOver(c) {
		return topology.SignalStandby
	}
	asked := far.Signal == topology.SignalCloses || far.Signal == topology.SignalOffers && open == nil && c.BurnsAtOffer().Empty()
	if m.hold.epoch == 0 && (asked || far.Signal == topology.SignalOffers && open != nil && open.Plan.Kind == promote.Rebuild) {
		world.AnnounceSwitchover(ctx, m.product, c.Chain.Epoch)
		m.hold = peerHold{c.Chain.Epoch, c.Now}
	}
	if m.hold.epoch != 0 {
		return topology.SignalHolds
	}
	return topology.SignalReady
}

// couldTakeOver reports whether the standby is ready. It also uses probes from before the last plan, or every repair would withdraw that.
func couldTakeOver(c *topology.Assessment) bool {
	all := c.Case
	all.Settled = 0
	return len(promote.WhyNotTakeOver(all.Assess())) == 0
}

// peerFindings returns what the journal does not know of the peer yet. idle is true if no plan is in progress. Own and Filtered are no
// news: they grow with every stray write, and must not put off the plan that stops those.
func peerFindings(c *topology.Assessment, idle bool) (found journal.SetPeerFindings, news bool) {
	site, uuids := c.Chain.Site, map[string]string{}
	found = journal.SetPeerFindings{Product: c.Chain.Product, Epoch: c.Chain.Epoch}
	for _, h := range c.Peer {
		if uuid := cmp.Or(h.UUID, site.PeerUUIDs[h.Addr]); uuid != "" {
			uuids[h.Addr] = uuid
		}
	}
	if len(uuids) > 0 && !maps.Equal(uuids, site.PeerUUIDs) {
		found.UUIDs = uuids
	}
	if h, writes := site.Writer(c.Peer); writes && c.Chain.Standby() && site.FarWriter != (topology.FarWriter{Addr: h.Addr, UUID: h.UUID}) {
		found.FarWriter = topology.FarWriter{Addr: h.Addr, UUID: h.UUID}
	}
	master, _ := c.Chain.At(topology.Master)
	if f, _ := c.Facts(master.Name); f != nil && idle && site.Role == topology.SiteStandby && c.Chain.Opened.Empty() && f.UUID == master.UUID {
		found.Opened = f.Executed
	}
	found.Confirmed = site.Unconfirmed && site.WhyNotOpen(c.Peer, c.HighestBaton().GTID()) == ""
	found.HasBase = !site.Errants().Base().Empty() && c.Peer.Master().Executed.Contains(site.Errants().Base())
	if idle {
		found.Own, found.Lost = c.OwnFindings()
		found.Filtered = c.FilteredSurplus()
	}
	return found, found.UUIDs != nil || found.FarWriter.Addr != "" || !found.Opened.Union(found.Lost).Empty() ||
		found.Confirmed || found.HasBase
}
