package requests

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Plan says how to make the plan that a caller asks for, and whether it may replace a plan in progress.
type Plan struct {
	// Request is the operator's request. It is used for the help text of a refusal.
	Request promote.Request
	Epoch   uint64 // the chain's epoch that the operator saw, or 0 if not given
	DryRun  bool
	Make    func(topology.Case) (*promote.Plan, error) // makes the plan from the chain's current state
	// MayOverride returns nil if the new plan may replace the open one, and the reason otherwise.
	MayOverride func(promote.Progress) error
	// AbortReason is the outcome to record for a replaced plan. GivesWay is true if that plan is recorded as displaced, not as failed.
	AbortReason string
	GivesWay    bool
	// KeepsLonger is that of the journal.Command that starts the plan.
	KeepsLonger bool
	// Notes returns warnings for the person who confirms the plan.
	Notes func(topology.Case, promote.Plan) []string
}

const (
	// MaxPlanAttempts is how often a request is planned again because the chain changed during planning.
	MaxPlanAttempts = 4
	// RepairTimeout is how long a request waits for failoverd's own repairs, most of which take a tenth of a second.
	RepairTimeout = 3 * time.Second
)

// Run probes the servers, then makes and starts o's plan; a dry run starts nothing. It plans again if the chain changes meanwhile.
func (r Runner) Run(ctx context.Context, by Caller, product string, o Plan) (api.PlanReply, error) {
	if o.MayOverride == nil {
		o.MayOverride, o.GivesWay, o.AbortReason = OverrideOnlyRebuild, true, promote.GivesWayPrefix+"to "+by.Actor
	}
	deadline := r.Clock.Now().Add(RepairTimeout)
	for try := 1; ; try++ {
		p, err := r.Product(product)
		if err != nil {
			return api.PlanReply{}, err
		}
		if err := CheckEpoch(o.Epoch, p.Chain); err != nil {
			return api.PlanReply{}, err
		}
		if p.Open != nil {
			if err := o.MayOverride(*p.Open); err != nil {
				if !r.AwaitRepair(ctx, product, *p.Open, min(deadline.Sub(r.Clock.Now()), RepairTimeout)) {
					return api.PlanReply{}, err
				}
				continue
			}
		}
		live, err := r.Watcher.Live(ctx, product, true)
		if err != nil {
			return api.PlanReply{}, InternalError(err)
		}
		if err := CheckEpoch(o.Epoch, live.Case.Chain); err != nil { // a promotion may have ended meanwhile
			return api.PlanReply{}, err
		}
		made, err := o.Make(live.Case)
		if refusal, refused := errors.AsType[promote.Refusal](err); refused && o.Request.Verb != "" {
			return api.PlanReply{}, RefusedError(refusal.Reasons).WithHelp("%s", o.Request.Alternative(live.Case, p.Open))
		} else if err != nil {
			return api.PlanReply{}, err
		}
		if refusal, refused := errors.AsType[promote.Refusal](promote.CheckExercise(live.Case.Chain, made)); refused {
			return api.PlanReply{}, RefusedError(refusal.Reasons)
		}
		if err := r.Watcher.State().CheckShortening(o.accept(made)); err != nil {
			return api.PlanReply{}, err
		}
		reply := api.PlanReply{Plan: *made, Overrides: p.Open, Notes: append([]string{}, promote.Warnings(live.Case, *made)...)}
		reply.Notes = append(reply.Notes, formerMaintenances(live.Case.Chain, *made)...)
		if p.Open != nil {
			reply.Waiting = live.Waiting
		}
		if o.Notes != nil {
			reply.Notes = append(reply.Notes, o.Notes(live.Case, *made)...)
		}
		if o.DryRun {
			return reply, nil
		}
		id, err := r.CommitPlan(ctx, by, o, live.Case.Chain, p.Open, made)
		switch {
		case errors.Is(err, journal.ErrStale) && try < MaxPlanAttempts:
			continue // nothing was changed; what is now in the way is named if it stays
		case err != nil:
			return api.PlanReply{}, err
		}
		reply.Plan.ID, reply.Accepted = id, true
		return reply, nil
	}
}

// formerMaintenances names each maintenance that the plan ends or replaces. Somebody else may be at work there.
func formerMaintenances(chain topology.Chain, plan promote.Plan) (notes []string) {
	for _, server := range chain.Servers {
		at := slices.IndexFunc(plan.Steps, func(s promote.Step) bool { return s.Goal == promote.Standing && s.Server == server.Name })
		switch {
		case at < 0 || server.Standing != topology.Maintenance:
		case plan.Steps[at].Standing == topology.Maintenance:
			notes = append(notes, "this replaces "+server.DescribeMaintenance())
		default:
			notes = append(notes, "this ends "+server.DescribeMaintenance())
		}
	}
	return notes
}

// Advice returns help text that says how to make the request in the product's current state, or why it is not possible now.
func (r Runner) Advice(ctx context.Context, p *journal.Product, ask promote.Request) string {
	live, err := r.Watcher.Live(ctx, p.Chain.Product, false)
	if err != nil {
		return "whether that is possible now is unknown: " + err.Error()
	}
	return ask.Advice(live.Case, p.Open)
}

// AwaitRepair waits up to timeout for the plan in progress to end, and reports whether it did. It returns false at once unless that plan is
// an automatic repair.
func (r Runner) AwaitRepair(ctx context.Context, product string, open promote.Progress, timeout time.Duration) bool {
	return !open.Plan.Kind.Promotes() && open.Plan.Rule != topology.RuleOperator && r.AwaitPlan(ctx, product, open.Plan.ID, timeout)
}

// AwaitPlan waits for a plan and reports whether it ended in time, with any result.
func (r Runner) AwaitPlan(ctx context.Context, product string, plan uint64, timeout time.Duration) bool {
	return r.Clock.Await(ctx, timeout, func() (bool, <-chan struct{}) {
		changed := r.Watcher.Changed()
		p := r.Watcher.State().Products[product]
		return p == nil || p.Open == nil || p.Open.Plan.ID != plan, changed
	})
}

// CheckEpoch returns a Stale error if the chain's epoch is not the one that the caller saw. 0 matches every epoch.
func CheckEpoch(epoch uint64, chain topology.Chain) error {
	if epoch == 0 || epoch == chain.Epoch {
		return nil
	}
	return &api.Error{Code: api.Stale, Message: fmt.Sprintf("the chain is at epoch %d by now, not %d", chain.Epoch, epoch),
		Help: api.HelpStale}
}

// CommitPlan commits the new plan (made) to the journal and returns its ID. If over, a running plan, is not nil, it is aborted first with
// the reason in o. planned is the chain that the new plan was made for; if the chain has changed since, the error is a stale one.
func (r Runner) CommitPlan(ctx context.Context, by Caller, o Plan, planned topology.Chain, over *promote.Progress,
	made *promote.Plan) (id uint64, err error) {
	if err := r.checkChainUnchanged(planned, over); err != nil {
		return 0, err
	}
	if over != nil {
		end := journal.EndPlan{Product: planned.Product, Plan: over.Plan.ID, Why: o.AbortReason, Outright: true, GivesWay: o.GivesWay}
		if err := r.Commit(ctx, by, journal.Command{Abort: &end}); err != nil {
			return 0, err
		}
		if err := r.checkChainUnchanged(planned, nil); err != nil {
			return 0, err
		}
	}
	made.Via = by.Via
	return r.Propose(ctx, by, o.accept(made))
}

// accept returns the command that starts the plan.
func (o Plan) accept(made *promote.Plan) journal.Command {
	return journal.Command{Accept: made, KeepsLonger: o.KeepsLonger}
}

// checkChainUnchanged returns a stale error if the journal's chain differs from planned, the chain that a plan was made for. It also does
// so if the plan in progress is not the expected one (open, or nil for none).
func (r Runner) checkChainUnchanged(planned topology.Chain, open *promote.Progress) error {
	p, ok := r.Watcher.State().Products[planned.Product]
	switch {
	case !ok:
		return fmt.Errorf("product %s is gone: %w", planned.Product, journal.ErrStale)
	case p.Open != nil && (open == nil || p.Open.Plan.ID != open.Plan.ID):
		return PlanOpenError(*p.Open)
	}
	now := p.Chain
	now.HighWater, now.Mode, now.Pause = planned.HighWater, planned.Mode, planned.Pause // no plan depends on these
	if !reflect.DeepEqual(normalizeChain(now), normalizeChain(planned)) {
		return fmt.Errorf("the chain of %s changed while this was planned: %w", planned.Product, journal.ErrStale)
	}
	return nil
}

// normalizeChain prepares a chain for comparison by removing what does not affect a plan. Empty lists of ackers become nil, and the last
// promotion is dropped.
func normalizeChain(c topology.Chain) topology.Chain {
	if len(c.Ackers) == 0 {
		c.Ackers = nil
	}
	if len(c.Policy.Ackers) == 0 {
		c.Policy.Ackers = nil
	}
	c.Last = nil
	return c
}

// PlanOpenError returns the Stale error for a request that has to wait for the plan in progress.
func PlanOpenError(open promote.Progress) error {
	return &api.Error{Code: api.Stale, Message: fmt.Sprintf("plan %d (%s) is open", open.Plan.ID, DescribePlan(open.Plan)), Plan: open.Plan.ID,
		Help: fmt.Sprintf("wait for its end: \"failoverd wait %d\"", open.Plan.ID)}
}

// OverrideOnlyRebuild is the default rule for whether a request may abort the plan in progress: it returns nil only for a rebuild.
func OverrideOnlyRebuild(open promote.Progress) error {
	if (promote.Request{Verb: promote.VerbSwitchover}).Replaces(open) {
		return nil
	}
	return PlanOpenError(open)
}

// DescribePlan describes a plan in a few words, such as "switchover db1 → db2".
func DescribePlan(plan promote.Plan) string {
	if plan.From != "" {
		return fmt.Sprintf("%s %s → %s", plan.Kind, plan.From, plan.Target)
	}
	return plan.Name()
}

// AwaitPlanResult waits until a plan has ended, and returns its history entry.
func (r Runner) AwaitPlanResult(ctx context.Context, plan uint64) (journal.Entry, error) {
	for {
		changed := r.Watcher.Changed()
		for _, entry := range slices.Backward(r.Watcher.State().History) {
			if entry.Plan == plan {
				return entry, nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return journal.Entry{}, fmt.Errorf("plan %d (%s) is still open", plan, promote.Release)
		}
	}
}

// StaleIfPlanOpen converts err to a retryable Stale error if err is a refusal without reasons and the product has a plan in progress. Any
// other err is returned unchanged.
func (r Runner) StaleIfPlanOpen(product string, err error) error {
	p, e := r.Watcher.State().Products[product], AsError(err)
	if p != nil && p.Open != nil && e.Code == api.Refused && len(e.Reasons) == 0 {
		return PlanOpenError(*p.Open)
	}
	return err
}
