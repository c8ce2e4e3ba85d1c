package control

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Failover starts a manual failover, which an operator has requested, and returns its plan.
func (s *Service) Failover(ctx context.Context, by requests.Caller, product string, ask api.FailoverRequest) (api.PlanReply, error) {
	if !ask.DryRun && strings.TrimSpace(ask.Reason) == "" {
		return api.PlanReply{}, api.BadRequestf("reason is missing: the history must say why a server was promoted by hand")
	}
	return s.runner.Run(ctx, by, product, requests.Plan{Epoch: ask.Epoch, DryRun: ask.DryRun, Notes: failoverNotes,
		Request:     promote.Request{Verb: promote.VerbFailover, Server: ask.To},
		MayOverride: func(open promote.Progress) error { return checkOverride(open, ask.Overrides, ask.DryRun) },
		AbortReason: fmt.Sprintf("overridden by %s: %s", by.Actor, ask.Reason),
		Make: func(live topology.Case) (*promote.Plan, error) {
			plan, err := promote.ForFailover(live, ask.To, by.Actor, ask.Reason, ask.AcceptDataLoss)
			if err == nil && plan.Loss != nil {
				s.nameRows(ctx, live.Chain, plan.Loss.Stakes)
			}
			return plan, err
		}})
}

// nameRowsTimeout limits how long a forced failover reads binary logs to name the rows at stake. Writes wait meanwhile.
const nameRowsTimeout = 5 * time.Second

// nameRows fills in the rows of each stake. A log that cannot be read stops no failover.
func (s *Service) nameRows(ctx context.Context, chain topology.Chain, stakes []topology.Stake) {
	ctx, cancel := context.WithTimeout(ctx, nameRowsTimeout)
	defer cancel()
	for i, stake := range stakes {
		if stake.Errant.Empty() {
			continue
		}
		server, _ := chain.Server(stake.Server)
		rows, err := s.doctor.ChangedRows(ctx, server, stake.Errant)
		if err != nil {
			rows = []string{"what they changed could not be read: " + err.Error()}
		}
		stakes[i].Rows = rows
	}
}

// checkOverride returns an error if a request may not abort the plan in progress. No plan may be aborted once its new master may be
// writable. An operator's plan may be aborted only if the caller passes that plan's ID as seen, except in a dry run.
func checkOverride(open promote.Progress, seen uint64, dryRun bool) error {
	plan := open.Plan
	switch {
	case !promote.Request{Verb: promote.VerbFailover}.Replaces(open):
		return &api.Error{Code: api.Refused,
			Message: fmt.Sprintf("plan %d (%s) is past its point of no return, %s may be writable: nothing was changed",
				plan.ID, requests.DescribePlan(plan), plan.Target),
			Plan: plan.ID, Help: fmt.Sprintf("\"failoverd wait %d\" follows it to its end, then see \"failoverd status %s\"",
				plan.ID, plan.Product)}
	case plan.Rule == topology.RuleOperator && plan.ID != seen && !dryRun:
		return &api.Error{Code: api.Stale, Message: fmt.Sprintf("plan %d (%s) of %s is open", plan.ID, requests.DescribePlan(plan), plan.Actor),
			Plan: plan.ID,
			Help: fmt.Sprintf("another request was accepted first: \"failoverd wait %d\" follows it; ask again to override it", plan.ID)}
	}
	return nil
}

// manualFailover returns the CLI command for a manual failover, and what that failover may lose, or nil. command is "" if the failover
// would be refused even with --accept-data-loss. open is the plan in progress, or nil.
func manualFailover(live topology.Case, open *promote.Progress) (command string, loss *promote.Loss) {
	r := promote.FirstAccepted(live, open, promote.Request{Verb: promote.VerbFailover, AcceptLoss: true})
	if r == nil {
		return "", nil
	}
	plan, _ := r.Plan(live, "", "")
	r.AcceptLoss = plan.Loss != nil
	return r.Line(), plan.Loss
}

// failoverNotes returns warnings for the person who confirms a manual failover.
func failoverNotes(live topology.Case, plan promote.Plan) []string {
	notes := []string{fmt.Sprintf("a session that blocks the applier of %s, or of a server that it needs writes from, is ended: "+
		"a long query, or a backup with its lock", plan.Target)}
	if may, why := live.Chain.MayAct(live.Now, topology.Reform); !may {
		notes = append(notes, "only this is done: no repair after it, so its commits wait if no server acknowledges them: "+why)
	}
	if p := live.Assess(); p.Up(plan.From) {
		notes = append(notes, fmt.Sprintf("%s answers (%s): its clients are cut off", plan.From, p.Contacts(plan.From)))
	}
	return notes
}

// Dead handles an operator's declaration that a replica is down: it starts a plan that stops waiting for that replica. It may abort a plan
// in progress; see checkOverride.
func (s *Service) Dead(ctx context.Context, by requests.Caller, product string, ask api.DeadRequest) (api.PlanReply, error) {
	switch {
	case ask.Server == "":
		return api.PlanReply{}, api.BadRequestf("server is missing: the one that does not run any more")
	case !ask.DryRun && strings.TrimSpace(ask.Reason) == "":
		return api.PlanReply{}, api.BadRequestf("reason is missing: the history must say why %s was declared dead", ask.Server)
	}
	return s.runner.Run(ctx, by, product, requests.Plan{Epoch: ask.Epoch, DryRun: ask.DryRun, Notes: deadNotes,
		Request:     promote.Request{Verb: promote.VerbMarkDead, Server: ask.Server},
		MayOverride: func(open promote.Progress) error { return checkOverride(open, 0, ask.DryRun) },
		AbortReason: fmt.Sprintf("%s declared %s dead: %s", by.Actor, ask.Server, ask.Reason),
		Make: func(live topology.Case) (*promote.Plan, error) {
			return promote.ForMarkDead(live, ask.Server, by.Actor, ask.Reason)
		}})
}

// deadNotes returns warnings for the person who declares a server dead.
func deadNotes(live topology.Case, plan promote.Plan) []string {
	return []string{
		fmt.Sprintf("you say that mysqld on %s does not run, and will not go on where it was: "+
			"a server that is only cut off would go on acknowledging, and writes could be lost", plan.Target),
		fmt.Sprintf("%s is %s", plan.Target, live.Assess().Contacts(plan.Target)),
	}
}
