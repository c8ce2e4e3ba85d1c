package incident

import (
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// probeWaitTimeout is how long a notification waits for a status that is newer than its event. It then reports the state as unknown.
	probeWaitTimeout = 3 * time.Second
	// maxSummaryAge is the maximum age of a product's summary that is included in a message.
	maxSummaryAge = 10 * time.Second
)

// AwaitsProbe reports whether the tracker's latest pass (Next) held a notification back to wait for a newer status of the servers.
func (f *Tracker) AwaitsProbe() bool { return f.awaitsProbe }

// summarySince returns the product's summary if it is recent and was not made before since, and nil otherwise.
func (seen Observation) summarySince(product string, since, now time.Time) *summary.Summary {
	if seen.At.Before(since) || now.Sub(seen.At) > maxSummaryAge {
		return nil
	}
	return seen.Chains[product].Summary
}

// shouldAwaitProbe reports whether a notification about an event at since must wait for a newer status of the product. With settled it also
// waits until the chain has stopped changing.
func (f *Tracker) shouldAwaitProbe(seen Observation, product string, since, now time.Time, settled bool) bool {
	chain := seen.Chains[product]
	if chain.Summary == nil && !seen.At.IsZero() || now.Sub(since).Abs() >= probeWaitTimeout {
		return false
	}
	present := seen.summarySince(product, since, now)
	wait := present == nil ||
		settled && (present.Writes.Answer != topology.Yes || chain.Verdict.Action != topology.None && chain.Verdict.Action != topology.Alert)
	f.awaitsProbe = f.awaitsProbe || wait
	return wait
}

// withSummary returns m with the time at in its text, and with whether writes work and whether any were lost. Both answers come from
// present, the product's current summary, and are unknown if present is nil. The summary's advice is used if m has none, or withTask is
// true.
func withSummary(m journal.Message, at time.Time, present *summary.Summary, withTask bool) journal.Message {
	m.Happened = summary.Happening{At: at, Text: m.Happened}.Dated(time.Time{})
	unknown := topology.Claimf(topology.Unknown, "The servers were not examined just now.")
	m.Writes, m.Lost = &unknown, &unknown
	if present != nil {
		m.Writes, m.Lost = &present.Writes, &present.Lost
		if m.Do == "" || withTask {
			m.Do = present.Do.Text
		}
	}
	return m
}

// withPlanSummary adds the summary of the finished failover or switchover e to a message: events, writes, loss and advice. present is the
// product's current summary, or nil.
func withPlanSummary(m journal.Message, s *journal.State, e journal.Entry, present *summary.Summary) journal.Message {
	past, own := s.HistoryByProduct()[e.Product], &e
	for _, other := range past {
		if other.ID == e.ID && other.Plan == e.Plan {
			own = other
		}
	}
	if own == &e { // its product was removed and added again
		past = []*journal.Entry{own}
	}
	answers := summary.OfPlan(own, past, present)
	m.Happened = asSentence(answers.HappenedText(time.Time{}) + " " + m.Happened)
	m.Writes, m.Lost, m.Do = &answers.Writes, &answers.Lost, answers.Do.Text
	return m
}

// withOpenPlanSummary adds the state of writes, the loss and the advice to a message about a running failover or switchover.
func withOpenPlanSummary(m journal.Message, p *journal.Product) journal.Message {
	plan := p.Open.Plan
	m.Happened = summary.Happening{At: p.OpenedAt, Plan: plan.ID, Text: m.Happened}.Dated(time.Time{})
	writes := topology.Claimf(topology.No, "Writes wait until %s is the master.", plan.Target)
	if plan.Kind == promote.Switchover || p.Open.Opened() {
		writes = topology.Claimf(topology.Unknown, "They pause while the master changes.")
	}
	if p.Chain.Standby() {
		writes = topology.Claimf(topology.Unknown, "They go to %s, and do not depend on this master.", p.Chain.Site.Peer)
	}
	m.Writes, m.Lost = &writes, new(summary.LossOfOpenPlan(plan))
	m.Do = "Follow it with `failoverd status " + plan.Product + "`. If no second message comes within a minute: `failoverd explain " +
		plan.Product + "`."
	return m
}
