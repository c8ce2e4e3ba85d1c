package metrics

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

var metricProblem = gauge("problem", "1 for each present problem. Those of the installation have no product.",
	"product", "kind", "subject", "level", "state")

// collectProblems sets one sample for each problem. A watcher that does not lead knows only of its own majority and certificates.
func collectProblems(set sampleFunc, status api.Status) {
	done := map[[5]string]bool{} // a repeated sample fails the whole scrape
	add := func(product string, p summary.Problem) {
		labels := [5]string{product, string(p.Kind), strings.ToValidUTF8(p.Subject, "?"), string(p.Level), problemState(p)}
		if !done[labels] && (status.Leads || p.Kind == summary.NoMajority || p.Kind == summary.CertificateEnds) {
			done[labels] = true
			set(metricProblem, 1, labels[:]...)
		}
	}
	for _, p := range status.Problems {
		add("", p)
	}
	for _, product := range status.Products {
		for _, p := range product.Problems() {
			if !p.Shared {
				add(product.Name, p)
			}
		}
	}
}

// coverNothing are causes that the alert rules of earlier releases do not know, or that alert only as a warning. If they covered their
// effects, no alert would wake anybody.
var coverNothing = []summary.ProblemKind{summary.DiskFull, summary.LockWaits, summary.LongStatement, summary.CommitsSlow,
	summary.ConnectionBlocked, summary.ApplicationFails, summary.HostSilent, summary.ProblemKind(topology.RuleCommitsThrottled),
	summary.ProblemKind(topology.RuleReplicaBroken), summary.ProblemKind(topology.RuleReplicaStopped)}

// problemState returns "open" for a problem that pages, and otherwise why it does not.
func problemState(p summary.Problem) string {
	if slices.Contains(coverNothing, p.Cause) {
		p.Cause = ""
	}
	switch {
	case p.Pages():
		return "open"
	case p.Acknowledged != nil:
		return "acknowledged"
	case p.Level == summary.InProgress:
		return "handled"
	}
	return "covered"
}
