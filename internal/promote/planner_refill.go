package promote

import "github.com/failoverd/failoverd/internal/topology"

// planRestore plans the steps before or after the dump service restores a backup into an empty server. Before, the server leaves rotation,
// so that nobody uses it half full, and forgets its source; the last step requests the restore. No plan is open during the restore, which
// may take hours.
func planRestore(p *topology.Assessment, v topology.Verdict) Plan {
	if _, stage := p.RestoreStage(); stage == topology.RestoreDone {
		return Plan{Kind: Maintain, Purpose: TakesInRestored, Target: v.Server, Steps: []Step{
			takeInRestored(v.Server, Restored{p.Backups.Restored, p.Backups.Doubt})}}
	}
	plan := Plan{Kind: Quarantine, Target: v.Server}
	quarantine := Step{Goal: Standing, Server: v.Server, Standing: topology.Quarantined, Why: v.Why}
	if s, _ := p.Chain.Server(v.Server); s.Standing != topology.Quarantined {
		plan.Steps = append(plan.Steps, quarantine)
	}
	facts, _ := p.Facts(v.Server)
	order := quarantine
	order.Restoring = facts.UUID
	plan.Steps = append(plan.Steps, Step{Goal: Published}, Step{Goal: Detached, Server: v.Server}, order)
	return plan
}

// Restored is the outcome of a restore into a server of the chain. Doubt says why its rows may differ from the others', or is empty.
type Restored struct{ Snapshot, Doubt string }

// takeInRestored returns the step after which the rules judge a restored server by its GTIDs.
func takeInRestored(name string, r Restored) Step {
	step := Step{Goal: Standing, Server: name, Standing: topology.Out, Why: "was restored from snapshot " + r.Snapshot}
	if r.Doubt != "" {
		step.Doubt = &topology.Suspicion{Why: "its restore was not complete: " + r.Doubt}
	}
	return step
}
