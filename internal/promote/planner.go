package promote

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
)

// Refusal is the error that explains why no plan was made. Each reason is a sentence, with the command or setting that helps, if any.
type Refusal struct{ Reasons []string }

// Error joins the reasons.
func (r Refusal) Error() string { return strings.Join(r.Reasons, "; ") }

// For returns the plan that carries out a verdict, or nil if the verdict needs no action or needs an operator. It is pure.
func For(c topology.Case, v topology.Verdict) *Plan {
	if planners[v.Action] == nil {
		return nil
	}
	assessment := c.Assess()
	p := planFor(assessment, v)
	p.Product, p.Rule, p.Why, p.Actor = c.Chain.Product, v.Rule, v.WithDetail(), "failoverd"
	if p.Kind.Promotes() {
		p.Why += promotionWarnings(assessment, p.Target)
		for _, sentence := range disparityWarnings(assessment, p) {
			p.Why += ". " + sentence
		}
		if len(assessment.Unlike(p.Target)) > len(assessment.UnlikeInResults(p.Target)) {
			p.Why += ". " + p.Target + " has other settings: see \"failoverd doctor " + p.Product + "\""
		}
	}
	for _, step := range p.Steps {
		if step.Goal == Following && !p.Kind.Promotes() {
			p.Why += moveDelayWarning(assessment, step.Server)
		}
	}
	p.Epoch = cmp.Or(p.Epoch, c.Chain.Epoch)
	if p.Kind == Failover {
		p.Seen = witnesses(c)
	}
	return &p
}

// planFor returns the steps for a verdict whose action has a plan.
func planFor(p *topology.Assessment, v topology.Verdict) Plan {
	plan := planners[v.Action](p, v)
	if !plan.Kind.Promotes() {
		plan.Commit = len(plan.Steps)
	}
	return plan
}

// planners maps each action to the function that makes its plan.
var planners = map[topology.Action]func(*topology.Assessment, topology.Verdict) Plan{
	topology.Failover:   planFailover,
	topology.Record:     planRecord,
	topology.Reopen:     planReopen,
	topology.Protect:    planProtect,
	topology.Reform:     planReform,
	topology.Mend:       planMend,
	topology.Rejoin:     planRejoin,
	topology.Quarantine: planQuarantine,
	topology.Fence:      planFence,
	topology.Publish:    planPublish,
	topology.Raise:      planMakeCandidate,
	topology.Rebuild:    planRebuild,
	topology.Restore:    planRestore,
	topology.Yield:      planYield,
	topology.TakeOver:   planTakeOver,
}

// planReopen plans making a read-only master writable again, after switching semi-sync on at its replicas.
func planReopen(p *topology.Assessment, v topology.Verdict) Plan {
	plan := Plan{Kind: Reopen, Target: v.Server}
	for _, acker := range p.Chain.Ackers {
		if p.Up(acker) && p.Chain.SourceOf(acker) == v.Server {
			plan.Steps = append(plan.Steps, Step{Goal: Armed, Server: acker, Source: v.Server, Lenient: true})
		}
	}
	master, _ := p.Chain.Server(v.Server)
	if facts, _ := p.Facts(v.Server); facts == nil || !p.Chain.FedFromOutside(master, facts) { // it booted with the link it had
		plan.Steps = append(plan.Steps, Step{Goal: Detached, Server: v.Server, Lenient: true})
	}
	plan.Steps = append(plan.Steps, Step{Goal: Writable, Server: v.Server})
	return plan
}

// planProtect plans restoring a server's semi-sync or sync settings.
func planProtect(p *topology.Assessment, v topology.Verdict) Plan {
	if v.Rule == topology.RuleServerRelaxed {
		return Plan{Kind: Protect, Steps: []Step{{Goal: Durable, Server: v.Server}}}
	}
	if v.Rule == topology.RuleSemiSyncBypassed {
		return Plan{Kind: Protect, Steps: []Step{{Goal: SemiSyncReset, Server: v.Server}, {Goal: Writable, Server: v.Server}}}
	}
	if v.Server == p.Chain.Master() {
		if facts, _ := p.Facts(v.Server); facts != nil && facts.Open() && WaitsForMore(*facts, p.Chain.AcksAtMaster()) {
			return Plan{Kind: Protect, Steps: []Step{{Goal: Acks, Server: v.Server, Need: p.Chain.AcksAtMaster()}}}
		}
		return Plan{Kind: Protect, Steps: []Step{{Goal: Writable, Server: v.Server}}}
	}
	return Plan{Kind: Protect, Steps: []Step{
		{Goal: Following, Server: v.Server, Source: p.Chain.Master()},
		{Goal: Armed, Server: v.Server, Source: p.Chain.Master()},
		{Goal: Released, Server: p.Chain.Master(), Lenient: true},
	}}
}

// planMend plans a repair that changes no server's role, such as of a replication link, a stopped applier or harmless errant GTIDs.
func planMend(p *topology.Assessment, v topology.Verdict) Plan {
	switch {
	case v.Rule == topology.RuleFeedAstray:
		source, _ := p.FeedSource()
		return Plan{Kind: Mend, Steps: []Step{{Goal: FeedRunning, Server: v.Server, Source: source}}}
	case v.Rule == topology.RuleGTIDsReusable && p.Chain.Standby():
		return planBurnAtOffer(p)
	case v.Rule == topology.RuleServerStray:
		return Plan{Kind: Mend, Steps: []Step{{Goal: Harmless, Server: v.Server}}}
	case v.Rule == topology.RuleGTIDsHarmless:
		return Plan{Kind: Mend, Steps: []Step{{Goal: Burned, Server: v.Server, Floor: p.Chain.Errants().Harmless()}}}
	case v.Rule == topology.RuleGTIDsReusable:
		return planBurn(p, v.Server)
	case v.Rule == topology.RuleApplierStopped:
		return Plan{Kind: Mend, Steps: []Step{{Goal: Applying, Server: v.Server, Source: p.SourceFor(v.Server).Name}}}
	case v.Rule == topology.RuleDelayAstray:
		s, _ := p.Chain.Server(v.Server)
		return Plan{Kind: Mend, Steps: []Step{delayStep(s.Name, s.Delay)}}
	case v.Rule == topology.RuleCloneBlocked:
		return Plan{Kind: Mend, Steps: []Step{{Goal: Freed, Server: v.Server}}}
	case v.Rule == topology.RuleAckersStuck:
		var steps []Step
		for _, acker := range p.ActiveAckers(p.Chain.Ackers, nil) {
			steps = append(steps, Step{Goal: Reconnected, Server: acker, Lenient: true})
		}
		return Plan{Kind: Mend, Steps: append(steps, Step{Goal: Released, Server: v.Server, Lenient: true})}
	case v.Rule == topology.RuleEventsAsleep:
		return Plan{Kind: Mend, Steps: []Step{{Goal: Awake, Server: v.Server, Others: p.Chain.DisabledEvents}}}
	case v.Server == p.Chain.Master():
		return Plan{Kind: Mend, Steps: []Step{{Goal: Detached, Server: v.Server}}}
	}
	plan := Plan{Kind: Mend, Steps: []Step{{Goal: Following, Server: v.Server, Source: p.SourceFor(v.Server).Name}}}
	if p.Chain.IsAcker(v.Server) {
		plan.Steps = append(plan.Steps, Step{Goal: Released, Server: p.Chain.Master(), Lenient: true})
	}
	return plan
}

// planRejoin plans bringing a server back into rotation, or ending its maintenance.
func planRejoin(p *topology.Assessment, v topology.Verdict) Plan {
	if v.Rule == topology.RuleSiteReturned {
		return siteChange(p, RejoinsPeer, Step{Goal: Rejoined, Server: v.Server}, Step{Goal: Published})
	}
	if s, _ := p.Chain.Server(v.Server); s.Standing == topology.Maintenance {
		return planEndMaintenance(v.Server)
	}
	return Plan{Kind: Rejoin, Steps: []Step{
		{Goal: Following, Server: v.Server, Source: p.SourceFor(v.Server).Name},
		{Goal: Standing, Server: v.Server, Standing: topology.In},
		{Goal: Published},
	}}
}

// planQuarantine takes the server out of rotation, then switches its semi-sync off: a write that only it received could not be promoted.
// Readers are told first, because a server whose disk hangs answers but cannot be disarmed.
func planQuarantine(p *topology.Assessment, v topology.Verdict) Plan {
	plan := Plan{Kind: Quarantine}
	if s, _ := p.Chain.Server(v.Server); s.Standing != topology.Quarantined {
		plan.Steps = append(plan.Steps, Step{Goal: Standing, Server: v.Server, Standing: topology.Quarantined, Why: v.Why})
	}
	plan.Steps = append(plan.Steps, Step{Goal: Published})
	if !p.IsLastAcker(v.Server) { // else another one takes over first, if there is one
		plan.Steps = append(plan.Steps, Step{Goal: Disarmed, Server: v.Server})
	}
	return plan
}

// planFence plans stopping writes at a server that is not the master. If commits may be waiting there, its guard kills it if it can.
func planFence(p *topology.Assessment, v topology.Verdict) Plan {
	step := Step{Goal: Fenced, Server: v.Server}
	if facts, _ := p.Facts(v.Server); facts != nil && facts.Open() && facts.Source.Enabled && p.Killable(v.Server) { // commits may wait there
		step.Goal = Killed
	}
	return Plan{Kind: Fence, Steps: []Step{step}}
}

// planPublish plans publishing the present topology.
func planPublish(*topology.Assessment, topology.Verdict) Plan {
	return Plan{Kind: Publish, Steps: []Step{{Goal: Published}}}
}

// listServers returns the chain's servers as text, such as "db1 (master), db2 (candidate)".
func listServers(chain topology.Chain) string {
	var out []string
	for _, s := range chain.Servers {
		out = append(out, fmt.Sprintf("%s (%s)", s.Name, s.Seat))
	}
	return strings.Join(out, ", ")
}

// union returns a copy of set with the names added that it lacks.
func union(set []string, names ...string) []string {
	out := append([]string(nil), set...)
	for _, name := range names {
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

// applierErrorText returns the applier's error text or, if that is empty, a phrase that says that the SQL thread is off.
func applierErrorText(text string) string {
	return cmp.Or(text, "its SQL thread is off")
}

// WaitsForMore reports whether commits at the server wait for more acknowledgements than acks.
func WaitsForMore(facts topology.Facts, acks int) bool {
	if acks == 0 {
		return facts.Source.Enabled
	}
	return facts.Source.On && facts.Source.Acks > acks
}
