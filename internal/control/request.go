package control

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// planRequest says how to make the plan that a caller asks for, and whether it may replace a plan in progress.
type planRequest struct {
	// request is the operator's request. It is used for the help text of a refusal.
	request promote.Request
	epoch   uint64 // the chain's epoch that the operator saw, or 0 if not given
	dryRun  bool
	plan    func(topology.Case) (*promote.Plan, error) // makes the plan from the chain's current state
	// mayOverride returns nil if the new plan may replace the open one, and the reason otherwise.
	mayOverride func(promote.Progress) error
	// abortReason is the outcome to record for a replaced plan. givesWay is true if that plan is recorded as displaced, not as failed.
	abortReason string
	givesWay    bool
	// notes returns warnings for the person who confirms the plan.
	notes func(topology.Case, promote.Plan) []string
}

const (
	// maxPlanAttempts is how often a request is planned again because the chain changed during planning.
	maxPlanAttempts = 4
	// repairTimeout is how long a request waits for failoverd's own repairs, most of which take a tenth of a second.
	repairTimeout = 3 * time.Second
)

// runRequest probes the servers, then makes and starts o's plan; a dry run starts nothing. It plans again if the chain changes meanwhile.
func (s *Service) runRequest(ctx context.Context, by Caller, product string, o planRequest) (api.PlanReply, error) {
	if o.mayOverride == nil {
		o.mayOverride, o.givesWay, o.abortReason = overrideOnlyRebuild, true, promote.GivesWayPrefix+"to "+by.Actor
	}
	deadline := s.clock.Now().Add(repairTimeout)
	for try := 1; ; try++ {
		p, err := s.Product(product)
		if err != nil {
			return api.PlanReply{}, err
		}
		if err := checkEpoch(o.epoch, p.Chain); err != nil {
			return api.PlanReply{}, err
		}
		if p.Open != nil {
			if err := o.mayOverride(*p.Open); err != nil {
				if !s.awaitRepair(ctx, product, *p.Open, min(deadline.Sub(s.clock.Now()), repairTimeout)) {
					return api.PlanReply{}, err
				}
				continue
			}
		}
		live, err := s.watcher.Live(ctx, product, true)
		if err != nil {
			return api.PlanReply{}, InternalError(err)
		}
		if err := checkEpoch(o.epoch, live.Case.Chain); err != nil { // a promotion may have ended meanwhile
			return api.PlanReply{}, err
		}
		made, err := o.plan(live.Case)
		if refusal, refused := errors.AsType[promote.Refusal](err); refused && o.request.Verb != "" {
			return api.PlanReply{}, refusedError(refusal.Reasons).WithHelp("%s", o.request.Alternative(live.Case, p.Open))
		} else if err != nil {
			return api.PlanReply{}, err
		}
		reply := api.PlanReply{Plan: *made, Overrides: p.Open, Notes: append([]string{}, promote.Warnings(live.Case, *made)...)}
		if p.Open != nil {
			reply.Waiting = live.Waiting
		}
		if o.notes != nil {
			reply.Notes = append(reply.Notes, o.notes(live.Case, *made)...)
		}
		if o.dryRun {
			return reply, nil
		}
		id, err := s.commitPlan(ctx, by, o, live.Case.Chain, p.Open, made)
		switch {
		case errors.Is(err, journal.ErrStale) && try < maxPlanAttempts:
			continue // nothing was changed; what is now in the way is named if it stays
		case err != nil:
			return api.PlanReply{}, err
		}
		reply.Plan.ID, reply.Accepted = id, true
		return reply, nil
	}
}

// requestAdvice returns help text that says how to make request r in the product's current state, or why it is not possible now.
func (s *Service) requestAdvice(ctx context.Context, p *journal.Product, r promote.Request) string {
	live, err := s.watcher.Live(ctx, p.Chain.Product, false)
	if err != nil {
		return "whether that is possible now is unknown: " + err.Error()
	}
	return r.Advice(live.Case, p.Open)
}

// awaitRepair waits up to timeout for the plan in progress (open) to end, and reports whether it did. It returns false at once unless that
// plan is an automatic repair.
func (s *Service) awaitRepair(ctx context.Context, product string, open promote.Progress, timeout time.Duration) bool {
	return !open.Plan.Kind.Promotes() && open.Plan.Rule != topology.RuleOperator && s.awaitPlan(ctx, product, open.Plan.ID, timeout)
}

// awaitPlan waits for a plan and reports whether it ended in time, with any result.
func (s *Service) awaitPlan(ctx context.Context, product string, plan uint64, timeout time.Duration) bool {
	return s.clock.Await(ctx, timeout, func() (bool, <-chan struct{}) {
		changed := s.watcher.Changed()
		p := s.watcher.State().Products[product]
		return p == nil || p.Open == nil || p.Open.Plan.ID != plan, changed
	})
}

// checkEpoch returns a Stale error if the chain's epoch (its promotion count) is not the one that the caller saw. 0 matches every epoch.
func checkEpoch(epoch uint64, chain topology.Chain) error {
	if epoch == 0 || epoch == chain.Epoch {
		return nil
	}
	return &api.Error{Code: api.Stale, Message: fmt.Sprintf("the chain is at epoch %d by now, not %d", chain.Epoch, epoch),
		Help: api.HelpStale}
}

// commitPlan commits the new plan (made) to the journal and returns its ID. If over, a running plan, is not nil, it is aborted first with
// the reason in o. planned is the chain that the new plan was made for; if the chain has changed since, the error is a stale one.
func (s *Service) commitPlan(ctx context.Context, by Caller, o planRequest, planned topology.Chain, over *promote.Progress,
	made *promote.Plan) (id uint64, err error) {
	if err := s.checkChainUnchanged(planned, over); err != nil {
		return 0, err
	}
	if over != nil {
		end := journal.EndPlan{Product: planned.Product, Plan: over.Plan.ID, Why: o.abortReason, Outright: true, GivesWay: o.givesWay}
		if err := s.commit(ctx, by, journal.Command{Abort: &end}); err != nil {
			return 0, err
		}
		if err := s.checkChainUnchanged(planned, nil); err != nil {
			return 0, err
		}
	}
	made.Via = by.Via
	return s.propose(ctx, by, journal.Command{Accept: made})
}

// checkChainUnchanged returns a stale error if the journal's chain differs from planned, the chain that a plan was made for. It also does
// so if the plan in progress is not the expected one (open, or nil for none).
func (s *Service) checkChainUnchanged(planned topology.Chain, open *promote.Progress) error {
	p, ok := s.watcher.State().Products[planned.Product]
	switch {
	case !ok:
		return fmt.Errorf("product %s is gone: %w", planned.Product, journal.ErrStale)
	case p.Open != nil && (open == nil || p.Open.Plan.ID != open.Plan.ID):
		return planOpenError(*p.Open)
	}
	now := p.Chain
	now.HighWater, now.Mode, now.Pause = planned.HighWater, planned.Mode, planned.Pause // no plan depends on these
	if !reflect.DeepEqual(normalizeChain(now), normalizeChain(planned)) {
		return fmt.Errorf("the chain of %s changed while this was planned: %w", planned.Product, journal.ErrStale)
	}
	return nil
}

// normalizeChain prepares a chain for comparison by removing what does not affect a plan. Empty lists of semi-sync replicas become nil, and
// the last promotion is dropped.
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

// planOpenError returns the Stale error for a request that has to wait for the plan in progress (open).
func planOpenError(open promote.Progress) error {
	return &api.Error{Code: api.Stale, Message: fmt.Sprintf("plan %d (%s) is open", open.Plan.ID, describePlan(open.Plan)), Plan: open.Plan.ID,
		Help: fmt.Sprintf("wait for its end: \"failoverd wait %d\"", open.Plan.ID)}
}

// overrideOnlyRebuild is the default rule for whether a request may abort the plan in progress (open): it returns nil only for a rebuild.
func overrideOnlyRebuild(open promote.Progress) error {
	if (promote.Request{Verb: promote.VerbSwitchover}).Replaces(open) {
		return nil
	}
	return planOpenError(open)
}

// describePlan describes a plan in a few words, such as "switchover db1 → db2".
func describePlan(plan promote.Plan) string {
	if plan.From != "" {
		return fmt.Sprintf("%s %s → %s", plan.Kind, plan.From, plan.Target)
	}
	return plan.Name()
}
