package sites

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// learnForeignEvents stores which scheduled events are disabled at the master of a foreign peer. Replication disables every event at the
// standby, so the cut-over could not tell which of them must stay so.
func (p *product) learnForeignEvents(ctx context.Context, seen *topology.Assessment) error {
	far := seen.Chain.Site.MasterOf(seen.Peer)
	if !far.Answers() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	p.connect(seen.Chain, topology.PeerServer(far.Addr))
	events, err := p.master.DisabledEvents(ctx)
	if err != nil {
		return err
	}
	return p.storeDisabledEvents(ctx, seen.Chain, events)
}

// storeDisabledEvents commits the peer's disabled events, if the standby knows others.
func (p *product) storeDisabledEvents(ctx context.Context, chain topology.Chain, events []string) error {
	if slices.Equal(events, chain.DisabledEvents) {
		return nil
	}
	return p.propose(ctx, journal.Command{Events: &journal.SetDisabledEvents{Product: chain.Product, Epoch: chain.Epoch, Disabled: events}})
}
