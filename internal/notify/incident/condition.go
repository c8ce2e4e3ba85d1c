package incident

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// condition is a state, such as a quarantined server, that keeps an incident open for as long as it holds.
type condition struct {
	about   string // the key that identifies the incident
	kind    Kind
	product string
	epoch   uint64 // the product's promotion counter, for a failover or switchover
	// minor is true if writes are not affected. The incident's severity is then warning, whatever its kind.
	minor bool
	// covered is true if another condition reports the same fault. This condition then opens no incident, but keeps an existing one open.
	covered bool
	// ownTask is true if the message keeps its own advice, instead of the advice in the product's summary.
	ownTask bool
	// lasts is how long the condition must hold before it opens an incident, so that a brief fault pages nobody.
	lasts   time.Duration
	message journal.Message
}

const (
	// attentionDelay is how long a chain must need an operator before a notification is sent.
	attentionDelay = time.Minute
	// lateBackupDelay is how long backups must be late before a notification is sent, because a report may be missing briefly.
	lateBackupDelay = 2 * time.Minute
	// watcherMissingAfter is the silence after which a watcher is missing.
	watcherMissingAfter = 30 * time.Second
)

// currentConditions returns all conditions that hold now, from the journal and the leader's status.
func currentConditions(s *journal.State, seen Observation) []condition {
	var out []condition
	for _, name := range s.Names() {
		p := s.Products[name]
		if open := p.Open; open != nil && open.Plan.Kind.Promotes() {
			kind := Kind(open.Plan.Kind)
			out = append(out, condition{about: promotionKey(name, kind, open.Plan.Epoch), kind: kind, product: name, epoch: open.Plan.Epoch,
				message: withOpenPlanSummary(planStartMessage(open.Plan), p)})
		}
		for _, server := range p.Chain.Servers {
			about := func(kind Kind) string { return fmt.Sprintf("%s/%s/%s", name, kind, server.Name) }
			switch server.Standing {
			case topology.Quarantined:
				out = append(out, condition{about: about(Quarantine), kind: Quarantine, product: name, message: quarantineMessage(p.Chain, server)})
			case topology.Maintenance:
				out = append(out, condition{about: about(Maintenance), kind: Maintenance, product: name, message: maintenanceMessage(name, server)})
			}
		}
		if chain, known := seen.Chains[name]; known {
			out = append(out, chainConditions(*p, chain)...)
		}
	}
	if blind := unjudgedProducts(seen); len(blind) > 0 { // one cause, and one message
		out = append(out, condition{about: "watchers/" + string(topology.RuleTooFewViews), kind: Attention, lasts: attentionDelay,
			message: tooFewViewsMessage(blind)})
	}
	for _, id := range slices.Sorted(maps.Keys(seen.Silent)) {
		if silent := seen.Silent[id]; silent >= watcherMissingAfter {
			out = append(out, condition{about: "watchers/" + id, kind: Watcher, lasts: attentionDelay,
				message: missingWatcherMessage(seen.Leader, id)})
		}
	}
	out = append(out, openTaskConditions(s, seen, out)...)
	for _, d := range seen.LowDisks { // after the tasks: it may last for days, and tells of none
		out = append(out, condition{about: cmp.Or(d.Product, "watchers") + "/disk/" + d.Name, kind: Attention, product: d.Product, minor: true,
			ownTask: true, lasts: attentionDelay, message: journal.Message{Happened: asSentence(d.Text), Do: "Free some space there.",
				Subject: fmt.Sprintf("%s: %s is low on disk space", cmp.Or(d.Product, "watchers"), d.Name)}})
	}
	return out
}

// unjudgedProducts returns the products whose health is unknown, because too few watchers can probe them.
func unjudgedProducts(seen Observation) []string {
	var out []string
	for name, chain := range seen.Chains {
		if chain.Verdict.Rule == topology.RuleTooFewViews {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// promotionKey returns the key that identifies the incident of one failover or switchover.
func promotionKey(product string, kind Kind, epoch uint64) string {
	return fmt.Sprintf("%s/%s/%d", product, kind, epoch)
}

// chainConditions returns the conditions of one product that come from the leader's status: alerts, a stuck plan and late backups.
func chainConditions(p journal.Product, seen Chain) []condition {
	var out []condition
	name := p.Chain.Product
	add := func(kind Kind, about string, lasts time.Duration, m journal.Message) {
		out = append(out, condition{about: fmt.Sprintf("%s/%s/%s", name, kind, about), kind: kind, product: name, lasts: lasts, message: m})
	}
	told := map[string]bool{}
	for _, v := range append([]topology.Verdict{seen.Verdict}, seen.Also...) {
		about := string(v.Rule)
		if v.Server != "" {
			about += "/" + v.Server
		}
		if needsOwnIncident(p.Chain, v) && !told[about] {
			told[about] = true
			add(Attention, about, pageDelay(v), attentionMessage(name, seen.Level, v))
			out[len(out)-1].minor = v.Row().Severity == topology.Minor
		}
	}
	if p.Open != nil && seen.Waiting != "" {
		add(Attention, fmt.Sprintf("plan/%d", p.Open.Plan.ID), attentionDelay, stuckPlanMessage(p.Open.Plan, seen.Waiting))
	}
	if seen.Dump != nil {
		for _, late := range backupProblems(name, *seen.Dump) {
			add(Copies, late.about, lateBackupDelay, late.message)
		}
	}
	return out
}

// needsOwnIncident reports whether the health verdict v opens a general "needs an operator" incident. It is false for faults that are
// reported otherwise: a due or blocked failover, a quarantined server that is not rebuilt automatically, and too few watchers that can
// probe.
func needsOwnIncident(chain topology.Chain, v topology.Verdict) bool {
	switch {
	case isFailoverDue(v) || v.Rule == topology.RuleTooFewViews || v.Rule == topology.RuleServerQuarantined &&
		chain.Policy.Rebuild != topology.RebuildAuto:
		return false
	case v.Action == topology.Wait:
		return v.Row().Do != ""
	}
	return v.Action == topology.Alert
}

// pageDelay returns how long a verdict must last before it is notified. Stalled writes have lasted long enough already.
func pageDelay(v topology.Verdict) time.Duration {
	if v.Rule == topology.RuleWritesStalled {
		return 0
	}
	return attentionDelay
}

// isFailoverDue reports whether the verdict says that the master is dead, and a failover is due or blocked.
func isFailoverDue(v topology.Verdict) bool {
	return v.Action == topology.Failover || v.Row().BlocksFailover != ""
}

// isConclusive reports whether the verdict establishes the master's state, rather than waiting for more probes.
func isConclusive(v topology.Verdict) bool {
	return v.Row().Name != "" && (v.Action != topology.Wait || isFailoverDue(v))
}
