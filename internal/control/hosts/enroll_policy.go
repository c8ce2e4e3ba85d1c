package hosts

import (
	"reflect"
	"slices"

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
