package journal

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// Found notes what the leader found at the servers of a chain.
type Found struct {
	Product string `json:"product"`
	Epoch   uint64 `json:"epoch"`
	topology.Findings
}

// found adds doubt, and never takes it away.
func (s *State) found(index uint64, c Command) error {
	f := c.Found
	p, err := s.product(f.Product)
	if err != nil {
		return err
	}
	if p.Chain.Epoch != f.Epoch {
		return fmt.Errorf("findings of epoch %d, the chain is at %d: %w", f.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.UnknownAckers, p.Chain.Outsiders = f.UnknownAckers, f.Outsiders
	p.each(func(server *topology.Server) {
		now, news := f.Servers[server.Name]
		if !news {
			return
		}
		server.Barred, server.LinkTLS = now.Barred, now.LinkTLS
		if server.Suspect == nil && now.Suspect != nil {
			doubt := *now.Suspect
			doubt.Since, server.Suspect = c.At, &doubt
			s.record(Entry{ID: index, At: c.At, Product: f.Product, What: "data doubted", Actor: c.Actor, Epoch: f.Epoch, To: server.Name, Why: doubt.Why})
		}
	})
	return nil
}
