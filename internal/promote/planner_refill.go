package promote

import "github.com/failoverd/failoverd/internal/topology"

// ForRefill plans what comes before an empty server is filled from a copy in an object store: it leaves rotation, so that
// nobody uses it while it is half full, and forgets the source that it had.
func ForRefill(c topology.Case, r topology.Refill) *Plan {
	plan := Plan{Kind: Quarantine, Product: c.Chain.Product, Epoch: c.Chain.Epoch, Rule: topology.RuleServerRebuild, Actor: "failoverd", Target: r.Server,
		Why: r.Server + " has no data, and is filled from a copy in an object store: " + r.Why}
	if s, _ := c.Chain.Server(r.Server); s.Standing != topology.Quarantined {
		plan.Steps = append(plan.Steps, Step{Goal: Standing, Server: r.Server, Standing: topology.Quarantined, Why: plan.Why}, Step{Goal: Published})
	}
	plan.Steps = append(plan.Steps, Step{Goal: Detached, Server: r.Server})
	plan.Commit = len(plan.Steps)
	return &plan
}
