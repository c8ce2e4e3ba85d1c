package journal

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// SetPeer is the command that names a product's site and its peer. It never changes the role of a site that has one.
type SetPeer struct {
	Product string `json:"product"`
	// Site gives Name and Peer. Role and Baton count only for a product without a peer. With nil, a writing site forgets its peer.
	Site *topology.Site `json:"site,omitempty"`
}

// SetPeerFindings is the command that stores what the leader has seen of the peer. Zero values change nothing.
type SetPeerFindings struct {
	Product   string             `json:"product"`
	Epoch     uint64             `json:"epoch"`
	FarWriter topology.FarWriter `json:"farWriter,omitzero"`
	UUIDs     map[string]string  `json:"uuids,omitempty"`
	// Opened is what the master of a standby has executed, where the journal knows nothing of its data yet.
	Opened gtidset.Set `json:"opened,omitzero"`
	// Confirmed is true if the peer has answered as the standby.
	Confirmed bool `json:"confirmed,omitempty"`
	// HasBase is true if the peer has all of topology.Site.Base.
	HasBase bool `json:"hasBase,omitempty"`
	// Own adds to topology.Site.Own. Lost is the part of it that its servers lack now.
	Own  gtidset.Set `json:"own,omitzero"`
	Lost gtidset.Set `json:"lost,omitzero"`
	// Filtered adds to the master's topology.Server.Filtered.
	Filtered gtidset.Set `json:"filtered,omitzero"`
	// CA replaces topology.Site.PeerCA. Late adds to topology.Site.Late.
	CA   string              `json:"ca,omitempty"`
	Late topology.LateWrites `json:"late,omitzero"`
	// LogFilter sets topology.Site.LogFilter. MemoryTables replaces topology.Site.MemoryTables, also by an empty list.
	LogFilter    string   `json:"logFilter,omitempty"`
	MemoryTables []string `json:"memoryTables,omitzero"`
}

// applyPeer names the product's site and peer, or forgets them.
func (s *State) applyPeer(p *Product, index uint64, c Command) error {
	was, want, product := p.Chain.Site, c.Peer.Site, c.Peer.Product
	entry := Entry{ID: index, At: c.At, Product: product, What: "peer removed", Actor: c.Actor, Via: c.Via, Epoch: p.Chain.Epoch}
	switch {
	case p.Open != nil && (p.Open.Plan.Kind != promote.Rebuild || want == nil || was == nil && want.Role != topology.SiteWriting):
		return fmt.Errorf("product %s: plan %d (%s) is open: %w", product, p.Open.Plan.ID, p.Open.Plan.Kind, ErrStale)
	case want == nil && was != nil && (p.Chain.Standby() || was.Opening || was.Unconfirmed):
		return fmt.Errorf("site %s does not write, and would without its peer: switch to it first", was.Name)
	case want == nil:
		if was != nil {
			p.Chain.Site, p.Chain.LastTerm = nil, new(was.Baton.Term)
		}
		s.appendHistory(entry)
		return nil
	case was != nil && was.Name != want.Name:
		return fmt.Errorf("this site is named %s, and the batons in its binary log have that name", was.Name)
	}
	if err := want.Validate(p.Chain.Servers); err != nil {
		return err
	}
	if was == nil {
		p.Chain.Site = &topology.Site{Name: want.Name, Role: topology.SiteWriting, Baton: want.Baton}
		if want.Role != topology.SiteWriting {
			p.stopWriting(topology.SiteStandby, want.Baton)
		}
	}
	p.Chain.UpdateSite(func(site *topology.Site) { site.Peer, site.Late.Host, site.Late.First = want.Peer, "", "" })
	entry.What, entry.Why = "peer set", fmt.Sprintf("site %s is %s; %s is at %s", want.Name, p.Chain.Site.Role, want.Peer,
		strings.Join(want.Peer.Hosts, ", "))
	s.appendHistory(entry)
	return nil
}

// applyPeerFindings stores what the leader has seen of the peer.
func (s *State) applyPeerFindings(p *Product, _ uint64, c Command) error {
	f := c.PeerFound
	if p.Chain.Site == nil || p.Chain.Epoch != f.Epoch {
		return fmt.Errorf("findings about the peer of epoch %d, the chain is at %d: %w", f.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.UpdateSite(func(site *topology.Site) {
		if site.Unconfirmed = site.Unconfirmed && !f.Confirmed; f.UUIDs != nil {
			site.PeerUUIDs = f.UUIDs
		}
		if site.PeerCA = cmp.Or(f.CA, site.PeerCA); site.Role == topology.SiteWriting {
			site.Late = topology.LateWrites{Host: cmp.Or(site.Late.Host, f.Late.Host), First: cmp.Or(site.Late.First, f.Late.First),
				Read: site.Late.Read.Union(f.Late.Read)}
		}
	})
	if p.Chain.HasRole(topology.SiteStandby) {
		p.Chain.UpdateSite(func(site *topology.Site) {
			site.LogFilter = cmp.Or(site.LogFilter, f.LogFilter)
			if f.MemoryTables != nil {
				site.MemoryTables = append([]string(nil), f.MemoryTables...) // nil if empty, as after a snapshot of the journal
			}
		})
	}
	if f.HasBase {
		p.Chain.Errants().RecordForkEnded()
	}
	if p.Chain.HasRole(topology.SiteStandby) && p.Chain.Opened.Empty() {
		p.Chain.Opened = f.Opened
	}
	if p.Chain.Standby() {
		p.Chain.Errants().RecordOwn(f.Own, f.Lost, f.Filtered)
	}
	p.recordFarWriter(f.FarWriter)
	return nil
}

// recordFarWriter begins an epoch if a site that does not write has a new writer to publish.
func (p *Product) recordFarWriter(writer topology.FarWriter) {
	if p.Chain.Standby() && writer.Addr != "" && writer != p.Chain.Site.FarWriter {
		p.Chain.UpdateSite(func(site *topology.Site) { site.FarWriter = writer })
		p.Chain.Epoch++
	}
}

// checkSiteUnchanged returns ErrStale for a plan that was made when the site had another role or baton.
func (p *Product) checkSiteUnchanged(plan promote.Plan) error {
	if was, now := plan.Site, p.Chain.Site; (was != nil || now != nil && plan.Kind.Promotes()) &&
		(was == nil || now == nil || was.Role != now.Role || was.Baton != now.Baton) {
		return fmt.Errorf("product %s: the role of the site has changed since the plan was made: %w", plan.Product, ErrStale)
	}
	return nil
}

// applySiteEffect updates the site of a product with a peer for a finished step.
func (p *Product) applySiteEffect(step promote.Step, note promote.Note, at time.Time) {
	server, _ := p.Chain.Server(step.Server)
	master, errants := step.Server == p.Chain.Master(), p.Chain.Errants()
	switch step.Goal {
	case promote.HandedOver:
		p.stopWriting(topology.SiteStandby, step.Baton)
		p.Chain.UpdateSite(func(site *topology.Site) { site.Gave, site.Shared = !site.Peer.Foreign(), note.Cut })
		p.Chain.Opened = note.Cut
	case promote.PeerOpened:
		p.recordFarWriter(note.FarWriter)
	case promote.SiteFenced:
		p.stopWriting(topology.SiteFenced, step.Baton)
		if p.Open.Plan.Purpose == promote.Exercises {
			p.Chain.UpdateSite(func(site *topology.Site) { site.Exercise = true })
		}
	case promote.TakenOver:
		if p.startWriting(step, note.Cut); note.Events != nil {
			p.Chain.DisabledEvents = note.Events
		}
	case promote.Writable:
		if master && p.Chain.Site.Opening {
			p.endOpening()
			p.Chain.Epoch++
			p.appendCut(topology.Cut{Server: server.Name, UUID: server.UUID, GTIDs: p.Chain.Opened, At: at})
		}
	case promote.SurplusRead:
		errants.RecordSurplusRead(step.Server, note.Reading())
		if master && !note.Errant.Empty() {
			p.Chain.UpdateSite(func(site *topology.Site) { site.Role, site.Gave = topology.SiteFenced, false })
		}
	case promote.Saved:
		if master { // its data is about to be replaced
			p.Chain.Opened = gtidset.Set{}
		}
	case promote.PeerCloned:
		p.recordClone(step.Server, "", p.OpenedAt)
		errants.RecordReplacedByPeer(step.Server)
		p.forgetUnreplicated()
		// No later plan may take a present clone for its own: a replica's has the master's former data, and this one may have a surplus.
		p.Chain.UpdateServers(func(s *topology.Server) { s.CloneMark = "" })
	case promote.Rejoined:
		errants.RecordRejoined(note.Cut.Union(note.HighWater))
		p.Chain.Epoch++ // the backups may hold a surplus, which no restore must bring back
		p.appendCut(topology.Cut{Server: server.Name, From: server.UUID, GTIDs: note.Cut.Union(note.HighWater).Minus(errants.Saved()), At: at})
		p.Chain.UpdateSite(func(site *topology.Site) {
			site.Role, site.Baton, site.Gave = topology.SiteStandby, site.Baton.Highest(note.HighWater), false
			site.Shared, site.Exercise = note.HighWater, false
		})
		p.Chain.Opened = note.Cut
		p.Chain.UpdateServers(func(s *topology.Server) {
			if s.Seat == topology.Master {
				s.CloneMark = ""
			}
		})
	}
}

// stopWriting takes the right to write from the site. Its replicas keep semi-sync on until the rules switch it off.
func (p *Product) stopWriting(role topology.SiteRole, baton topology.Baton) {
	for _, s := range p.Chain.Servers {
		if p.Chain.IsAcker(s.Name) || s.Name == p.Chain.NextAcker() {
			p.markArmed(s.Name)
		}
	}
	p.Chain.Opened = p.Chain.Opened.Union(p.Chain.Mark())
	p.Chain.DisabledEvents = nil // the peer may enable them
	p.Chain.Ackers, p.Chain.Acks, p.Chain.HighWater = nil, 0, gtidset.Set{}
	p.Chain.UpdateSite(func(site *topology.Site) {
		site.Role, site.Baton, site.Gave, site.Opening, site.Unconfirmed = role, baton, false, false, false
		site.Late = topology.LateWrites{}
	})
	p.Chain.Errants().RecordForkEnded()
}

// startWriting gives the site the right to write, together with its first ackers. They and the master have the set cut.
func (p *Product) startWriting(step promote.Step, cut gtidset.Set) {
	p.Chain.UpdateSite(func(site *topology.Site) {
		site.Role, site.Baton, site.Opening = topology.SiteWriting, step.Baton, true
		site.Gave, site.Shared, site.Unconfirmed = false, gtidset.Set{}, false
	})
	p.forgetUnreplicated()
	p.Chain.Errants().RecordTakenOver(cut, p.Open.Plan.Purpose == promote.ForcesSite)
	p.moveDoubtToReplicas(p.OpenedAt)
	p.Chain.Ackers, p.Chain.Acks, p.Chain.Opened = step.Others, min(1, len(step.Others)), cut
	if len(step.Others) > 0 {
		p.Chain.HighWater = cut
	}
}

// forgetUnreplicated ends what a standby knew against its data, when that data is replaced or becomes the reference.
func (p *Product) forgetUnreplicated() {
	p.Chain.UpdateSite(func(site *topology.Site) {
		site.LogFilter = ""
		site.MemoryTables = nil
	})
}

// endOpening lets a site that has taken over publish its own master.
func (p *Product) endOpening() {
	if p.Chain.HasRole(topology.SiteWriting) {
		p.Chain.UpdateSite(func(site *topology.Site) { site.Opening, site.FarWriter = false, topology.FarWriter{} })
	}
}
