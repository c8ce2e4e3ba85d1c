package promote

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// planReform plans a change of the set of ackers. A server joins the journal's set before it may acknowledge, and leaves it after it has
// stopped. The number of acknowledgements is raised at the master first, and lowered in the journal first. Ackers that do not answer and
// are not proven dead stay in the set.
func planReform(p *topology.Assessment, v topology.Verdict) Plan {
	if v.Rule == topology.RuleAckerSlow {
		return Plan{Kind: Mend, Target: v.Server, Steps: []Step{{Goal: Following, Server: v.Server, Source: p.Chain.Master()}}}
	}
	change := p.AckerChange(v.Rule)
	if v.Rule == topology.RuleLoginsBlocked {
		return planUnblockLogins(p, change)
	}
	return Plan{Kind: Reform, Target: v.Server, Steps: ackerChangeSteps(p, change)}
}

// planUnblockLogins plans ending the commits that block logins at the master, which stays read-only until the next acker connects. No acker
// acknowledged those commits, and meanwhile the master waits for none. If the plan is aborted, the master is reopened as after a restart.
func planUnblockLogins(p *topology.Assessment, change topology.AckerChange) Plan {
	master := p.Chain.Master()
	free, open := Step{Goal: Freed, Server: master}, Step{Goal: Writable, Server: master}
	steps := []Step{free, open}
	if len(change.Grow) > 0 {
		steps = ackerChangeSteps(p, change)
		steps = slices.Insert(steps, 1, free) // the journal's set has grown
		at := slices.IndexFunc(steps, func(s Step) bool { return s.Goal == Released })
		if at < 0 { // the master goes on alone
			at = len(steps)
		}
		steps = slices.Insert(steps, at, open)
	}
	if facts, _ := p.Facts(master); facts != nil && facts.ConnectionsFull { // an acker logs in before new commits use up the connections again
		for _, acker := range change.Apply(p.Chain.Ackers) {
			if p.Up(acker) && acker != master {
				at := slices.IndexFunc(steps, func(s Step) bool { return s.Goal == Writable })
				steps = slices.Insert(steps, at, Step{Goal: Received, Server: acker, Source: master, Lenient: true})
			}
		}
	}
	return Plan{Kind: Reform, Target: master, Steps: steps}
}

// ackerChangeSteps returns the steps that carry out a change of the set of ackers, in the order that planReform describes.
func ackerChangeSteps(p *topology.Assessment, change topology.AckerChange) []Step {
	chain, master := p.Chain, p.Chain.Master()
	need, set := chain.AcksNeeded(), chain.Ackers
	var steps []Step
	if slices.Contains(change.Grow, master) { // it acknowledges alone from then on
		return []Step{{Goal: Ackers, Others: change.Apply(set), Need: need}, {Goal: Acks, Server: master}}
	}
	if len(change.Grow) > 0 {
		set = topology.AckerChange{Grow: change.Grow}.Apply(set)
		steps = append(steps, Step{Goal: Ackers, Others: set, Need: need})
		for _, name := range change.Grow {
			if s, _ := chain.Server(name); s.Standing != topology.Quarantined { // such a one has no proof to give
				steps = append(steps, Step{Goal: Following, Server: name, Source: master})
			} else if unlogged := p.Unlogged(name); !unlogged.Empty() {
				steps = append(steps, Step{Goal: Skipped, Server: name, Floor: unlogged, Doubt: &topology.Suspicion{
					Requirement: topology.ReqHasPurged, Why: "it lacks the rows of " + unlogged.String() + ", which " + master + " has in no binary log"}})
			}
			steps = append(steps, Step{Goal: Armed, Server: name, Source: master})
		}
		steps = append(steps, Step{Goal: Released, Server: master, Lenient: true})
	}
	if change.Acks < need {
		steps = append(steps, Step{Goal: Ackers, Others: set, Need: change.Acks}, Step{Goal: Acks, Server: master, Need: change.Acks})
	}
	if change.Acks > need {
		steps = append(steps, Step{Goal: Acks, Server: master, Need: change.Acks})
	}
	if len(change.Drop) == 0 && change.Acks <= need {
		return steps
	}
	after := change.Apply(chain.Ackers)
	stay := union(p.InSync(after), change.Grow...)
	if change.Acks > need || len(stay) < change.Acks { // all of them are waited for, level or not
		stay = p.ActiveAckers(after, change.Grow)
	}
	var got []Step
	for _, name := range stay {
		got = append(got, Step{Goal: Received, Server: name, Source: master})
	}
	if len(change.Drop) > len(change.Gone) {
		steps = append(steps, got...) // the remaining ackers must work before another is switched off
	}
	for _, name := range change.Drop {
		if !slices.Contains(change.Gone, name) {
			stop := Step{Goal: Disarmed, Server: name}
			if name == master { // it waits for the others again
				stop = Step{Goal: Acks, Server: master, Need: change.Acks}
			}
			steps = append(steps, stop)
		}
	}
	if len(change.Drop) > 0 {
		steps = append(steps, confirmSteps(chain, max(need, change.Acks))...)
	}
	// What was acknowledged by fewer, or by those that leave, must be at the others too.
	steps = append(steps, got...)
	return append(steps, Step{Goal: Ackers, Others: after, Need: change.Acks})
}

// confirmSteps returns the step that commits an empty transaction after semi-sync is switched off at a replica (an acker) and before the
// replica leaves the journal's set, if the step is needed. need is how many acknowledgements the master waits for. A commit that waits for
// several acknowledgements still counts those of former ackers. A later commit cannot, so it proves that enough of the others have the
// earlier ones.
func confirmSteps(chain topology.Chain, need int) []Step {
	if need > 1 || chain.Alone() {
		return []Step{{Goal: Confirmed, Server: chain.Master()}}
	}
	return nil
}

// ForMakeCandidate plans swapping the roles of the named slave and the candidate, without interrupting writes. It precedes a switchover to
// that slave.
func ForMakeCandidate(c topology.Case, name, actor, reason string) (*Plan, error) {
	p, chain := c.Assess(), c.Chain
	server, known := chain.Server(name)
	barred := p.Barred(name, topology.AsMaster|topology.AsAcker)
	switch {
	case !known:
		return nil, Refusal{[]string{fmt.Sprintf("product %s has no server %s: it has %s", chain.Product, name, listServers(chain))}}
	case server.Seat != topology.Slave:
		return nil, Refusal{[]string{fmt.Sprintf("%s is the %s; only a slave can change places with the candidate", name, server.Seat)}}
	case barred != nil && barred.Requirement == topology.ReqOlderSeries:
		return nil, Refusal{[]string{fmt.Sprintf("%s is a fallback (%s), and becomes the master without being the candidate", name, barred)}}
	case barred != nil:
		return nil, Refusal{[]string{barred.Refusal(name, barred.Bars)}}
	case server.Standing != topology.In || !p.Up(name):
		return nil, Refusal{[]string{fmt.Sprintf("%s is not in rotation or does not answer (%s)", name, p.Contacts(name))}}
	case !p.Up(chain.Master()):
		return nil, Refusal{[]string{fmt.Sprintf("master %s does not answer (%s)", chain.Master(), p.Contacts(chain.Master()))}}
	}
	plan := candidateSwapPlan(p, name)
	plan.Product, plan.Epoch, plan.Rule, plan.Why, plan.Actor, plan.Commit = chain.Product, chain.Epoch, topology.RuleOperator,
		reason, actor, len(plan.Steps)
	return &plan, nil
}

// planMakeCandidate plans making the verdict's server the candidate.
func planMakeCandidate(p *topology.Assessment, v topology.Verdict) Plan {
	return candidateSwapPlan(p, v.Server)
}

// candidateSwapPlan builds the plan in which the named slave and the candidate swap roles.
func candidateSwapPlan(p *topology.Assessment, name string) Plan {
	chain, master := p.Chain, p.Chain.Master()
	candidate, _ := chain.At(topology.Candidate)
	after := chain
	after.Servers = slices.Clone(chain.Servers)
	for i, s := range after.Servers {
		switch s.Name {
		case name:
			after.Servers[i].Seat = topology.Candidate
		case candidate.Name:
			after.Servers[i].Seat = topology.Slave
		}
	}
	steps := []Step{{Goal: Following, Server: name, Source: master}, {Goal: Seats, Servers: after.Servers}}
	if chain.InForce().Durability == topology.SemiSync {
		change := topology.AckerChange{Grow: []string{name}, Acks: chain.AcksNeeded()}
		if chain.IsAcker(candidate.Name) && !chain.Policy.WantsAcker(topology.Slave) && (p.Up(candidate.Name) || p.IsProvenDead(candidate.Name)) {
			change.Drop = []string{candidate.Name}
			if !p.Up(candidate.Name) {
				change.Gone = change.Drop
			} else if chain.AcksNeeded() > 1+p.AcksLeft([]string{candidate.Name, name}) { // it makes up for a silent acker
				change.Drop = nil
			}
		}
		steps, after.Ackers = ackerChangeSteps(p, change), change.Apply(chain.Ackers)
		seats := Step{Goal: Seats, Servers: after.Servers}
		if n := len(steps); len(change.Drop) > 0 { // before the set shrinks, so that the candidate is an acker at any time
			steps = slices.Insert(steps, n-1, seats)
		} else {
			steps = append(steps, seats)
		}
	}
	if candidate.Standing == topology.In && p.Up(candidate.Name) {
		steps = append(steps, Step{Goal: Following, Server: candidate.Name, Source: p.WithChain(after).SourceFor(candidate.Name).Name,
			Lenient: true})
	}
	return Plan{Kind: Raise, Target: name, Steps: append(steps, Step{Goal: Published})}
}

// ForMaintenance plans taking a server out of rotation until an operator ends the maintenance or the time until is reached (zero for no
// limit). No other server depends on it meanwhile.
func ForMaintenance(c topology.Case, name, actor, reason string, until time.Time) (*Plan, error) {
	p, chain := c.Assess(), c.Chain
	server, known := chain.Server(name)
	switch {
	case !known:
		return nil, Refusal{[]string{fmt.Sprintf("product %s has no server %s: it has %s", chain.Product, name, listServers(chain))}}
	case server.Seat == topology.Master:
		return nil, Refusal{[]string{name + " is the master: another server must take over first"}}
	case server.Standing == topology.Quarantined:
		return nil, Refusal{[]string{fmt.Sprintf("%s is quarantined and out of rotation already: %s", name, server.Why)}}
	}
	why := "maintenance by " + actor
	if reason != "" {
		why += ": " + reason
	}
	steps, err := leaveRotationSteps(p, Step{Goal: Standing, Server: name, Standing: topology.Maintenance, Why: why, Until: until})
	if err != nil {
		return nil, err
	}
	steps = append(steps, Step{Goal: Published})
	return &Plan{Product: chain.Product, Kind: Maintain, Epoch: chain.Epoch, Rule: topology.RuleOperator, Why: why, Actor: actor,
		Purpose: StartsMaintenance, Target: name, Steps: steps, Commit: len(steps)}, nil
}

// leaveRotationSteps returns the steps that take a server out of rotation; out is the step that records this in the journal. Another acker
// replaces the server first, and no other server depends on it afterwards.
func leaveRotationSteps(p *topology.Assessment, out Step) ([]Step, error) {
	chain, name := p.Chain, out.Server
	var steps []Step
	if chain.IsAcker(name) && chain.InForce().Durability == topology.SemiSync {
		change, ok := p.DropAcker(name)
		if !ok {
			return nil, Refusal{[]string{fmt.Sprintf("%s acknowledges for %s and no server can take over: every write would wait",
				name, chain.Master())}}
		}
		steps = ackerChangeSteps(p, change)
	}
	if !slices.ContainsFunc(steps, func(s Step) bool { return s.Goal == Disarmed && s.Server == name }) && p.Up(name) {
		steps = append(steps, Step{Goal: Disarmed, Server: name}) // it may be armed ahead
	}
	steps = append(steps, out)
	if server, _ := chain.Server(name); server.Relaxed != "" && p.Up(name) { // a person may restart it next
		steps = append(steps, Step{Goal: Durable, Server: name, Lenient: true})
	}
	after := chain
	after.Servers = slices.Clone(chain.Servers)
	for i, s := range after.Servers {
		if s.Name == name {
			after.Servers[i].Standing = out.Standing
		}
	}
	for _, s := range after.Servers {
		if source := p.WithChain(after).SourceFor(s.Name).Name; s.Standing == topology.In && p.Up(s.Name) && source != p.SourceFor(s.Name).Name {
			steps = append(steps, Step{Goal: Following, Server: s.Name, Source: source, Lenient: true})
		}
	}
	return steps, nil
}

// planEndMaintenance ends a maintenance. The rules then treat the server like any other that was away: it rejoins after its
// GTIDs were checked, or is quarantined.
func planEndMaintenance(name string) Plan {
	return Plan{Kind: Maintain, Purpose: EndsMaintenance, Target: name,
		Steps: []Step{{Goal: Standing, Server: name, Standing: topology.Out, Why: "its maintenance is over"}}}
}

// ForEndMaintenance plans the end of a server's maintenance. The server rejoins after its GTIDs were checked.
func ForEndMaintenance(c topology.Case, name, actor, reason string) (*Plan, error) {
	chain := c.Chain
	server, known := chain.Server(name)
	switch {
	case !known:
		return nil, Refusal{[]string{fmt.Sprintf("product %s has no server %s: it has %s", chain.Product, name, listServers(chain))}}
	case server.Standing != topology.Maintenance:
		return nil, Refusal{[]string{fmt.Sprintf("%s is not in maintenance, it is %s", name, server.Standing)}}
	}
	plan := planEndMaintenance(name)
	plan.Product, plan.Epoch, plan.Rule, plan.Why, plan.Actor, plan.Commit = chain.Product, chain.Epoch, topology.RuleOperator,
		reason, actor, len(plan.Steps)
	return &plan, nil
}
