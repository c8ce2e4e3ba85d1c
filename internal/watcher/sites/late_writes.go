package sites

import (
	"context"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// findLateWrites records the writes of a foreign peer that a writing site lacks. executed is what its master has.
func (p *product) findLateWrites(ctx context.Context, seen *topology.Assessment, executed gtidset.Set) error {
	chain := seen.Chain
	if chain.Site.Opening {
		return nil
	}
	for _, h := range seen.Peer.Answering() {
		set := h.Executed.Minus(executed).Minus(chain.Opened).Minus(h.Purged).Minus(chain.Site.Late.Read).Minus(p.read)
		for _, s := range chain.Servers { // the way back brings them before the next probe shows them here
			set = set.WithoutServer(s.UUID)
		}
		if set.Empty() {
			continue
		}
		what, err := p.WriteAtPeer(ctx, chain, h, set)
		if err != nil {
			return err
		}
		if what != "" {
			return p.propose(ctx, journal.Command{PeerFound: &journal.SetPeerFindings{Product: chain.Product, Epoch: chain.Epoch,
				Late: topology.LateWrites{Host: h.Addr, First: what, Read: set}}})
		}
		p.read = p.read.Union(set)
	}
	return nil
}
