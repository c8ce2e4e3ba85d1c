package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// HandOverTimeout is the longest time that the shutdown of mysqld is delayed to move its roles to other servers.
	HandOverTimeout = 20 * time.Second
	// maxHandOverPlans ends loops of plans before a shutdown. It allows for a new candidate, a switchover and a new acker.
	maxHandOverPlans = 5
	// maxHandOverRetries limits retries of a failed plan. It outlasts a replica's attempt to connect to a host that is gone.
	maxHandOverRetries = 2
	// handOverRetryPause lets the controller begin to repair what a failed plan has left, such as a stopped I/O thread.
	handOverRetryPause = 500 * time.Millisecond
)

// HandOver moves a server's roles away before its mysqld stops: a master is switched over to an equal server, and an acker is replaced. It
// answers within HandOverTimeout. If writes still depend on the server then, the reply and the history say why.
func (s *Service) HandOver(ctx context.Context, by requests.Caller, ask api.HandOverRequest) (api.HandOverReply, error) {
	p, server, err := s.callingServer(by, ask.UUID)
	if err != nil {
		return api.HandOverReply{}, err
	}
	if p == nil {
		return api.HandOverReply{}, api.Errorf(api.NotFound, "no product has a server with the UUID %q", ask.UUID)
	}
	h := &handOver{Service: s, by: by, product: p.Chain.Product, server: server.Name, deadline: s.clock.Now().Add(HandOverTimeout),
		unequal: map[string]string{}}
	err = h.run(ctx)
	reply := api.HandOverReply{Product: h.product, Server: h.server, Done: h.done, Free: err == nil}
	refusal, refused := errors.AsType[promote.Refusal](err)
	if !refused {
		return reply, err
	}
	reply.Why = refusal.Error()
	return reply, s.runner.Commit(ctx, by, journal.Command{Skipped: &journal.SkippedRecovery{Product: h.product,
		Action: journal.ActionHandOver,
		Rule:   topology.RuleOperator, Why: h.server + " is being stopped", Because: printable.Reason(reply.Why)}})
}

// handOver is the state of one call of Service.HandOver, which moves a server's roles away before its mysqld stops.
type handOver struct {
	*Service
	by              requests.Caller
	product, server string
	deadline        time.Time
	done            []string // descriptions of the finished plans
	retries         int      // how often a failed plan was tried again
	// unequal has the heirs whose definitions were compared, and the reason against those that differ.
	unequal map[string]string
}

// timeLeft returns how much longer the server's shutdown may be delayed.
func (h *handOver) timeLeft() time.Duration { return h.deadline.Sub(h.clock.Now()) }

// run runs plans until the stopping server is neither master nor acker, and has its commits on disk.
// It returns a promote.Refusal if that fails.
func (h *handOver) run(ctx context.Context) error {
	live, err := h.probe(ctx)
	if err != nil {
		return err
	}
	if _, err := h.recordStop(ctx, live.Case); err != nil { // first of all: the stop goes on whatever becomes of this request
		return err
	}
	process, patience := "", time.Duration(0)
	if facts, _ := live.Facts(h.server); facts != nil {
		process = facts.Process
	}
	if server, _ := live.Chain.Server(h.server); server.Standing == topology.In || server.Relaxed != "" ||
		isMasterOrAcker(live.Chain, h.server) {
		patience = h.timeLeft() // another server's hand-over may give it a duty
	}
	alone, answered := h.Stops.announce(ctx, h.product, h.server, process, patience)
	defer answered()
	for {
		p, err := h.Product(h.product)
		switch {
		case err != nil:
			return err
		case !isMasterOrAcker(p.Chain, h.server) && !isRelaxed(p.Chain, h.server) &&
			(p.Open == nil || !mayMakeMasterOrAcker(p.Open.Plan, h.server)):
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case p.Open != nil && givesWayToStop(*p.Open) != nil:
			if !h.runner.AwaitPlan(ctx, h.product, p.Open.Plan.ID, h.timeLeft()) {
				return h.timeoutError(p.Open.Plan)
			}
		case !alone || h.timeLeft() <= 0 || len(h.done) == maxHandOverPlans:
			return refusef("the chain did not come to rest within %s: see \"failoverd history %s\"", HandOverTimeout, h.product)
		default:
			if err := h.runNextPlan(ctx); err != nil {
				return err
			}
		}
	}
}

// runNextPlan runs the next plan that moves a role away from the stopping server, and waits for it. A nil result does not mean that all
// roles have moved: the caller must probe again.
func (h *handOver) runNextPlan(ctx context.Context) error {
	live, err := h.probe(ctx)
	if err != nil {
		return err
	}
	if h.Stops.anyStillStopping(live, h.server) || live.LargeCommit() != "" && h.timeLeft() > HandOverTimeout/4 {
		h.runner.PollUntil(ctx, requests.PollInterval, func() bool { return false })
		return nil
	}
	makePlan := func(live topology.Case) (*promote.Plan, error) { return h.makePlan(ctx, live) }
	reply, err := h.runner.Run(ctx, h.by, h.product, requests.Plan{Make: makePlan, MayOverride: givesWayToStop, GivesWay: true,
		AbortReason: promote.GivesWayPrefix + "to " + h.by.Actor})
	switch {
	case errors.Is(err, journal.ErrStale):
		return nil
	case err != nil:
		return err
	case !h.runner.AwaitPlan(ctx, h.product, reply.Plan.ID, h.timeLeft()):
		return h.timeoutError(reply.Plan)
	}
	for _, e := range h.watcher.State().History {
		if e.Plan != reply.Plan.ID || e.Result == "" || e.Result == journal.ResultDone {
			continue
		}
		// A replica whose source has just shut down takes seconds to let go of it, so a plan may fail at first.
		// A switchover gets no second try, because each one holds up the writes.
		if h.retries < maxHandOverRetries && !reply.Plan.Kind.Promotes() && h.timeLeft() > handOverRetryPause {
			h.retries++
			h.runner.PollUntil(ctx, handOverRetryPause, func() bool { return false })
			return nil
		}
		if err := h.recordStopAnew(ctx); err != nil {
			return err
		}
		return refusef("plan %d (%s) ended as: %s", e.Plan, requests.DescribePlan(reply.Plan), e.Outcome)
	}
	h.done = append(h.done, fmt.Sprintf("plan %d (%s: %s)", reply.Plan.ID, requests.DescribePlan(reply.Plan), reply.Plan.Why))
	return nil
}

// givesWayToStop returns nil if a hand-over may abort the plan in progress: a rebuild, or the taking of harmless GTIDs out of use. Both can
// take long, no write depends on them, and the rules plan what is left again.
func givesWayToStop(open promote.Progress) error {
	if open.Plan.Rule == topology.RuleGTIDsHarmless {
		return nil
	}
	return requests.OverrideOnlyRebuild(open)
}

// makePlan returns the next plan that moves a role away from the stopping server. The brake stops a switchover only if an operator set it.
// The automatic brake is for false failure detection, and here the server itself says it stops.
func (h *handOver) makePlan(ctx context.Context, live topology.Case) (*promote.Plan, error) {
	if state := h.watcher.State(); live.Chain.Master() == h.server && state.BrakeAt(h.clock.Now()) == journal.BrakeOn {
		return nil, refusef("%s put the global brake on (%s): \"failoverd brake watch\" ends that", state.Brake.Actor, state.Brake.Reason)
	}
	live.Stopping = h.Stops.Stopping(h.product)
	live, err := h.recordStop(ctx, h.withFreshSettings(ctx, live))
	if err != nil {
		return nil, err
	}
	plan, err := promote.ForHandOver(live, h.server, h.by.Actor)
	switch {
	case err != nil:
		return nil, err
	case plan == nil:
		return nil, fmt.Errorf("%s has no duty any more: %w", h.server, journal.ErrStale)
	case !h.checkHeir(ctx, live, plan):
		return nil, fmt.Errorf("%s: %w", h.unequal[plan.Target], journal.ErrStale)
	}
	return plan, nil
}

// probe has all watchers probe the product's servers.
func (h *handOver) probe(ctx context.Context) (*topology.Assessment, error) {
	live, err := h.watcher.Live(ctx, h.product, true)
	if err != nil {
		return nil, requests.InternalError(err)
	}
	live.Case.Stopping = h.Stops.Stopping(h.product)
	return live.Case.Assess(), nil
}

// timeoutError returns the refusal for a plan that did not end within HandOverTimeout.
func (h *handOver) timeoutError(plan promote.Plan) error {
	return refusef("plan %d (%s) did not end within %s: \"failoverd explain %s\" says what it waits for", plan.ID, requests.DescribePlan(plan),
		HandOverTimeout, h.product)
}

// isMasterOrAcker reports whether writes depend on the server: it is the master, or an acker that commits may wait for.
func isMasterOrAcker(chain topology.Chain, server string) bool {
	return chain.Master() == server || chain.InForce().Durability == topology.SemiSync && chain.IsAcker(server)
}

// isRelaxed reports whether the server may have commits that are not on disk.
func isRelaxed(chain topology.Chain, server string) bool {
	s, _ := chain.Server(server)
	return s.Relaxed != ""
}

// mayMakeMasterOrAcker reports whether the plan may make the server the master or an acker. It is true for every promotion.
func mayMakeMasterOrAcker(plan promote.Plan, server string) bool {
	return plan.Kind.Promotes() ||
		slices.ContainsFunc(plan.Steps, func(s promote.Step) bool { return s.Goal == promote.Armed && s.Server == server })
}

// refusef returns a promote.Refusal with one formatted reason.
func refusef(format string, args ...any) error {
	return promote.Refusal{Reasons: []string{fmt.Sprintf(format, args...)}}
}
