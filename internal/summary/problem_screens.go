package summary

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// Has reports whether the list has a problem of one of these kinds.
func (all Problems) Has(kinds ...ProblemKind) bool {
	return slices.ContainsFunc(all, func(p Problem) bool { return slices.Contains(kinds, p.Kind) })
}

// About returns those with this subject.
func (all Problems) About(subject string) Problems {
	return slices.DeleteFunc(slices.Clone(all), func(p Problem) bool { return p.Subject != subject })
}

// LagKinds are the kinds for which a replica's lag is shown as bad.
var LagKinds = []ProblemKind{ReaderLagging, ProblemKind(topology.RuleReplicaBehind), ProblemKind(topology.RuleReplicaBroken),
	ProblemKind(topology.RuleReplicaStopped), ProblemKind(topology.RuleAckerBehind), ProblemKind(topology.RuleFailoverSlow)}

// doctorErrors are the kinds that break a promise, and that the doctor's own look at the servers does not find. That look judges settings
// and accounts: after a repair it is right at once, while the list follows with the next probe.
var doctorErrors = []ProblemKind{NoMajority, TooFewViews, MasterLost, RepairFailing, WritesStopped, ApplicationFails, CertificateEnds,
	ProblemKind(topology.RuleReplicaBroken), ProblemKind(topology.RuleReplicaStopped), ProblemKind(topology.RuleReceiverStuck),
	ProblemKind(topology.RuleSiteFenced), ProblemKind(topology.RuleNoSiteWrites), ProblemKind(topology.RulePeerWritable),
	ProblemKind(topology.RuleFeedBroken), ProblemKind(topology.RulePeerWritten)}

// FailsDoctor reports whether "failoverd doctor" counts the problem as an error. The others are warnings.
func (p Problem) FailsDoctor() bool {
	return p.counted() == NeedsYou && slices.Contains(doctorErrors, p.Kind)
}
