package journal

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// SetFindings is the command that stores what the leader's probes found at a chain's servers, such as restarts or possibly wrong data.
type SetFindings struct {
	Product string `json:"product"`
	Epoch   uint64 `json:"epoch"`
	topology.Findings
}

// applyFindings stores what the leader's probes found at a chain's servers. It may flag a server's data as possibly wrong, but never clears
// that flag.
func (s *State) applyFindings(p *Product, index uint64, c Command) error {
	f := c.Found
	if p.Chain.Epoch != f.Epoch {
		return fmt.Errorf("findings of epoch %d, the chain is at %d: %w", f.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.UnknownAckers, p.Chain.Outsiders = f.UnknownAckers, f.Outsiders
	if f.Channels != nil {
		p.Chain.Channels = f.Channels
	}
	p.endStop(f.StopEnded)
	if len(f.Decided) > 0 && p.Chain.Last != nil {
		p.Chain.Last = p.Chain.Last.Without(f.Decided)
	}
	p.compareAfterCascades(f.Findings)
	p.Chain.UpdateServers(func(server *topology.Server) {
		now, news := f.Servers[server.Name]
		if !news {
			return
		}
		if server.Unsynced && server.Process != "" && now.Process != server.Process && p.Chain.IsAcker(server.Name) {
			s.appendHistory(Entry{ID: index, At: c.At, Product: f.Product, What: "acker caught up", Actor: c.Actor, Epoch: f.Epoch, To: server.Name,
				Why: "it restarted, and has received again what it may have lost of its relay log"})
		}
		server.Barred, server.LinkTLS = now.Barred, now.LinkTLS
		server.Process, server.Unsynced, server.CommitDelay = now.Process, now.Unsynced, now.CommitDelay
		server.CleanClone, server.DoubtedCrash = cmp.Or(now.CleanClone, server.CleanClone), cmp.Or(now.DoubtedCrash, server.DoubtedCrash)
		server.Corruption = now.Corruption
		server.CascadesAlone = now.CascadesAlone
		if server.Doubt == nil && now.Doubt != nil {
			doubt := *now.Doubt
			doubt.Since, server.Doubt = c.At, &doubt
			// A replica of one that differs is compared again, when mode auto has given it another source.
			server.Uncompared = server.Uncompared || p.Chain.Mode != topology.Auto && slices.ContainsFunc(p.Chain.Servers, differs)
			s.appendHistory(Entry{ID: index, At: c.At, Product: f.Product, What: "data doubted", Actor: c.Actor, Epoch: f.Epoch, To: server.Name,
				Why: doubt.Why})
		}
	})
	return nil
}

// compareAfterCascades has the replicas compared, if the findings show that the master no longer cascades otherwise than they do.
func (p *Product) compareAfterCascades(f topology.Findings) {
	master, _ := p.Chain.At(topology.Master)
	now, news := f.Servers[master.Name]
	if !master.CascadesAlone || !news || now.CascadesAlone {
		return
	}
	p.Chain.UpdateServers(func(s *topology.Server) { s.Uncompared = s.Seat != topology.Master })
}

func differs(s topology.Server) bool { return s.Doubt != nil && s.Doubt.Differs }

// recordDoubt doubts the data of the named server, unless doubt is nil or the server is doubted already. That it has data
// of its own outranks an earlier doubt.
func (p *Product) recordDoubt(name string, doubt *topology.Suspicion, at time.Time) {
	if doubt == nil {
		return
	}
	dated := *doubt
	dated.Since = at
	p.Chain.UpdateServers(func(s *topology.Server) {
		if s.Name == name && (s.Doubt == nil || doubt.Surplus && !s.Doubt.Surplus) {
			s.Doubt = &dated
		}
	})
}

// recordClone records that the named server was cloned from the server at the address donor. Its data is then flagged as possibly wrong,
// or as not yet compared, only if the donor's data is.
func (p *Product) recordClone(name, donor string, at time.Time) {
	p.Verification = p.Verification.afterClone(p.Chain, name, donor)
	var doubt *topology.Suspicion
	uncompared, unchecked := false, ""
	unproved := ""
	for _, s := range p.Chain.Servers {
		if s.Addr() == donor && s.Seat != topology.Master {
			uncompared, unchecked = s.Uncompared, s.Unchecked
			unproved = s.Unproved
		}
		if s.Addr() == donor && s.Doubt != nil {
			doubt = s.Doubt.Inherited("it was cloned from " + s.Name)
			doubt.Since = at
		}
	}
	p.Chain.UpdateServers(func(s *topology.Server) {
		if s.Name == name {
			s.Doubt, s.DoubtedCrash, s.Relaxed, s.Uncompared, s.Unchecked = doubt, "", "", uncompared, unchecked
			s.Unproved = unproved
			s.Corruption.What = ""
		}
	})
}

// moveDoubtToReplicas runs after a promotion. If an operator has promoted a server whose data was flagged as possibly wrong, that data is
// now the reference. So the flag moves from the new master to all other servers.
func (p *Product) moveDoubtToReplicas(at time.Time) {
	master, _ := p.Chain.At(topology.Master)
	if master.Doubt == nil || master.Doubt.Corrupt { // a damaged page makes no row wrong
		return
	}
	doubt := &topology.Suspicion{Since: at, Why: "it was not compared with the new master " + master.Name + ", whose rows may be others"}
	p.Chain.UpdateServers(func(s *topology.Server) {
		if s.Name == master.Name {
			s.Doubt = nil
			return
		}
		s.Uncompared = s.Uncompared || differs(*s) // the new doubt does not say that it may have data of its own
		s.Doubt = doubt
	})
}

// markUncompared runs after the promotion of a server that was not known to have the data of former, the master before it. Its data is
// now the reference, so what was known of the other servers holds no more. If all replicas were found alike, that is only the former
// master.
func (p *Product) markUncompared(former string) {
	master, _ := p.Chain.At(topology.Master)
	p.Chain.UpdateServers(func(s *topology.Server) {
		s.Unproved = cmp.Or(master.Unproved, s.Unproved)
		switch {
		case s.Name == master.Name:
			s.Uncompared, s.Unchecked = false, ""
			s.Unproved = ""
		case s.Name == former || master.Uncompared || master.Unchecked != "" || master.Doubt != nil:
			s.Uncompared = true
		}
	})
}
