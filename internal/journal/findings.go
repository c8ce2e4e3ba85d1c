package journal

import (
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Found notes what the leader found at the servers of a chain.
type Found struct {
	Product string `json:"product"`
	Epoch   uint64 `json:"epoch"`
	topology.Findings
}

// found adds doubt, and never takes it away.
func (s *State) found(p *Product, index uint64, c Command) error {
	f := c.Found
	if p.Chain.Epoch != f.Epoch {
		return fmt.Errorf("findings of epoch %d, the chain is at %d: %w", f.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.UnknownAckers, p.Chain.Outsiders = f.UnknownAckers, f.Outsiders
	if f.Channels != nil {
		p.Chain.Channels = f.Channels
	}
	p.each(func(server *topology.Server) {
		now, news := f.Servers[server.Name]
		if !news {
			return
		}
		if server.Unsynced && server.Process != "" && now.Process != server.Process && p.Chain.IsAcker(server.Name) {
			s.record(Entry{ID: index, At: c.At, Product: f.Product, What: "acker caught up", Actor: c.Actor, Epoch: f.Epoch, To: server.Name,
				Why: "it restarted, and has received again what it may have lost of its relay log"})
		}
		server.Barred, server.LinkTLS = now.Barred, now.LinkTLS
		server.Process, server.Unsynced, server.CommitDelay = now.Process, now.Unsynced, now.CommitDelay
		if server.Suspect == nil && now.Suspect != nil {
			doubt := *now.Suspect
			doubt.Since, server.Suspect = c.At, &doubt
			s.record(Entry{ID: index, At: c.At, Product: f.Product, What: "data doubted", Actor: c.Actor, Epoch: f.Epoch, To: server.Name,
				Why: doubt.Why})
		}
	})
	return nil
}

// cloned gives a server the doubt of its donor, which is named by its address, in place of its own.
func (p *Product) cloned(name, donor string, at time.Time) {
	var doubt *topology.Suspicion
	for _, s := range p.Chain.Servers {
		if s.Addr() == donor && s.Suspect != nil {
			doubt = s.Suspect.Inherited("it was cloned from " + s.Name)
			doubt.Since = at
		}
	}
	p.each(func(s *topology.Server) {
		if s.Name == name {
			s.Suspect, s.Relaxed = doubt, ""
		}
	})
}

// relaxing notes which processes a plan lets commit without syncs. An earlier note stays: a restart since then is a doubt.
func (p *Product) relaxing(plan promote.Plan) {
	for _, step := range plan.Steps {
		if step.Goal != promote.Relaxed {
			continue
		}
		p.each(func(s *topology.Server) {
			if s.Name == step.Server && s.Relaxed == "" {
				s.Relaxed = step.Process
			}
		})
	}
}

// durable notes that a server, which is now this process, syncs each commit again.
func (p *Product) durable(name, process string, at time.Time) {
	p.each(func(s *topology.Server) {
		if s.Name != name {
			return
		}
		if doubt := s.RelaxedDoubt(process); doubt != nil && s.Suspect == nil {
			doubt.Since, s.Suspect = at, doubt
		}
		s.Relaxed = ""
	})
}

// doubtBesideMaster follows the promotion of a doubted server, which only a person can order. Its data is the chain's
// from then on, and all others may differ from it.
func (p *Product) doubtBesideMaster(at time.Time) {
	master, _ := p.Chain.At(topology.Master)
	if master.Suspect == nil {
		return
	}
	doubt := master.Suspect.Inherited("it was not compared with the new master " + master.Name)
	doubt.Since = at
	p.each(func(s *topology.Server) {
		if s.Suspect = doubt; s.Name == master.Name {
			s.Suspect = nil
		}
	})
}
