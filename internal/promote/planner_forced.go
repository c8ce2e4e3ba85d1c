package promote

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// ForFailover plans a failover that an operator requests, to the named server or, if to is empty, the best one. It neither loses data
// nor uses a quarantined or doubted server, unless acceptLoss is set and there is no other way; Plan.Loss then says what is at stake.
func ForFailover(c topology.Case, to, actor, reason string, acceptLoss bool) (*Plan, error) {
	p := c.Assess().WithoutStop()
	chain := c.Chain
	if chain.Site.InExercise() && p.Up(chain.Master()) {
		return nil, refuse("%s has the test data of an exercise, which no replica must fetch: stop MySQL there first", chain.Master())
	}
	target, why := p.Target()
	best := target
	if to != "" && to != target {
		if refusal := whyNeverTarget(p, to); refusal != "" {
			return nil, Refusal{[]string{refusal}}
		}
		if notHeir := p.WhyNotHeir(to); notHeir != "" {
			target, why = "", notHeir
		} else if target != "" { // any server that can be fed from the same ackers
			target = to
		}
	}
	if facts, _ := p.Facts(chain.Master()); best != "" && p.Up(chain.Master()) && facts != nil && chain.Serves(*facts) &&
		p.CommitsHang() == "" && p.Overloaded() == "" && p.Stalled() == 0 && !p.LostData() {
		return nil, Refusal{[]string{fmt.Sprintf("master %s answers and is writable", chain.Master())}}
	}
	if missing := p.MissingEverywhere(); target != "" && !missing.Empty() && chain.InForce().Durability != topology.Async {
		why = fmt.Sprintf("no server that answers holds %s that %s had committed: %s",
			topology.Transactions(missing.Count()), chain.Master(), missing)
	}
	if behind := p.ExcessLoss(); behind != "" {
		why = behind
	}
	var plan Plan
	switch {
	case why == "" && !(acceptLoss && mayNotFinish(p, target)):
		plan = failoverTo(p, target, nil)
	case !acceptLoss:
		if consent := p.ConsentNeeded(); consent != "" && to == "" {
			why = consent
		}
		return nil, Refusal{[]string{why}}
	default:
		if target = p.HeirByConsent(to); target == "" && to != "" {
			return nil, Refusal{[]string{fmt.Sprintf("%s is in maintenance, writable, or without the chain's data: it cannot be promoted", to)}}
		} else if target == "" {
			return nil, Refusal{[]string{"no candidate or slave with the chain's data answers: there is no server to promote"}}
		}
		plan = forcedFailover(p, target)
	}
	plan.Product, plan.Rule, plan.Why, plan.Actor = chain.Product, topology.RuleOperator, reason+promotionWarnings(p, target), actor
	plan.Seen = witnesses(c)
	return &plan, nil
}

// whyNeverTarget returns why no consent lets a failover promote the named server now, or "".
func whyNeverTarget(p *topology.Assessment, name string) string {
	server, known := p.Chain.Server(name)
	switch unable := p.Unable(name, topology.AsMaster); {
	case !known:
		return fmt.Sprintf("product %s has no server %s: it has %s", p.Chain.Product, name, listServers(p.Chain))
	case server.Seat == topology.Master:
		return name + " is the master already"
	case server.Seat == topology.Dump:
		return name + " is the dump slave and is never promoted"
	case unable != nil:
		return unable.Refusal(name, topology.AsMaster)
	case !p.Up(name):
		return fmt.Sprintf("%s does not answer (%s)", name, p.Contacts(name))
	}
	return ""
}

// mayNotFinish reports whether a failover to target would wait for ever: its applier fails, or it was tried, and errant transactions
// could not be read.
func mayNotFinish(p *topology.Assessment, target string) bool {
	return p.Stuck(target) || slices.Contains(p.Backoffs.FailedTargets, target) && holdsErrant(p, append([]string{target}, p.Chain.Ackers...))
}

// holdsErrant reports whether one of the named replicas has errant transactions, harmless or not.
func holdsErrant(p *topology.Assessment, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return !p.HeldErrant(name).Empty() })
}

// forcedFailover plans a failover to which a person has consented. It takes acknowledged writes from quarantined and doubted servers
// too. It goes on without servers that do not answer only if it could not keep every acknowledged write otherwise.
func forcedFailover(p *topology.Assessment, target string) Plan {
	feeders, agreed := p.FeedersByConsent(target), p.WithConsent()
	plan := failoverTo(p, target, feeders)
	ours, _ := p.Facts(target)
	heir, _ := p.Chain.Server(target)
	loss := Loss{Kept: p.Chain.InForce().Durability == topology.SemiSync && agreed.MayPromote(target) && heir.Errants().Skipped().Empty()}
	plan.After.Errants().RecordAdopted(heir.Errants().Skipped().Union(p.HeldErrant(target)))
	var skipped gtidset.Set
	for _, name := range append([]string{target}, feeders...) {
		stake, found := p.StakeAt(name)
		if name != target {
			stake.Errant = stake.Errant.Minus(ours.Held())
			stake.Skipped, skipped = !stake.Errant.Empty(), skipped.Union(stake.Errant)
		}
		if found && (stake.Doubt != "" || !stake.Errant.Empty()) {
			loss.Stakes = append(loss.Stakes, stake)
		}
	}
	if !loss.Kept {
		describeLoss(p, agreed, target, &loss)
	}
	plan.Loss = &loss
	plan.After.Servers = liftQuarantines(p, plan.After.Servers, target)
	for i, s := range plan.Steps[:plan.Commit] {
		step := &plan.Steps[i]
		if s.Goal == Fed {
			step.Agreed = append([]string{target}, feeders...)
			if len(loss.Stakes) > 0 {
				step.Doubt = &topology.Suspicion{Why: "a forced failover gave it the data of a quarantined or doubted server"}
			}
		}
		if !loss.Kept && (s.Goal == Revoked || s.Goal == Fed) {
			step.Need, step.Silent, step.Floor, step.Lossy = 0, nil, gtidset.Set{}, true
		}
		step.Lenient = s.Lenient || !loss.Kept && s.Goal == Drained
	}
	if !skipped.Empty() { // the target has newer writes, which they would overwrite
		at := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Fed })
		plan.Steps = slices.Insert(plan.Steps, at, Step{Goal: NotHeldElsewhere, Server: target, Others: feeders, Floor: skipped},
			Step{Goal: Burned, Server: target, Floor: skipped})
		plan.Commit += 2
	}
	return plan
}

// describeLoss notes in loss which acknowledged writes a failover to target may lose. agreed is p with a person's consent.
func describeLoss(p, agreed *topology.Assessment, target string, loss *Loss) {
	heir, _ := p.Chain.Server(target)
	loss.Known, loss.Restarted = agreed.MissingEverywhere().Union(p.Unreceived(target)).Union(heir.Errants().Skipped()), p.Restarted()
	_, loss.SeenAgo = p.Facts(p.Chain.Master())
	for _, acker := range p.Chain.Ackers {
		if s, _ := agreed.Chain.Server(acker); !p.Up(acker) || s.Standing != topology.In || s.Seat == topology.Master {
			loss.Absent = append(loss.Absent, acker)
		}
	}
	loss.Absent = append(loss.Absent, p.Chain.UnknownAckers...)
	if u := agreed.Barred(target, topology.AsMaster); u != nil && u.Requirement == topology.ReqLogins {
		loss.Reasons = []string{p.LockedOutBy(target)}
	} else if u != nil {
		loss.Reasons = []string{fmt.Sprintf("%s may lack acknowledged rows (%s)", target, u)}
	}
}

// liftQuarantines returns the servers as they are after the promotion of target. Its errant transactions then belong to the chain, so
// the quarantined servers that have no others are checked again.
func liftQuarantines(p *topology.Assessment, servers []topology.Server, target string) []topology.Server {
	adopted := p.HeldErrant(target)
	for i, s := range servers {
		errant := p.HeldErrant(s.Name)
		if s.Standing == topology.Quarantined && s.CloneMark == "" && !errant.Empty() && adopted.Contains(errant) {
			servers[i].Standing, servers[i].Why = topology.Out, "was quarantined before "+target+" became the master"
		}
	}
	return servers
}
