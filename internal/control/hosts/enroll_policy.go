package hosts

import (
	"context"
	"reflect"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// withRestoredPolicy returns chain with the policy from the backup that the product's first server was restored from. A policy that an
// operator has changed since is kept. before is the chain without the newly enrolled server, or nil for a new product.
func withRestoredPolicy(state *journal.State, before *topology.Chain, chain topology.Chain) topology.Chain {
	for _, t := range slices.Backward(state.Tokens) {
		if t.Product != chain.Product || t.Host == nil || t.Host.Policy == nil || before == nil && !t.Host.First {
			continue
		}
		if before == nil || reflect.DeepEqual(before.Policy, before.ClampPolicy(*t.Host.Policy)) {
			chain.Policy = chain.ClampPolicy(*t.Host.Policy)
		}
		break
	}
	return chain
}

// initialWriteProbe returns the write probe interval for a new product. It is 0 if the master has no heartbeat table, as when an earlier
// release has prepared it.
func (s *Service) initialWriteProbe(ctx context.Context, chain topology.Chain) topology.Duration {
	findings, _ := s.doctor.Examine(ctx, chain)
	if slices.ContainsFunc(findings, func(f api.Finding) bool {
		return f.Server == chain.Master() && f.Check == "heartbeat-table" && f.Level == api.LevelError
	}) {
		return 0
	}
	return chain.Policy.WriteProbe
}
