package promote

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// Removal plans taking a replica out of its chain when its host is removed.
type Removal struct {
	Server string
	// Replaced is true if the server keeps its inventory entry, for the host that replaces it.
	Replaced bool
}

// Requests lists the requests that must run before the server's replication is ended (ForRelease), so that the server is not needed in its
// role or as an acker. Each request is planned when the one before it is done.
func (r Removal) Requests(c topology.Case) (requests []Request) {
	p, chain := c.Assess(), c.Chain
	server, _ := chain.Server(r.Server)
	if server.Seat == topology.Candidate && !r.Replaced {
		var heirs []Request
		for _, s := range chain.Servers {
			if s.Seat == topology.Slave {
				heirs = append(heirs, Request{Verb: VerbMakeCandidate, Product: chain.Product, Server: s.Name})
			}
		}
		if heir := FirstAccepted(c, nil, heirs...); heir != nil {
			heirs = []Request{*heir}
		}
		requests = heirs[:min(1, len(heirs))]
	}
	inRotation := server.Standing == topology.In || server.Standing == topology.Out
	switch acks := chain.IsAcker(r.Server); {
	case p.Up(r.Server) && (acks || inRotation):
		return append(requests, Request{Verb: VerbMaintenance, Product: chain.Product, Server: r.Server})
	case acks && !r.staysAcker(p):
		return append(requests, Request{Verb: VerbMarkDead, Product: chain.Product, Server: r.Server})
	}
	return requests
}

// staysAcker reports whether the server is lost and the only acker. Its replacement then inherits that role, as a server with an empty disk
// does.
func (r Removal) staysAcker(p *topology.Assessment) bool {
	others := topology.AckerChange{Drop: []string{r.Server}}.Apply(p.Chain.Ackers)
	return r.Replaced && !p.Alive(r.Server) && len(others) == 0
}

// Sessions returns the sources that still have a dump thread for the server, and whether any is semi-sync. The thread of a lost host stays
// for minutes.
func (r Removal) Sessions(c topology.Case) (sources []string, semiSync bool) {
	p := c.Assess()
	server, _ := c.Chain.Server(r.Server)
	for _, source := range c.Chain.Servers {
		facts, _ := p.Facts(source.Name)
		if facts == nil || !p.Up(source.Name) {
			continue
		}
		if sessions := SessionsOf(server, *facts); len(sessions) > 0 {
			sources = append(sources, source.Name)
			semiSync = semiSync || slices.ContainsFunc(sessions, func(s topology.Replica) bool { return s.SemiSync })
		}
	}
	return sources, semiSync
}

// ForDismissal plans killing the dump threads that sources still have for an unreachable replica. If the server is still running, it
// reconnects and so shows itself.
func (r Removal) ForDismissal(c topology.Case, actor string) (*Plan, error) {
	return r.newPlan(c, append(r.dismissSteps(c), Step{Goal: Published, Lenient: true}), actor), nil
}

// ForRelease plans ending the server's replication. The server goes into maintenance, so that no repair restarts it as a replica.
func (r Removal) ForRelease(c topology.Case, actor string) (*Plan, error) {
	p, chain := c.Assess(), c.Chain
	server, known := chain.Server(r.Server)
	if !known || server.Seat == topology.Master || !p.Up(chain.Master()) || len(r.Requests(c)) > 0 {
		return nil, Refusal{[]string{fmt.Sprintf("the writes of %s may depend on %s by now", chain.Product, r.Server)}}
	}
	var steps []Step
	if p.Up(r.Server) {
		if steps = releaseReplica(p, r.Server, false); len(steps) > 0 {
			steps = append(steps, Step{Goal: Detached, Server: r.Server, Lenient: true})
		}
	} else if !p.Alive(r.Server) && !chain.IsAcker(r.Server) {
		steps = []Step{{Goal: Disarmed, Server: r.Server, Dead: true}}
	}
	if server.Standing != topology.Quarantined {
		steps = append(steps, Step{Goal: Standing, Server: r.Server, Standing: topology.Maintenance, Why: "its host was taken out by " + actor})
	}
	return r.newPlan(c, slices.Concat(steps, []Step{{Goal: Published, Lenient: true}}, r.dismissSteps(c)), actor), nil
}

// dismissSteps returns a step for each source that must kill its dump threads for the server.
func (r Removal) dismissSteps(c topology.Case) (steps []Step) {
	sources, _ := r.Sessions(c)
	for _, source := range sources {
		steps = append(steps, Step{Goal: Dismissed, Server: source, Others: []string{r.Server}, Lenient: true})
	}
	return steps
}

// newPlan wraps the steps in a plan for the removal of the host.
func (r Removal) newPlan(c topology.Case, steps []Step, actor string) *Plan {
	return &Plan{Product: c.Chain.Product, Kind: Release, Epoch: c.Chain.Epoch, Rule: topology.RuleOperator, Actor: actor,
		Why: "removal of the host " + r.Server, Steps: steps, Commit: len(steps)}
}

// SessionsOf returns the dump threads that a source has for the replica.
func SessionsOf(replica topology.Server, source topology.Facts) []topology.Replica {
	return slices.DeleteFunc(slices.Clone(source.Replicas), func(r topology.Replica) bool { return r.UUID == "" || r.UUID != replica.UUID })
}
