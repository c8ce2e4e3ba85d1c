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

// Explain probes a product's servers, and returns the failover rules' verdict, the reasons for it and the plan that would run.
func (s *Service) Explain(ctx context.Context, by requests.Caller, name string) (api.Explanation, error) {
	p, err := s.Product(name)
	if err != nil {
		return api.Explanation{}, err
	}
	live, err := s.watcher.Live(ctx, name, true)
	if err != nil {
		return api.Explanation{}, requests.InternalError(err)
	}
	e := api.Explanation{Product: name, Verdict: topology.Judge(live.Case), Waiting: live.Waiting, Underway: live.Underway,
		Fits: topology.Explain(live.Case), Views: live.Case.Views, Open: p.Open,
		Ackers: live.Case.Chain.Ackers, Acks: live.Case.Chain.AcksAtMaster()}
	e.MayAct, e.Why = live.Case.Chain.MayAct(live.Case.Now, e.Verdict.Action)
	e.Plan = promote.For(live.Case, e.Verdict)
	if e.MayAct && e.Plan != nil && p.Open == nil {
		if err := s.watcher.State().CheckBrake(*e.Plan, s.clock.Now()); err != nil {
			e.MayAct, e.Why = false, err.Error()
		}
	}
	e.Stake = dataAtRisk(live.Case)
	if s.cluster.IsLeader() {
		e.Restore = s.DumpServices.RestoreStatus(live, s.clock.Now())
	} else {
		e.MayAct, e.Why = false, "no watcher is known to lead, so no failover is possible"
	}
	if needsManualFailover(e) {
		e.Override, e.Loss = manualFailover(live.Case, p.Open)
	}
	assessment := live.Case.Assess()
	e.Fitness, e.Verdict = fitnessOf(assessment), assessment.Headline(e.Verdict, e.Waiting)
	status := s.statusFromProbes(by, live, assessment, p.Open)
	e.Summary, e.Level, e.Readiness, e.NoFailover = status.Summary, status.Level(), status.Readiness, status.NoFailover
	if e.Views == nil {
		e.Views = []topology.View{}
	}
	if e.Ackers == nil {
		e.Ackers = []string{}
	}
	return e, nil
}

// statusFromProbes builds a product's status from its probe results (live), their evaluation and the plan in progress (open, or nil).
func (s *Service) statusFromProbes(by requests.Caller, live requests.Live, assessment *topology.Assessment,
	open *promote.Progress) api.Product {
	state, now := s.watcher.State(), s.clock.Now()
	return s.examineProduct(s.newSummarizer(state, s.installationStatus(by, state, now), now), live, assessment, open, now)
}

// needsManualFailover reports whether the master is lost and the failover is blocked, not allowed or waiting for a server.
func needsManualFailover(e api.Explanation) bool {
	return e.Verdict.Row().BlocksFailover != "" || e.Verdict.Action == topology.Failover && (!e.MayAct || e.Waiting != "")
}

// fitnessOf summarizes a chain for Explain: whether acknowledged writes are on two servers, warnings, and each server's unmet requirements.
func fitnessOf(a *topology.Assessment) api.Fitness {
	f := api.Fitness{Unmet: map[string][]topology.Unmet{}, Warnings: a.Warnings()}
	if !a.Chain.Standby() {
		f.Protected, f.ProtectedWhy = a.Protection()
	}
	for _, s := range a.Chain.Servers {
		if unmet := a.Unmet(s.Name); len(unmet) > 0 {
			f.Unmet[s.Name] = unmet
		}
	}
	return f
}

// dataAtRisk returns a warning for each replica whose data a rebuild could destroy, such as one with errant transactions.
func dataAtRisk(c topology.Case) []string {
	p := c.Assess()
	var out []string
	for _, s := range c.Chain.Servers {
		facts, _ := p.Facts(s.Name)
		if s.Seat == topology.Master || isExcluded(p, s.Name) {
			continue
		}
		var has []string
		if s.Standing == topology.Quarantined {
			has = append(has, "is quarantined ("+s.Why+")")
		} else if errant := p.Errant(s.Name); !errant.Empty() {
			has = append(has, fmt.Sprintf("holds %d transactions that master %s does not: %s", errant.Count(), c.Chain.Master(), errant))
		}
		fate := rebuildPolicyText(c.Chain)
		if facts != nil && len(facts.Channels) > 0 {
			has = append(has, "replicates from other sources too (channel "+strings.Join(facts.Channels, ", ")+")")
			if c.Chain.Policy.Rebuild != topology.RebuildNever {
				fate = "Its data is replaced only when a person asks for that"
			}
		}
		if facts != nil && len(facts.ForeignTables) > 0 && len(has) > 0 {
			has = append(has, "has tables that CLONE leaves empty ("+strings.Join(facts.ForeignTables, ", ")+")")
		}
		if len(has) > 0 {
			out = append(out, fmt.Sprintf("%s %s. %s", s.Name, strings.Join(has, "; it "), fate))
		}
	}
	return out
}

// rebuildPolicyText returns a sentence that says when the rebuild policy replaces the server's data.
func rebuildPolicyText(chain topology.Chain) string {
	switch chain.Policy.Rebuild {
	case topology.RebuildAsk:
		return "Its data is replaced when somebody asks for its rebuild (rebuild: ask)"
	case topology.RebuildNever:
		return "Its data is not replaced (rebuild: never)"
	}
	return "Its data is replaced by a clone of another server once it is out of rotation and what only it holds is saved (rebuild: auto). " +
		"To keep it as it is, set rebuild: ask, or leave the server out of the inventory"
}
