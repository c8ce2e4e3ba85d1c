package control

import (
	"context"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Maintenance takes a server out of service for maintenance. If ask.End is set, it lets the server return instead.
func (s *Service) Maintenance(ctx context.Context, by requests.Caller, product string, ask api.MaintenanceRequest) (api.PlanReply, error) {
	until, err := s.endTime(ask.For)
	switch {
	case err != nil:
		return api.PlanReply{}, err
	case ask.Server == "":
		return api.PlanReply{}, api.BadRequestf("server is missing: the one that is to leave rotation, or to come back")
	case ask.End && ask.For != "":
		return api.PlanReply{}, api.BadRequestf("for is for the beginning of maintenance, not for its end")
	case ask.End:
		reason := by.Reason(ask.Reason)
		return s.runner.Run(ctx, by, product, requests.Plan{Epoch: ask.Epoch, DryRun: ask.DryRun, Notes: maintenanceEndNotes,
			Make: func(live topology.Case) (*promote.Plan, error) {
				return promote.ForEndMaintenance(live, ask.Server, by.Actor, reason)
			}})
	case !ask.DryRun && strings.TrimSpace(ask.Reason) == "":
		return api.PlanReply{}, api.BadRequestf("reason is missing: others must see why %s is out of rotation", ask.Server)
	}
	reply, err := s.runner.Run(ctx, by, product, requests.Plan{Epoch: ask.Epoch, DryRun: ask.DryRun, Notes: maintenanceNotes,
		Request: promote.Request{Verb: promote.VerbMaintenance, Server: ask.Server}, KeepsLonger: !ask.Shorten,
		Make: func(live topology.Case) (*promote.Plan, error) {
			return promote.ForMaintenance(live, ask.Server, by.Actor, ask.Reason, until)
		}})
	return reply, explainShortening(err, "server maintenance "+product+" "+ask.Server, ask.For)
}

// maintenanceNotes returns warnings for the person who starts a maintenance.
func maintenanceNotes(live topology.Case, plan promote.Plan) []string {
	p := live.Assess()
	var notes []string
	if live.Chain.IsAcker(plan.Target) && live.Chain.InForce().Durability == topology.SemiSync {
		change, _ := p.DropAcker(plan.Target)
		switch {
		case len(change.Grow) > 0:
			notes = append(notes, fmt.Sprintf("%s acknowledges for %s: %s takes over first",
				plan.Target, live.Chain.Master(), strings.Join(change.Grow, ", ")))
		case len(change.Drop) == 0:
			notes = append(notes, fmt.Sprintf("%s does not answer and may be acknowledging: it stays in the acker set", plan.Target))
		}
	}
	if s, _ := live.Chain.Server(plan.Target); s.Seat == topology.Candidate {
		notes = append(notes, fmt.Sprintf("%s is the candidate: a slave takes its seat where there is one, "+
			"else no server can be promoted meanwhile", plan.Target))
	}
	for _, step := range plan.Steps {
		if step.Goal == promote.Standing && step.Until.IsZero() {
			notes = append(notes, fmt.Sprintf("it lasts until \"failoverd server maintenance %s %s --end\": give --for where you can",
				plan.Product, plan.Target))
		}
	}
	return notes
}

// maintenanceEndNotes tells the person who ends a maintenance when the server will be back in service.
func maintenanceEndNotes(live topology.Case, plan promote.Plan) []string {
	p := live.Assess()
	switch may, why := live.Chain.MayAct(live.Now, topology.Rejoin); {
	case !p.Up(plan.Target):
		return []string{fmt.Sprintf("%s does not answer (%s): it comes back by itself once it does", plan.Target, p.Contacts(plan.Target))}
	case !may:
		return []string{fmt.Sprintf("%s is not let in by itself: %s", plan.Target, why)}
	}
	return []string{plan.Target + " comes back once it is confirmed to have no errant transactions; else it is quarantined"}
}
