package promote

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// deadAckerMargin is how much earlier than the master an acker must have been lost before an operator may have it marked dead. Then the
// last acknowledged writes cannot be on that acker alone.
const deadAckerMargin = topology.Duration(10 * time.Second)

// ForMarkDead plans "server mark-dead": the operator states that the server's mysqld is down and will not return as an acker, so failoverd
// stops waiting for it. If it answers later, it rejoins after its GTIDs were checked.
func ForMarkDead(c topology.Case, name, actor, reason string) (*Plan, error) {
	p, chain := c.Assess(), c.Chain
	server, known := chain.Server(name)
	left := slices.DeleteFunc(slices.Clone(chain.Ackers), func(acker string) bool { return acker == name })
	need := min(max(chain.AcksNeeded(), 1), len(left))
	refuse := func(format string, args ...any) (*Plan, error) {
		return nil, Refusal{[]string{fmt.Sprintf(format, args...)}}
	}
	switch {
	case !known:
		return refuse("product %s has no server %s: it has %s", chain.Product, name, listServers(chain))
	case server.Seat == topology.Master:
		return refuse("%s is the master", name)
	case p.Alive(name):
		return refuse("%s is alive (%s)", name, p.Contacts(name))
	case !p.Missed(name):
		return refuse("too few watchers can say whether %s is dead (%s)", name, p.Contacts(name))
	case chain.IsAcker(name) && len(left) == 0 && chain.InForce().Durability == topology.SemiSync:
		return refuse("acknowledged writes may be at %s alone: no other server acknowledges for %s", name, chain.Master())
	case chain.IsAcker(name) && p.Up(chain.Master()) && len(p.InSync(left)) < need && !chain.Alone():
		return refuse("%s may have acknowledged what no other acker has received yet: wait until %s caught up", name, strings.Join(left, ", "))
	case chain.IsAcker(name) && !p.Up(chain.Master()) && p.MissedFor(name) < p.MissedFor(chain.Master())+deadAckerMargin:
		return refuse("%s was lost together with master %s: the last acknowledged writes may be at %s alone", name, chain.Master(), name)
	}
	why := fmt.Sprintf("declared dead by %s: %s", actor, reason)
	steps := []Step{{Goal: Disarmed, Server: name, Dead: true}}
	if server.Standing != topology.Quarantined {
		steps = append(steps, Step{Goal: Standing, Server: name, Standing: topology.Out, Why: why})
	}
	steps = append(steps, Step{Goal: Published, Lenient: true})
	if chain.IsAcker(name) {
		if p.Up(chain.Master()) {
			steps = append(steps, confirmSteps(chain, need)...)
			for _, other := range p.InSync(left) {
				steps = append(steps, Step{Goal: Received, Server: other, Source: chain.Master()})
			}
		}
		// The last step, for with it a failover may be possible that ends this plan.
		steps = append(steps, Step{Goal: Ackers, Others: left, Need: need})
	}
	return &Plan{Product: chain.Product, Kind: Maintain, Epoch: chain.Epoch, Rule: topology.RuleOperator, Why: why, Actor: actor,
		Purpose: MarksDead, Target: name, Steps: steps, Commit: len(steps)}, nil
}

// AwaitedAckers returns a "server mark-dead" request for each unreachable acker that is the only obstacle to replacing a lost master.
func AwaitedAckers(p *topology.Assessment) (requests []Request) {
	for _, name := range p.Chain.Ackers {
		after := p.Case
		after.Chain.Ackers = topology.AckerChange{Drop: []string{name}}.Apply(p.Chain.Ackers)
		after.Chain.Acks = min(p.Chain.AcksNeeded(), len(after.Chain.Ackers))
		if !p.Alive(name) && topology.Judge(after).Action == topology.Failover {
			requests = append(requests, Request{Verb: VerbMarkDead, Server: name})
		}
	}
	return requests
}
