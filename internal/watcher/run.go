package watcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// resumePlan decides whether the plan in progress continues, and runs its next steps, even if an earlier leader started it. again is true
// if the next tick should follow at once.
func (m *Controller) resumePlan(ctx context.Context, p journal.Product) (again bool, err error) {
	open := *p.Open
	failed := ""
	if m.failedStep == stepKey(open) {
		failed = m.failed
	}
	c := m.assess(ctx, p, false)
	c.Backoffs = m.backoffs.activeAt(c.Now)
	m.baseline.Store(&planBaseline{c.Backoffs, m.settledAt})
	if open.Yields() {
		// At once, with what is known: a fresh look waits for silent watchers, and
		// the plan is broken off meanwhile for what is more urgent.
		if course, why := promote.Resume(c.Case, open, ""); course != promote.GoOn {
			return m.endPlanEarly(ctx, p, course, why)
		}
	}
	if failed != "" {
		c = m.assess(ctx, p, true)
		m.backOffStuckTarget(c, open.Plan)
		c.Backoffs = m.backoffs.activeAt(c.Now)
		m.updateStatus(c, c.Judge(), failed, m.Status().Failing) // what is true now, not what it was when the plan was made
		switch course, why := promote.Resume(c.Case, open, console.StepFailure(failed)); course {
		case promote.GoOn:
		case promote.Hold:
			m.fastTicks = true
			return false, nil
		case promote.Skip:
			took := max(0, m.env.Now().Sub(p.OpenedAt))
			return m.commitStepDone(ctx, open, promote.Note{Step: open.Steps()[open.Next].String(), Text: why, Ms: took.Milliseconds(),
				Failed: true})
		default:
			return m.endPlanEarly(ctx, p, course, why)
		}
	} else if m.underway == stepKey(open) {
		if err := m.judgeDuringStep(ctx, c, open); err != nil {
			return false, err
		}
	}
	if noted, err := m.recordFindings(ctx, c, &open); noted || err != nil { // a clone takes hours, and a filter may not last as long
		return noted, err
	}
	if !open.Plan.Kind.Promotes() || failed != "" { // writes wait for a promotion that runs
		if err := m.recordStaleReplicas(ctx, c); err != nil {
			return false, err
		}
	}
	m.applyFlowControl(ctx, c, &open)
	if noted, err := m.tendSyncs(ctx, c, &open); noted || err != nil {
		return noted, err
	}
	if open.Plan.Purpose.HookKind(open.Plan.Kind) != "" && !open.Undoing && open.Next == 0 {
		err := m.env.Before(ctx, p)
		if ctx.Err() != nil {
			return false, context.Cause(ctx)
		}
		if err != nil {
			return m.endPlanEarly(ctx, p, promote.Abort, err.Error())
		}
	}
	if err := m.killOldLeaderSessions(ctx, c); err != nil {
		return false, err
	}
	for p.Open != nil && !p.Open.Finished() {
		if done, err := m.runStep(ctx, p); !done {
			return false, err
		}
		next, ok := m.env.Product(m.product)
		if !ok || next.Open == nil || next.Open.Plan.ID != open.Plan.ID {
			m.logEvent("plan finished", open.Plan.Kind.Promotes(), "kind", open.Plan.Kind, "epoch", next.Chain.Epoch, "master", next.Chain.Master())
			m.failed, m.failedStep, m.settledAt = "", "", m.env.Now()
			m.forgetFailures(open.Plan)
			return true, nil
		}
		p = next
	}
	return true, nil
}

// judgeDuringStep renews the verdict while a step is under way, which for a clone is hours.
func (m *Controller) judgeDuringStep(ctx context.Context, c *topology.Assessment, open promote.Progress) error {
	status := m.Status()
	if status.Verdict = c.Judge(); open.Explains(status.Verdict) && m.beforeStep.Rule != "" && m.beforeStep.Row().BlocksFailover == "" {
		status.Verdict = m.beforeStep
	}
	m.storeStatus(c, status)
	if open.Plan.Kind.Promotes() || status.Verdict.Action == topology.Failover {
		return nil
	}
	return m.recordSkippedFailover(ctx, c, status.Verdict, "", "")
}

// runStep runs the next step of the plan in progress and commits its result. done is false if the step must be tried again later. An error
// means that this leader cannot go on.
func (m *Controller) runStep(ctx context.Context, p journal.Product) (done bool, err error) {
	open := *p.Open
	step := open.Steps()[open.Next]
	if key := stepKey(open); m.timedStep != key { // a step that is tried again has taken all its tries
		m.timedStep, m.stepBegan = key, m.env.Now()
	}
	if !open.Plan.Kind.Promotes() {
		m.repairing.Store(open.Plan.ID)
	}
	note, err := reach.Step(ctx, m.env.World(p.Chain), p.Chain, open.Plan, step)
	m.repairing.Store(0)
	took := m.env.Now().Sub(m.stepBegan)
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	note.Ms = took.Milliseconds()
	if err != nil {
		err = cause.Plain(m.explainBlockedLogins(ctx, p, step, err))
	}
	switch {
	case err != nil && step.Lenient:
		note.Step, note.Text, note.Failed = step.String(), err.Error(), true
		m.latest.skipped = console.StepFailure(note.Text)
		m.logEvent("step left to repairs", true, "kind", open.Plan.Kind, "step", step, "error", err)
	case errors.Is(err, topology.ErrUnderway):
		m.recordStepUnderway(open, step, err)
		return false, nil
	case err != nil:
		m.recordStepFailure(open, step, err)
		return false, nil
	default:
		m.logEvent("step done", false, "kind", open.Plan.Kind, "step", step, "took", took.Round(time.Millisecond), "note", note.Text)
	}
	return m.commitStepDone(ctx, open, note)
}

// commitStepDone records in the journal that the next step of the plan in progress has finished, with the result note. The bool means "step
// done", and is true unless there is an error.
func (m *Controller) commitStepDone(ctx context.Context, open promote.Progress, note promote.Note) (bool, error) {
	m.failed, m.failedStep = "", ""
	// Before the journal names the new master: from then on Urgent judges it, and earlier probes show it read-only and behind.
	if open.Plan.Kind.Promotes() && !open.Undoing && open.Next == open.Plan.Commit || open.Steps()[open.Next].Goal == promote.TakenOver {
		m.resetAfterPromotion(open.Plan)
	}
	err := m.env.Propose(ctx, journal.Command{At: m.env.Now(), Actor: open.Plan.Actor, Done: &journal.StepDone{
		Product: m.product, Plan: open.Plan.ID, Index: open.Next, Undoing: open.Undoing, Note: note}})
	if err != nil && !errors.Is(err, journal.ErrStale) {
		return false, fmt.Errorf("record %s of %s: %w", note.Step, m.product, err)
	}
	return true, nil
}

// explainBlockedLogins adds a hint to a step's error if a lock blocks logins at one of the step's servers. A leader that was elected after
// the lock was taken has no session there, and cannot release it.
func (m *Controller) explainBlockedLogins(ctx context.Context, p journal.Product, step promote.Step, err error) error {
	if !errors.Is(err, topology.ErrUnreachable) && (step.Goal != promote.Freed || errors.Is(err, topology.ErrNotYet)) {
		return err
	}
	c := m.assess(ctx, p, false)
	for _, name := range []string{step.Server, step.Source} {
		if facts, _ := c.Facts(name); facts != nil && facts.LoginsHeldBy != "" {
			return fmt.Errorf("%w. Nobody can log in there, for %s waits for an acknowledgement: %s (SIGKILL) and start it again",
				err, facts.LoginsHeldBy, KillAdvice(name))
		}
	}
	return err
}

// KillAdvice returns the text that tells an operator to kill mysqld on the server.
func KillAdvice(server string) string { return "kill mysqld on " + server }

// resetAfterPromotion discards probe results from before a promotion, and the known committed GTIDs if the plan accepted data loss.
func (m *Controller) resetAfterPromotion(plan promote.Plan) {
	m.settledAt = m.env.Now()
	m.baseline.Store(&planBaseline{m.backoffs.activeAt(m.settledAt), m.settledAt})
	if plan.Loss != nil {
		m.setHighWater(gtidset.Set{}) // nor is what was lost
	}
}

// recordStepFailure records that the plan's next step has failed and will be retried, and shows the error in the status.
func (m *Controller) recordStepFailure(open promote.Progress, step promote.Step, err error) {
	if m.failedStep != stepKey(open) {
		m.failedSince, m.drained = m.env.Now(), map[string]gtidset.Set{}
	}
	if m.failed != err.Error() || m.failedStep != stepKey(open) {
		m.logEvent("step waits", true, "kind", open.Plan.Kind, "step", step, "error", err)
	}
	m.failed, m.failedStep = err.Error(), stepKey(open)
	m.needsOperator = errors.As(err, new(*topology.UnsavedError)) || errors.Is(err, reach.ErrNeedsOperator)
	m.status.Store(&Status{Verdict: m.Status().Verdict, Failing: m.Status().Failing, Waiting: err.Error(), At: m.env.Now()})
}

// recordStepUnderway records that a step of the plan in progress is still running normally. err is no failure: its text describes the
// progress, and is shown in the status.
func (m *Controller) recordStepUnderway(open promote.Progress, step promote.Step, err error) {
	if m.underway != stepKey(open) {
		m.logEvent("step under way", false, "kind", open.Plan.Kind, "step", step, "note", err)
		m.beforeStep = m.Status().Verdict
	}
	m.failed, m.failedStep, m.underway = "", "", stepKey(open)
	status := m.Status()
	status.Waiting, status.Underway, status.At = err.Error(), true, m.env.Now()
	m.status.Store(&status)
}

// endPlanEarly ends the product's open plan for the reason why. course says whether to abort the plan, or to count its promotion as
// done (supersede). again is true if the next tick should follow at once.
func (m *Controller) endPlanEarly(ctx context.Context, p journal.Product, course promote.Course, why string) (again bool, err error) {
	open := *p.Open
	end := &journal.EndPlan{Product: m.product, Plan: open.Plan.ID, Why: why, Outright: open.Undoing, GivesWay: course == promote.GiveWay}
	c := journal.Command{At: m.env.Now(), Actor: open.Plan.Actor}
	switch course {
	case promote.Supersede:
		c.Supersede = end
	case promote.GiveWay:
		c.Abort, course = end, promote.Abort
		m.gaveWay[open.Plan.Target] = p.OpenedAt
	default:
		c.Abort = end
		if !open.Plan.Kind.Promotes() {
			m.backOffFailed(open.Plan, p.OpenedAt, why)
		} else if step := open.Steps()[open.Next]; step.Goal == promote.Killed {
			m.backoffs.repairs[topology.Backoff{Rule: open.Plan.Rule, Server: step.Server}] = failedRepair{
				Kind: open.Plan.Kind, Server: step.Server, Why: why, Times: 1, Last: c.At, Retry: c.At.Add(repairBackoff.Max)}
		}
	}
	m.logEvent("plan "+string(course), true, "kind", open.Plan.Kind, "epoch", open.Plan.Epoch, "why", why)
	if err := m.env.Propose(ctx, c); err != nil && !errors.Is(err, journal.ErrStale) {
		return false, fmt.Errorf("%s plan %d of %s: %w", course, open.Plan.ID, m.product, err)
	}
	m.failed, m.failedStep, m.settledAt, m.gaveUp = "", "", m.env.Now(), true
	if course == promote.Supersede {
		m.resetAfterPromotion(open.Plan)
	}
	return true, nil
}

// failoverTargetTimeout is how long a failover tries to prepare its target before another server, if there is one, is promoted instead.
const failoverTargetTimeout = 10 * time.Second

// backOffStuckTarget makes a failover prefer other servers once preparing its target has failed for failoverTargetTimeout. That timer
// restarts whenever the target, or an acker that it must catch up from, applies more relay log: another server would have to wait at least
// as long. It does not restart while the old master could go on committing.
func (m *Controller) backOffStuckTarget(c *topology.Assessment, plan promote.Plan) {
	if plan.Kind != promote.Failover {
		return
	}
	noWayBack := c.Missed(plan.From) || promote.StoppedBefore(plan.Seen) >= time.Second // a write probe may just have been under way
	switch draining := c.Draining(plan.Target); {
	case noWayBack && c.Advances(draining, m.drained[draining]):
		facts, _ := c.Facts(draining)
		m.failedSince, m.drained[draining] = c.Now, facts.Executed
	case c.Now.Sub(m.failedSince) >= failoverTargetTimeout:
		m.backoffs.failedTargets[plan.Target] = backoff{until: c.Now.Add(time.Minute)}
	}
}

// killOldLeaderSessions kills earlier leaders' MySQL sessions, once for each server and before this leader changes it, so that nothing
// they sent takes effect later (ARCHITECTURE.md, rule 9). An unreachable server is handled when it answers.
func (m *Controller) killOldLeaderSessions(ctx context.Context, c *topology.Assessment) error {
	if len(m.oldSessionsKilled) == len(c.Chain.Servers) && !slices.ContainsFunc(c.Chain.Servers, func(s topology.Server) bool {
		return !m.oldSessionsKilled[s.Name]
	}) {
		return nil
	}
	var todo []topology.Server
	for _, s := range c.Chain.Servers {
		// A server that was never examined may turn out to be another product's.
		if facts, _ := c.Facts(s.Name); c.Up(s.Name) && !m.oldSessionsKilled[s.Name] && (facts != nil || s.UUID != "") {
			todo = append(todo, s)
		}
	}
	if len(todo) == 0 {
		return nil
	}
	world := m.env.World(c.Chain)
	failed := world.Each(ctx, todo, func(ctx context.Context, s topology.Server) error {
		return world.Server(s).KillOlderSessions(ctx)
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for _, s := range todo {
		if err := failed[s.Name]; err == nil {
			m.oldSessionsKilled[s.Name] = true
		}
	}
	return nil
}

// stepKey returns a string that identifies the plan's next step, so that repeated failures of one step can be recognized.
func stepKey(open promote.Progress) string {
	return fmt.Sprintf("%d/%v/%d", open.Plan.ID, open.Undoing, open.Next)
}
