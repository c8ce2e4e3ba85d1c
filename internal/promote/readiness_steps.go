package promote

import (
	"cmp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// ackerChangeTime is how long it takes to give the master another acker.
const ackerChangeTime = topology.Duration(300 * time.Millisecond)

// simulatePlan predicts whether the plan would bring writes back, and how soon. now is the present state, and after the state without the
// lost host.
func simulatePlan(now, after *topology.Assessment, plan Plan) Rehearsal {
	var receiving topology.Duration
	var unmeasured string
	for _, step := range plan.Steps[:min(plan.Commit+1, len(plan.Steps))] {
		if why := whyBlocked(after, step); why != "" {
			return answerNo(ObstacleServers, "%s", why)
		}
		for _, name := range append([]string{step.Server}, step.Ackers...) {
			took, known := now.ReceiveTime(name)
			if plan.Kind == Failover {
				took, known = now.ReceiveTimeUnder(plan.Target, name)
			}
			receiving = max(receiving, took)
			if !known {
				unmeasured = name
			}
		}
	}
	if plan.Kind != Failover {
		return answerYes(ackerChangeTime+receiving, unmeasured)
	}
	took, slowest := now.PromotionTime(plan.Target)
	next, drain := nextAckerTime(now, plan)
	took = max(took, drain)
	policy := now.Chain.InForce()
	switch armed := slices.ContainsFunc(plan.Steps, func(s Step) bool { return s.Goal == Armed }); {
	case armed || policy.Durability != topology.SemiSync:
	case policy.AloneAfter > 0 && len(now.Chain.Servers) == 2:
		took += policy.AloneAfter
	default:
		return answerNo(ObstacleNoAcker, "%s would be promoted, and no server could acknowledge its commits", plan.Target)
	}
	if why := whyAckerCannotMove(after, plan); why != "" {
		return answerNo(ObstacleNoAcker, "%s", why)
	}
	for _, name := range []string{plan.Target, slowest, next} {
		if now.AtLongTransaction(name) {
			return answerUnknown("a failover would wait for the applier of %s, which is at a long transaction", name)
		}
	}
	return answerYes(took+receiving, unmeasured)
}

// whyAckerCannotMove returns why the next acker could not be repointed to the target if it had received more from the old master, or "".
// Such a replica is delayed or stopped, so the target cannot fetch from it, and its relay log must be discarded and fetched again.
func whyAckerCannotMove(p *topology.Assessment, plan Plan) string {
	i := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Armed })
	if i < 0 {
		return ""
	}
	name := plan.Steps[i].Server
	acker, _ := p.Facts(name)
	target, _ := p.Facts(plan.Target)
	if target == nil || !follows(p, name, plan.From) || !acker.Link.HoldsBack() || p.Chain.IsAcker(name) {
		return ""
	}
	why := name + " is delayed or stopped, and could not acknowledge for " + plan.Target + " if it had received more: "
	if !acker.Executed.Contains(target.Purged) {
		return why + "its relay log has transactions that " + plan.Target + " has in no binary log"
	}
	if !slices.ContainsFunc(p.Chain.Servers, func(s topology.Server) bool {
		return s.Name != name && s.Name != plan.Target && s.Standing == topology.In && p.Up(s.Name)
	}) {
		return why + "its relay log is kept until a third server has its transactions"
	}
	return ""
}

// nextAckerTime returns the next master's acker, if it replicates from the old master, and how long a failover may wait for it. That
// replica must execute the transactions that only it has received before the target can fetch them.
func nextAckerTime(p *topology.Assessment, plan Plan) (server string, took topology.Duration) {
	for _, s := range p.Chain.Servers {
		if facts, _ := p.Facts(s.Name); plan.Arms(s.Name) && follows(p, s.Name, plan.From) && !facts.Link.HoldsBack() {
			return s.Name, facts.Link.Drain
		}
	}
	return "", 0
}

// cannotFinish reports whether the plan is a lossless failover with a step that would be blocked.
func cannotFinish(c topology.Case, plan *Plan) bool {
	if plan == nil || plan.Kind != Failover || plan.Loss != nil {
		return false
	}
	p := c.Assess()
	return slices.ContainsFunc(plan.Steps[:plan.Commit], func(s Step) bool { return !s.Lenient && whyBlocked(p, s) != "" })
}

// whyBlocked returns why the step would not reach its goal, or "". A server may answer and still be impossible to stop, repoint or write
// to.
func whyBlocked(p *topology.Assessment, step Step) string {
	switch step.Goal {
	case Revoked:
		able, why := 0, ""
		for _, acker := range step.Ackers {
			if refusal := whyControlRefused(p, acker); refusal != "" {
				why = refusal
			} else if p.Up(acker) {
				able++
			}
		}
		if able < step.Need && why != "" {
			return why
		}
	case Drained:
		if facts, _ := p.Facts(step.Server); p.Stuck(step.Server) {
			return step.Server + " cannot execute what it has received: " + facts.Link.ApplierFault()
		}
	case Following, Armed:
		return cmp.Or(whyControlRefused(p, step.Server), whyReplRefused(p, step.Source), whySourcePurged(p, step), whyUnmovable(p, step))
	case Relaxed, Released:
		return ""
	}
	return whyControlRefused(p, step.Server)
}

// whyControlRefused returns why failoverd's control account does not work at the named server, or "".
func whyControlRefused(p *topology.Assessment, name string) string {
	if why := p.Denied(name).Control; why != "" {
		return "the control account does not work at " + name + ": " + why
	}
	return ""
}

// whyReplRefused returns why the replication account does not work at source, or "".
func whyReplRefused(p *topology.Assessment, source string) string {
	if why := p.Denied(source).Replication; why != "" {
		return "the replication account does not work at " + source + ": " + why
	}
	return ""
}

// whySourcePurged returns why the step's server cannot replicate from its source if that has purged what the server lacks, and ""
// otherwise.
func whySourcePurged(p *topology.Assessment, step Step) string {
	replica, _ := p.Facts(step.Server)
	source, _ := p.Facts(step.Source)
	if replica == nil || source == nil || replica.Held().Contains(source.Purged.Minus(p.Chain.Errants().TakenBack(*source))) {
		return ""
	}
	return step.Server + " lacks transactions that " + step.Source + " has in no binary log, and could not acknowledge for it"
}

// whyUnmovable returns why the step's server may be unable to change its source, or "": its applier cannot execute the relay log. MySQL
// would drop that log, or it may hold what the next master never gets.
func whyUnmovable(p *topology.Assessment, step Step) string {
	facts, _ := p.Facts(step.Server)
	switch {
	case facts != nil && facts.RelayLogLost():
		return step.Server + " has lost its relay log, and cannot acknowledge before it fetches again: " + facts.Link.ApplierFault()
	case !p.Stuck(step.Server) || follows(p, step.Server, step.Source):
		return ""
	}
	why := step.Server + " cannot change its source to acknowledge for " + step.Source
	if facts.Link.Movable() {
		if step.Source == p.Chain.Master() {
			return ""
		}
		why += " if it has received more"
	}
	return why + ", for its applier stops: " + facts.Link.ApplierFault()
}
