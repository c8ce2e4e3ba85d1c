package promote

import (
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
)

// ForStop returns the next plan that lets a server shut down without stopping writes, or nil if writes do not depend on it. A master is
// switched over to a server that is known to be equal: a slave, if the candidate cannot take over. An acker hands that duty to another
// server, and keeps its place in the chain. Observe mode and a pause forbid these plans like any automatic action. A Refusal says why there
// is no plan.
func ForStop(c topology.Case, name, actor string) (*Plan, error) {
	p, chain := c.Assess(), c.Chain
	switch {
	case name == chain.Master():
		return planMasterStop(p, actor)
	case chain.InForce().Durability == topology.SemiSync && chain.IsAcker(name):
		return planAckerStop(p, name, actor)
	}
	return nil, nil
}

// planMasterStop plans the switchover away from a master that is shutting down, or the change of candidate that must precede it.
func planMasterStop(p *topology.Assessment, actor string) (*Plan, error) {
	if may, why := p.Chain.MayAct(p.Now, topology.Failover); !may {
		return nil, Refusal{[]string{why}}
	}
	why := "master " + p.Chain.Master() + " is being stopped"
	if slave, ok := p.BetterCandidate(); ok {
		return ForMakeCandidate(p.Case, slave.Name, actor, why+", and the candidate cannot take over")
	}
	switch candidate, ok := p.Chain.At(topology.Candidate); {
	case !ok:
		return nil, Refusal{[]string{"there is no candidate to hand over to"}}
	case p.IsStopping(candidate.Name):
		return nil, Refusal{[]string{fmt.Sprintf("candidate %s is being stopped too, and no slave can take over", candidate.Name)}}
	case p.WhyUnequalAtStop(candidate.Name) != "":
		return nil, refuse("%s. Only an equal server takes over, so %s stays the master, and writes wait until it is back. "+
			"\"failoverd status %s\" says what to do", p.WhyUnequalAtStop(candidate.Name), p.Chain.Master(), p.Chain.Product)
	case len(p.UnlikeInResults(candidate.Name)) > 0: // it has what the master's restart would give
		return planSwitchover(p.Case, "", actor, why, newSettings)
	}
	return planSwitchover(p.Case, "", actor, why, equalOnly)
}

// planAckerStop plans replacing an acker that is shutting down.
func planAckerStop(p *topology.Assessment, name, actor string) (*Plan, error) {
	chain := p.Chain
	if may, why := chain.MayAct(p.Now, topology.Reform); !may {
		return nil, Refusal{[]string{why}}
	}
	if facts, _ := p.Facts(chain.Master()); !p.Up(chain.Master()) || facts == nil || !chain.Serves(*facts) {
		return nil, Refusal{[]string{fmt.Sprintf("master %s takes no writes, and %s may be needed for a failover: it stays an acker",
			chain.Master(), name)}}
	}
	change, ok := p.DropAcker(name)
	switch {
	case !ok:
		return nil, Refusal{[]string{fmt.Sprintf("no other server can acknowledge for %s: commits wait until %s is back", chain.Master(), name)}}
	case len(change.Drop) == 0:
		return nil, Refusal{[]string{fmt.Sprintf("%s does not answer the watchers (%s): it stays an acker", name, p.Contacts(name))}}
	}
	steps := ackerChangeSteps(p, change)
	return &Plan{Product: chain.Product, Kind: Reform, Epoch: chain.Epoch, Rule: topology.RuleOperator, Actor: actor, Target: name,
		Why: fmt.Sprintf("acker %s is being stopped, and acknowledging is left to %s", name,
			strings.Join(change.Apply(chain.Ackers), ", ")),
		Steps: steps, Commit: len(steps)}, nil
}
