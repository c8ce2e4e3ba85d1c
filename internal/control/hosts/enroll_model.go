package hosts

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// ProfileFunc reads how a MySQL server of the product is configured. Without withSQL it hides the SQL that variables hold.
type ProfileFunc func(ctx context.Context, product string, server topology.Server, withSQL bool) (api.Profile, error)

// mostModels is how many servers are tried, so that the reply comes before the host gives up.
const mostModels = 2

// readModel returns the configuration that the named host's MySQL server gets if it is empty.
func (s *Service) readModel(ctx context.Context, product, host string, dryRun bool) *api.Model {
	servers, waits := modelsFor(s.watcher.State(), product, host)
	if waits != "" {
		return &api.Model{Why: waits, Later: true}
	}
	var failures []string
	for _, server := range servers[:min(len(servers), mostModels)] {
		profile, err := s.readProfile(ctx, product, server, !dryRun)
		if err == nil {
			return &api.Model{Server: server.Name, Profile: profile}
		}
		failures = append(failures, fmt.Sprintf("%s (%s): %v", server.Name, server.Addr(), err))
	}
	if len(failures) == 0 {
		return &api.Model{Why: "no other server of " + product + " is in rotation"}
	}
	return &api.Model{Why: strings.Join(failures, "; ")}
}

// modelsFor returns the servers that the host's server may be made like, the best first. waits says why there is none yet.
func modelsFor(state *journal.State, product, host string) (servers []topology.Server, waits string) {
	p := state.Products[product]
	if p == nil {
		chain, waits := chainWithServer(state, product, topology.Server{}, true)
		if waits != "" {
			return nil, waits
		}
		return chain.Servers[:1], ""
	}
	for _, seat := range []topology.Seat{topology.Master, topology.Candidate, topology.Slave} {
		servers = append(servers, slices.DeleteFunc(slices.Clone(p.Chain.Servers), func(s topology.Server) bool {
			return s.Seat != seat || s.Name == host || seat != topology.Master && s.Standing != topology.In
		})...)
	}
	return servers, ""
}
