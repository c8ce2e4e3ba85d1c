package promote

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Course is the decision about a running plan: continue it, abort it, and so on.
type Course string

// The courses.
const (
	GoOn Course = "go-on" // continue the plan
	// Abort gives the plan up before any server was made writable, and runs its undo steps. During the undo, it gives those up too.
	Abort Course = "abort"
	// Supersede ends the plan and records its promotion as done, because the target may be writable.
	// The new master is then judged like any other.
	Supersede Course = "supersede"
	// GiveWay aborts a rebuild in favour of another repair. Nothing failed, and the abort can wait for the end of a tick.
	GiveWay Course = "give-way"
	// Hold leaves the step that failed alone for now, and Skip goes on without it.
	Hold Course = "hold"
	Skip Course = "skip"
)

// rebuildTimeout is how long a server that restarts with its new data may be away.
const rebuildTimeout = topology.Duration(time.Minute)

// GivesWayPrefix starts the abort reason of a rebuild that yields to another repair. From this prefix, programs of failoverd's first
// release know that nothing failed.
const GivesWayPrefix = "gives way: "

// Yields reports whether the running plan may be interrupted mid-step for something more urgent. It may not during an undo, during a
// failover until its target is writable, or in the step that is a switchover's point of no return. Repairs finish what an interrupted plan
// leaves.
func (p Progress) Yields() bool {
	switch {
	case p.Undoing:
		return false
	case !p.Plan.Kind.Promotes() || p.Opened():
		return true
	}
	return p.Plan.Kind == Switchover && !p.MayHaveOpened()
}

// Explains reports whether the verdict is about the server that the running step works on, such as one that restarts for its clone. If that
// server really fails, so does the step.
func (p Progress) Explains(v topology.Verdict) bool {
	return !p.Finished() && v.Server != "" && v.Server == p.Steps()[p.Next].Server
}

// Resume decides whether a running plan goes on, given fresh probes, and returns the reason as the string. It is pure. failed is the error
// of the last try of the plan's next step, empty before the first.
func Resume(c topology.Case, open Progress, failed string) (Course, string) {
	plan := open.Plan
	if c.Chain.Site != nil && !open.Finished() {
		if course, why, decided := resumeAtSite(c, open, failed); decided {
			return course, why
		}
	}
	switch {
	case open.Finished():
		return GoOn, ""
	case open.Undoing:
		return resumeUndo(c, open, failed)
	case !plan.Kind.Promotes():
		return resumeRepair(c, open, failed)
	case open.MayHaveOpened():
		return resumeOpened(c, open, failed)
	case plan.Kind == Switchover:
		return resumeSwitchover(c, failed)
	case failed != "":
		return resumeFailover(c, open, failed)
	}
	return GoOn, ""
}

// resumeSwitchover decides whether a switchover whose target is not writable yet goes on, and says why. Aborting loses nothing, so a
// failure, a failover or a repair that unblocks commits aborts it. failed is the error of the next step's last try, or "".
func resumeSwitchover(c topology.Case, failed string) (Course, string) {
	if failed != "" {
		return Abort, failed
	}
	switch v := topology.Judge(c); {
	case v.Action == topology.Failover:
		return Abort, "the master is dead: " + v.Why
	case v.Rule == topology.RuleAckersLost, v.Rule == topology.RuleLoginsBlocked, v.Rule == topology.RuleSemiSyncBypassed:
		return Abort, v.Why
	}
	return GoOn, ""
}

// resumeUndo decides whether the undo of a plan goes on, and says why. It aborts the undo if the old master died, lost its data or was
// replaced by an operator, because waiting would never end. No other server was made writable, so the chain is judged as it is. failed is
// the error of the next step's last try, or "".
func resumeUndo(c topology.Case, open Progress, failed string) (Course, string) {
	if failed == "" {
		return GoOn, ""
	}
	switch v := topology.Judge(c); {
	case v.Action == topology.Failover, v.Rule == topology.RuleMasterDeadNoTarget: // a person's failover needs the plan closed too
		return Abort, fmt.Sprintf("%s is out of reach: %s", open.Plan.From, v.Why)
	case v.Action == topology.Record, v.Rule == topology.RuleMasterBelowHighWater:
		return Abort, fmt.Sprintf("%s is not opened again: %s", open.Plan.From, v.Why)
	}
	return GoOn, ""
}

// resumeFailover decides whether a failover goes on after a step failed before the target became writable, and says why. If the target
// cannot be made ready, an old master that is back is preferred, unless it came back with fewer transactions than its acker. An operator's
// failover goes on until its target is recorded as having failed. failed is the step's error.
func resumeFailover(c topology.Case, open Progress, failed string) (Course, string) {
	p, plan := c.Assess(), open.Plan
	used := union([]string{plan.Target}, p.Chain.Ackers...)
	unread := func(name string) bool { return mustBeRead(p, name) && !plan.has(Harmless, name) }
	switch {
	case plan.Steps[open.Next].Goal == Killed:
		return resumeFailedKill(c, plan, failed)
	case plan.Steps[open.Next].Goal == Fenced && p.Missed(plan.From):
		return Abort, fmt.Sprintf("%s does not answer any more and was not fenced: it is judged as a dead master", plan.From)
	case plan.Loss == nil && p.Barred(plan.Target, topology.AsMaster) != nil:
		return Abort, "nothing was opened: " + p.WhyNotHeir(plan.Target)
	case plan.Loss == nil && (len(p.Restarted()) > 0 || holdsErrant(p, used)) && whyNoFailover(p) != "":
		return Abort, "nothing was opened: " + whyNoFailover(p)
	case plan.Loss == nil && p.Missed(plan.From) && p.ConsentNeeded() != "": // nobody can consent while this plan is open
		return Abort, "nothing was opened: " + p.ConsentNeeded()
	case plan.Loss == nil && (p.HasErrantRows(plan.Target) || slices.ContainsFunc(used, unread)):
		return Abort, "nothing was opened: " + failed // the next plan reads them, or has another target
	case plan.Rule == topology.RuleOperator && !p.Missed(plan.From) && slices.Contains(p.Backoffs.FailedTargets, plan.Target):
		return Abort, fmt.Sprintf("%s cannot be made ready (%s), and the old master %s is there: nothing was opened", plan.Target,
			failed, plan.From)
	case plan.Rule == topology.RuleOperator && p.Up(plan.Target) && !waitsForAckerBesideReturnedMaster(p, open):
		return GoOn, ""
	case hasBetterTarget(p, plan):
		target, _ := p.Target()
		return Abort, fmt.Sprintf("%s cannot be made ready (%s), and %s can", plan.Target, failed, target)
	case !p.Up(plan.Target): // it may never come back, and an open plan would keep people from filling a server from a copy
		return Abort, fmt.Sprintf("%s does not answer any more, and nothing was opened", plan.Target)
	case !p.Up(plan.From):
		return GoOn, ""
	case plan.Rule == topology.RuleMasterBehindAcker || plan.Rule == topology.RuleMasterHanging || plan.Rule == topology.RuleMasterLostData:
		if target, why := p.Target(); target == "" {
			return Abort, "nothing was opened: " + why
		}
		return GoOn, ""
	case !p.Missed(plan.From):
		return Abort, fmt.Sprintf("the old master %s answers again and nothing was opened: %s", plan.From, failed)
	}
	return GoOn, ""
}

// waitsForAckerBesideReturnedMaster reports whether a failover from a dead master cannot stop an acker that does not answer, while that
// master is back. The acker may never return.
func waitsForAckerBesideReturnedMaster(p *topology.Assessment, open Progress) bool {
	plan := open.Plan
	returned := !plan.has(Fenced, plan.From) && p.Up(plan.From) && !p.Missed(plan.From)
	return returned && plan.Steps[open.Next].Goal == Revoked && slices.ContainsFunc(p.Chain.Ackers, p.Missed)
}

// resumeFailedKill decides whether a failover goes on after its kill step failed, as when the guard is lost with its host, and says why. It
// goes on at the time when a failover without a kill would begin, so that hooks and operators see only one failover. failed is the step's
// error.
func resumeFailedKill(c topology.Case, plan Plan, failed string) (Course, string) {
	c.Guarded = nil
	p := c.Assess()
	switch v := p.Judge(); {
	case v.Action == topology.Failover && p.Missed(plan.From) && !hasBetterTarget(p, plan):
		return Skip, fmt.Sprintf("%s. The failover goes on without the kill: %s", failed, v.Why)
	case v.Rule == topology.RuleMasterSuspect && p.Missed(plan.From) && p.MissedFor(plan.From) < 2*c.Chain.Policy.DeadAfter:
		return Hold, ""
	}
	return Abort, fmt.Sprintf("%s is not known to be killed (%s): it is judged as a master without a guard", plan.From, failed)
}

// hasBetterTarget reports whether another server would be promoted by now, because the plan's target was lost or is incomplete. A target
// that makes progress on its relay log is not abandoned for a server that merely ranks first.
func hasBetterTarget(p *topology.Assessment, plan Plan) bool {
	target, _ := p.Target()
	return target != "" && target != plan.Target && !p.KeepsTarget(plan.Target, target)
}

// resumeRepair decides whether a plan that promotes no server goes on, and says why. A failed repair is dropped, and the rules ask again if
// needed. A repair never blocks a failover. failed is the error of the next step's last try, or "".
func resumeRepair(c topology.Case, open Progress, failed string) (Course, string) {
	if failed != "" {
		return Abort, failed
	}
	switch v := topology.Judge(c); {
	case open.Plan.Kind == Release && c.Chain.Mode != topology.Auto: // no failover follows: a product with a dead master can be removed
		return GoOn, ""
	case v.Action == topology.Failover:
		return Abort, "the master is dead: " + v.Why
	case open.Plan.Kind != Rebuild && v.Rule == topology.RuleSemiSyncBypassed && open.Plan.Rule != v.Rule:
		return Abort, v.Why
	case open.Plan.Kind != Rebuild && v.Rule == topology.RuleAckersLost && missedStepServer(c, open) != "":
		return Abort, missedStepServer(c, open) + " does not answer any more: " + v.Why // commits would wait for the step's timeout
	case open.Plan.Kind == Rebuild && c.Assess().MissedFor(open.Plan.Target) >= rebuildTimeout:
		return Abort, open.Plan.Target + " does not answer any more"
	case open.Plan.Kind == Rebuild && v.Action == topology.Rebuild && v.Server != open.Plan.Target && !c.Assess().Up(open.Plan.Target):
		return GiveWay, GivesWayPrefix + v.Why
	case open.Plan.Kind == Rebuild && v.Action != topology.Rebuild:
		// The copy continues at the server by itself. Its plan is made again when nothing else is to be done.
		return resumeRebuild(c, open)
	}
	return GoOn, ""
}

// missedStepServer names the server or the source of the plan's next step if it does not answer, and is empty otherwise.
func missedStepServer(c topology.Case, open Progress) string {
	p, step := c.Assess(), open.Steps()[open.Next]
	for _, name := range []string{step.Server, step.Source} {
		if p.Missed(name) {
			return name
		}
	}
	return ""
}

// resumeRebuild decides whether a rebuild yields to another repair, and says why. It does not yield to one that a pause forbids. An
// operator's rebuild yields only if its clone has begun or writes are at risk, because the rules would not plan it again.
func resumeRebuild(c topology.Case, open Progress) (Course, string) {
	p := c.Assess()
	due := p.Due()
	if open.Plan.Rule == topology.RuleOperator && !p.CloneBegun(open.Plan.Target) && !p.WritesAtRisk(due) {
		return GoOn, "" // the request would be forgotten
	}
	if due.Action == topology.Reopen && p.AwaitsRebuild() != "" { // an open master would only collect commits that wait
		return GoOn, ""
	}
	if may, _ := c.Chain.MayAct(c.Now, due.Action); may && For(c, due) != nil {
		return GiveWay, GivesWayPrefix + due.Why
	}
	return GoOn, ""
}

// resumeOpened decides whether a promotion past its point of no return goes on, and says why. It judges the chain as it will be, and ends
// the plan, recorded as done, if the new master has died too. failed is the error of the next step's last try, or "".
func resumeOpened(c topology.Case, open Progress, failed string) (Course, string) {
	was := "was opened"
	switch {
	case open.Plan.After == nil:
		return GoOn, ""
	case !open.Opened() && failed == "":
		return GoOn, ""
	case !open.Opened():
		was, c.Chain = "may have been opened", *open.Plan.After
		c.Chain.Mode, c.Chain.Pause = topology.Auto, nil
	}
	v := topology.Judge(c)
	if v.Action == topology.Failover || v.Rule == topology.RuleMasterDeadNoTarget {
		return Supersede, fmt.Sprintf("%s %s and is dead now: %s", open.Plan.Target, was, v.Why)
	}
	return GoOn, ""
}
