package promote

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// planRecord records a change of master that an operator made: the server that all others follow is the master of a new epoch. No step
// stops replicas or fetches from them, because that server takes writes already. Its acker is set up first, so that commits never wait
// without one. The old master stays in rotation when it follows the new one. Otherwise it rejoins after its GTIDs were checked.
func planRecord(p *topology.Assessment, v topology.Verdict) Plan {
	chain, old := p.Chain, p.Chain.Master()
	standing, why := topology.Out, fmt.Sprintf("was the master of epoch %d when %s was made the master by hand", chain.Epoch, v.Server)
	if facts, _ := p.Facts(old); p.Up(old) && follows(p, old, v.Server) && facts.Link.IO == topology.On &&
		errantAgainst(p, old, v.Server).Empty() {
		standing, why = topology.In, ""
	}
	after := p.Promoted(v.Server, standing, why)
	after.Last = &topology.Promotion{Epoch: after.Epoch, Kind: string(Switchover), From: old, To: v.Server, Former: p.FormerValues(v.Server)}
	// the server has all that was acknowledged before, and the next acker may not
	if ours, _ := p.Facts(v.Server); chain.InForce().Durability == topology.SemiSync {
		after.HighWater = chain.HighWater.Union(ours.Executed.WithoutServer(ours.UUID))
	}
	plan := withOpenSteps(p, Plan{Kind: Switchover, Purpose: RecordsMove, From: old, Target: v.Server}, after)
	// Its own transactions are a master's writes. Another replica's came before newer writes here, and come after them elsewhere.
	if ours, _ := p.Facts(v.Server); !p.HeldErrant(v.Server).WithoutServer(ours.UUID).Empty() {
		plan.Steps[plan.Commit].Doubt = &topology.Suspicion{Why: "it was made the master by hand, and has another replica's errant transactions"}
	} else if link := ours.Link; link != nil && link.SQL == topology.On &&
		(!p.HeldErrant(v.Server).Empty() || !ours.Executed.Contains(link.Received)) {
		// It may execute the old master's last transactions after its own first ones, and the replicas before them.
		plan.Steps[plan.Commit].Doubt = &topology.Suspicion{Why: "it was made the master by hand, and took writes while its applier ran"}
	}
	if facts, _ := p.Facts(old); facts != nil && facts.MayAcknowledge() && follows(p, old, v.Server) {
		plan.After.Ackers = union(plan.After.Ackers, old) // no plan of failoverd leaves an old master armed, a person may
	}
	return plan
}

// errantAgainst returns the transactions that the named server holds and the next master does not.
func errantAgainst(p *topology.Assessment, name, master string) gtidset.Set {
	s, _ := p.Chain.Server(name)
	ours, _ := p.Facts(name)
	theirs, _ := p.Facts(master)
	return p.Chain.Errants().At(s, *ours, *theirs)
}
