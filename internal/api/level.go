package api

import (
	"cmp"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// Level returns the level of the product's worst problem.
func (p Product) Level() summary.Level { return p.Problems().Level() }

// Problems returns the present problems of the product and of the installation. A watcher of an earlier release sends no list. Its verdict
// is then the one problem, with the level that its release gave it.
func (p Product) Problems() summary.Problems {
	if p.Summary != nil && p.Summary.Problems != nil {
		return p.Summary.Problems
	}
	answers := p.SummaryOrFallback()
	level := p.earlierLevel(answers)
	if level == summary.Healthy {
		return nil
	}
	one := summary.Problem{Kind: summary.StateUnknown, Level: level, Remedy: answers.Do,
		Text: "The watcher is of an earlier release, and lists no problems."}
	if p.Verdict.Action != topology.None && p.Verdict.Why != "" {
		one.Kind, one.Subject, one.Text = summary.ProblemKind(p.Verdict.Rule), p.Verdict.Server, p.Verdict.Why
	}
	return summary.Problems{one}
}

// earlierLevel returns the level of a product whose watcher lists no problems.
func (p Product) earlierLevel(answers Summary) summary.Level {
	ready, v := p.FailoverReadiness().Worst(), p.Verdict
	switch {
	case !p.hasVerdict():
		return summary.Unknown
	case answers.Do.Needed && !answers.Do.Chosen:
		return summary.NeedsYou
	case p.Open != nil, v.Action != topology.None && v.Action != topology.Alert && v.Rule != topology.RuleProtectionUnproved:
		return summary.InProgress
	case v.Action != topology.None, answers.Writes.Answer == topology.No, ready.Answer == topology.No,
		!p.Protected && p.Policy.Durability == topology.SemiSync:
		return summary.AtRisk
	case answers.Writes.Answer != topology.Yes, ready.Answer != topology.Yes:
		return summary.Unknown
	}
	return summary.Healthy
}

// hasVerdict reports whether a leader has diagnosed the product. The verdict may name a rule that only a later release knows.
func (p Product) hasVerdict() bool {
	return p.Verdict.Row().Name != "" || p.Verdict.Action != topology.None && p.Verdict.Action != ""
}

// SummaryOrFallback returns p.Summary. If an older watcher sent none, it derives the write state and the task from the other fields.
func (p Product) SummaryOrFallback() Summary {
	if p.Summary != nil {
		return *p.Summary
	}
	out := Summary{Writes: p.inferWritesWork(), Lost: topology.Claimf(topology.Unknown, "The watcher is of an earlier release.")}
	if p.Verdict.Action == topology.Alert || p.Verdict.Row().BlocksFailover != "" || p.Would != "" || p.Waiting != "" && !p.Underway ||
		p.WritesStalled {
		out.Do = summary.Task{Needed: true, Command: "failoverd explain " + p.Name}
		out.Do.Text = cmp.Or(p.Verdict.Advice(p.Name), `"`+out.Do.Command+`" has the details.`)
	}
	return out
}

// inferWritesWork infers from the master's state whether writes work, for an older watcher that sends no Summary.
func (p Product) inferWritesWork() topology.Claim {
	i := slices.IndexFunc(p.Servers, func(s Server) bool { return s.Seat == topology.Master })
	if i < 0 {
		return topology.Claimf(topology.No, "The product has no master.")
	}
	switch master := p.Servers[i]; {
	case !master.Up:
		return topology.Claimf(topology.No, "Master %s is %s.", master.Name, master.Contacts)
	case master.Facts != nil && master.Facts.ReadOnly:
		return topology.Claimf(topology.No, "Master %s is read-only.", master.Name)
	case p.WritesStalled, p.Verdict.Rule == topology.RuleCommitsStalled, p.Verdict.Rule == topology.RuleCommitsHanging:
		return topology.Claimf(topology.No, "Commits do not finish at %s.", master.Name)
	case master.Facts == nil, p.Verdict.Row().Severity == topology.Critical:
		return topology.Claimf(topology.Unknown, "Master %s answers, but nothing shows that it commits.", master.Name)
	default:
		return topology.Claimf(topology.Yes, "%s is the master.", master.Name)
	}
}

// FailoverReadiness returns whether writes would recover after the loss of a host (p.Readiness). An older watcher sends no Readiness and
// checks only the servers, so the answer is then no or unknown.
func (p Product) FailoverReadiness() promote.Readiness {
	return readinessOrFallback(p.Readiness, p.NoFailover)
}

// FailoverReadiness returns whether writes would recover after the loss of a host. For an older watcher the answer is no or unknown.
func (e Explanation) FailoverReadiness() promote.Readiness {
	return readinessOrFallback(e.Readiness, e.NoFailover)
}

// readinessOrFallback returns sent. If an older watcher sent no readiness, it derives one from noFailover, the reason against a failover.
func readinessOrFallback(sent promote.Readiness, noFailover string) promote.Readiness {
	switch {
	case len(sent) > 0:
		return sent
	case noFailover != "":
		return promote.Readiness{{Answer: topology.No, Obstacle: promote.ObstacleServers, Why: noFailover}}
	}
	return promote.Readiness{{Answer: topology.Unknown, Why: "the watcher is of an earlier release"}}
}
