package control

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

// Leave prepares for a host to leave the installation. It sets mode observe (no automatic changes) and switches semi-sync off for the
// product of the host's MySQL server. If the Raft majority depends on the host's watcher, it does so for all products. The products stay in
// the inventory, so web servers keep their master. When Leave succeeds, none of these products has a plan in progress.
func (s *Service) Leave(ctx context.Context, by Caller, ask api.LeaveRequest) (api.LeaveReply, error) {
	if err := s.watcher.Confirm(ctx); err != nil { // a deposed leader may name a former master
		return api.LeaveReply{}, InternalError(err)
	}
	reply, products, err := s.dependentProducts(ctx, by, ask.UUID)
	if err != nil {
		return reply, err
	}
	var departures []serverRemoval
	for _, p := range products {
		if needsRelease(s.watcher.State(), p) {
			departures, reply.Released = append(departures, removalOfAllServers(p)), append(reply.Released, p.Chain.Product)
		}
	}
	if !ask.DryRun {
		// What a release leaves undone at a server, that server's own leave does.
		if _, err := forEachRemoval(departures, func(d serverRemoval) ([]string, error) { return s.switchSemiSyncOff(ctx, by, d) }); err != nil {
			return reply, InternalError(err)
		}
	}
	if reply.Server != "" {
		p, err := s.Product(products[0].Chain.Product) // a failover may have ended meanwhile
		if err != nil {
			return reply, err
		}
		reply.Master = p.Chain.Master()
	}
	return reply, nil
}

// dependentProducts returns the products that depend on the MySQL server with this UUID or, if uuid is empty, on the calling watcher. reply
// has only the server's name.
func (s *Service) dependentProducts(ctx context.Context, by Caller, uuid string) (reply api.LeaveReply, products []*journal.Product,
	err error) {
	if uuid != "" {
		p, server, err := s.callingServer(by, uuid)
		if p == nil {
			return reply, nil, err
		}
		return api.LeaveReply{Server: server.Name}, []*journal.Product{p}, nil
	}
	if by.Identity.Role != pki.RoleWatcher {
		return reply, nil, api.BadRequestf("uuid is missing: only a watcher leaves without one")
	}
	watchers := s.StatusFor(ctx, by, api.Filter{}).Answering()
	others := slices.DeleteFunc(slices.Clone(watchers.Answer), func(id string) bool { return id == by.Identity.Name })
	if len(others) > watchers.Voters()/2 {
		return reply, nil, nil
	}
	state := s.watcher.State()
	for _, name := range state.Names() {
		products = append(products, state.Products[name])
	}
	return reply, products, nil
}

// needsRelease reports whether failoverd must let go of the product before a host leaves: failoverd still manages the product, or has left
// its master waiting for semi-sync acknowledgements.
func needsRelease(state *journal.State, p *journal.Product) bool {
	waits := p.Chain.Policy.Durability == topology.SemiSync && !p.Chain.Alone() && (p.Chain.Epoch > 1 || state.HasRunPlan(p.Chain.Product))
	return waits || p.Chain.Mode == topology.Auto || p.Open != nil
}

// removalOfAllServers returns the removal of the whole product, with all its servers.
func removalOfAllServers(p *journal.Product) serverRemoval {
	d := serverRemoval{product: p.Chain.Product, whole: true}
	for _, server := range p.Chain.Servers {
		d.servers = append(d.servers, server.Name)
	}
	return d
}
