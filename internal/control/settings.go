package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/control/settings"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// PollOptions answers the long poll by which a guard tells of its host's option files.
func (s *Service) PollOptions(ctx context.Context, by requests.Caller, poll api.OptionsPoll) (api.OptionsQuestion, error) {
	p, server, err := s.callingServer(by, poll.UUID)
	if err != nil {
		return api.OptionsQuestion{}, err
	}
	if p == nil {
		return api.OptionsQuestion{}, api.Errorf(api.Refused, "no product has a server with the UUID %q", poll.UUID)
	}
	return s.Settings.Poll(ctx, p.Chain.Product, server, poll)
}

// checkSettings gives the settings of an inventory's chains their variables' names, and has the servers check those that change.
func (s *Service) checkSettings(ctx context.Context, state *journal.State, wanted []topology.Chain) (notes []string, err error) {
	for i, chain := range wanted {
		wanted[i].Settings = settings.Named(chain.Settings)
		change := journal.SetSettings{Product: chain.Product, Set: maps.Clone(wanted[i].Settings)}
		p, known := state.Products[chain.Product]
		if known {
			maps.DeleteFunc(change.Set, func(name, value string) bool { was, had := p.Chain.Settings[name]; return had && was == value })
		}
		if len(change.Set) == 0 {
			continue
		}
		if reasons := s.Settings.Refusals(change.Set); len(reasons) > 0 {
			return nil, requests.RefusedError(reasons)
		}
		if !known {
			continue
		}
		plan, restarts, err := s.Settings.Plan(ctx, change)
		if err != nil {
			return nil, err
		}
		if plan.Rolling != nil {
			return nil, settings.RefusedWhileRolling(chain.Product)
		}
		notes = append(notes, plan.Notes...)
		if len(restarts) > 0 {
			notes = append(notes, fmt.Sprintf("some settings need a restart: run \"failoverd rolling-restart %s\" afterwards", chain.Product))
		}
	}
	return notes, nil
}

// endTrial cancels the rolling restart in which a server has not started with new settings. The server may be back already.
func (s *Service) endTrial(ctx context.Context, p *journal.Product, server string, report api.RestartReport) error {
	r := p.Rolling
	if !r.Unfinished() || !slices.ContainsFunc(r.Servers, func(one promote.Restart) bool { return one.Order == report.Last }) {
		return nil
	}
	next := *r
	next.State, next.Problem = promote.RollingCancelled, server+" "+printable.Reason(report.Failed)
	withdrawn := s.Settings.Withdraw(ctx, p.Chain, server)
	return errors.Join(withdrawn, s.runner.Commit(ctx, requests.Caller{Actor: "failoverd"},
		journal.Command{Roll: &journal.SetRollingRestart{Product: p.Chain.Product, Next: next}}))
}
