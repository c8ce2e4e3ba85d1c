package summary

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// happened answers "What happened": the promotion that is under way, the first of the present problems, then the latest event and the
// latest failover.
func (e *examined) happened(problems Problems) []Happening {
	out, later := []Happening{}, []Happening{}
	open := e.openPromotion()
	if open != nil {
		out = append(out, Happening{Kind: Underway, At: e.Product.OpenedAt, Plan: open.Plan.ID, Text: describeOpenPlan(*open)})
	} else if i := slices.IndexFunc(problems, e.isNews); i >= 0 {
		out = append(out, Happening{Kind: Trouble, At: problems[i].Since, Text: problems[i].Text})
		routine := problems[i].Level == InProgress && problems[i].Kind != LongStatement && e.Verdict.Row().Severity != topology.Critical
		if routine || i > 0 && problems[0].Kind == ServerMissing { // the failover tells of that server
			out, later = later, out
		}
	}
	if master := e.Seen.Chain.Master(); open == nil && !e.blind && e.Seen.Missed(master) && !e.Verdict.Row().AboutMaster {
		// The verdict is about what has to come before a failover.
		out = slices.Insert(out, 0, Happening{Kind: Trouble, Text: fmt.Sprintf("Master %s does not answer.", master)})
	}
	if lost := problems.Of(MasterLost); len(lost) > 0 && (len(out) == 0 || out[0].Text != lost[0].Text) { // nothing hides it
		out = slices.Insert(out, 0, Happening{Kind: Trouble, At: lost[0].Since, Text: lost[0].Text})
	}
	for _, entry := range e.reportedEntries(e.past, e.recent) {
		h := happeningOf(entry)
		if before := len(e.recent.filterFailovers(true)) - 1; entry.FailedOver() && before > 0 {
			h.Text += fmt.Sprintf(" %s came shortly before it.", printable.Plural(before, "other failover"))
		}
		out = append(out, h)
	}
	return append(out, later...)
}

// isNews reports whether the problem is a fault that the events do not tell of. A choice, or a look that is awaited, is none.
func (e *examined) isNews(p Problem) bool {
	switch {
	case p.Acknowledged != nil, p.Kind.Is(noNews):
		return false
	case p.Kind == StateUnknown:
		return e.blind
	case p.Kind == Repairing:
		return needsPlan(e.Verdict) && e.Verdict.Action != topology.Publish || e.Verdict.Row().Severity == topology.Critical
	case p.Cause == HostSilent:
		return false
	case p.Kind == ServerMissing:
		return !e.failedRecently(p.Subject)
	}
	return p.Level == NeedsYou || p.Cause == "" && p.Kind != Unprotected && p.Kind != NotReady && p.Kind != BrakeHolds
}

// reportedEntries returns the history entries that Summary.Happened reports: the latest event, and the latest failover. past is the
// product's history, and recent its entries that are still reported.
func (s Situation) reportedEntries(past, recent history) (out history) {
	news := slices.DeleteFunc(slices.Clone(recent), func(e *journal.Entry) bool {
		// A failover that was not done is old news once one is due, under way or done.
		return past.failoverBefore(e) != nil || e.What == string(promote.Failover) && !e.Promoted() &&
			(s.openPromotion() != nil || s.failoverDue() || slices.ContainsFunc(past.after(e), (*journal.Entry).FailedOver))
	})
	if len(news) > 0 && !isFailover(news[0]) {
		out = append(out, news[0])
	}
	if i := slices.IndexFunc(news, isFailover); i >= 0 {
		out = append(out, news[i])
	}
	return out
}

// failedRecently reports whether the named server is the old master of a recent failover, and has not come back.
func (e *examined) failedRecently(name string) bool {
	return slices.ContainsFunc(e.recent, func(entry *journal.Entry) bool {
		return entry.FailedOver() && entry.From == name && e.past.rejoinEntry(entry) == nil
	})
}

// describeLostMaster says what has become of the master, and why no other server has taken over.
func (s Situation) describeLostMaster() string {
	master := s.Seen.Chain.Master()
	if s.Seen.MasterStopped() && s.Verdict.Rule == topology.RuleMasterDeadNoTarget {
		return fmt.Sprintf("Master %s was stopped, and no equal server can take over. It is opened again when it is back.", master)
	}
	return fmt.Sprintf("Master %s has failed, and %s.", master, s.whyNoFailover())
}

// whyNoFailover returns a phrase that explains why no other server has taken over from the lost master.
func (s Situation) whyNoFailover() string {
	const none = "no other server has taken over: "
	switch chain := s.Seen.Chain; {
	case s.Verdict.Rule == topology.RuleMasterDeadNoTarget:
		return none + "none can be promoted safely"
	case s.Verdict.Row().BlocksFailover != "":
		return none + s.Verdict.Row().BlocksFailover
	case chain.Mode != topology.Auto:
		return none + "the product is in mode " + string(chain.Mode)
	case chain.Paused(s.Seen.Now):
		return none + chain.Pause.Actor + " has paused the product"
	case s.Braked:
		return none + "the global brake holds"
	}
	return "a failover is about to begin"
}

// describeOpenPlan describes the running failover or switchover in a sentence or two.
func describeOpenPlan(open promote.Progress) string {
	plan := open.Plan
	switch {
	case open.Undoing:
		return sentence(fmt.Sprintf("The %s from %s to %s is being taken back: %s", plan.Kind, plan.From, plan.Target, open.AbortWhy))
	case plan.Kind == promote.Failover:
		return fmt.Sprintf("Master %s has failed. A failover to %s is under way.", plan.From, plan.Target)
	case plan.Purpose == promote.RecordsMove:
		return fmt.Sprintf("Somebody made %s the master by hand, in place of %s.", plan.Target, plan.From)
	}
	return fmt.Sprintf("A switchover from %s to %s is under way, for %s.", plan.From, plan.Target, plan.Actor)
}

// happeningOf describes an entry of the history.
func happeningOf(e *journal.Entry) Happening {
	h := Happening{Kind: Repair, At: e.At.Add(-time.Duration(e.Ms) * time.Millisecond), Plan: e.Plan}
	switch kind := promote.Kind(e.What); {
	case e.AboutSite():
		h.Kind, h.Text = describeSiteChange(e)
	case e.FailedOver():
		h.Kind, h.Text = Failover, fmt.Sprintf("Master %s failed, and %s took over", e.From, e.To)
		if e.Actor != "" && e.Actor != "failoverd" {
			h.Text += " on the order of " + e.Actor
		}
		h.Text += "." + describeOutage(e)
	case e.Promoted() && e.Purpose == promote.RecordsMove:
		h.Kind, h.Text = Switchover, fmt.Sprintf("Somebody made %s the master by hand, in place of %s.", e.To, e.From)
	case e.Promoted():
		h.Kind, h.Text = Switchover, fmt.Sprintf("Master %s handed over to %s in a switchover", e.From, e.To)
		if e.Actor != "" {
			h.Text += " by " + e.Actor
		}
		h.Text += "." + describeOutage(e)
	case kind.Promotes() && e.Result == journal.ResultSkipped:
		h.Kind, h.Text = NotDone, sentence(fmt.Sprintf("A %s was due and was %s", kind, e.Outcome))
	case kind.Promotes():
		h.Kind, h.Text = NotDone, sentence(fmt.Sprintf("%s stayed the master. The %s to %s was %s", e.From, kind, e.To, e.Outcome))
	case kind == promote.Reopen && e.Result == journal.ResultDone:
		h.Text = fmt.Sprintf("Master %s was read-only, as after a restart, and failoverd opened it again. Writes had stopped until then.",
			e.To)
	case e.Saved() != nil:
		h.Text = fmt.Sprintf("%s had %s that the master lacks.", e.Saved().Server, printable.Plural(e.Saved().Count, "transaction"))
	default:
		h.Text = sentence(fmt.Sprintf("%s by %s: %s", e.Title(), e.Actor, e.Why))
	}
	return h
}

// maxTimeBetweenSteps is how much of a plan's duration its steps may leave unexplained. Beyond that the plan has waited, and the outage
// cannot be computed from its steps.
const maxTimeBetweenSteps = 2 * time.Second

// describeOutage returns a sentence, with a leading space, about how long writes stopped during the entry's promotion. That is a
// lower bound: the watchers notice a fault after the clients, and the clients need time to move.
func describeOutage(e *journal.Entry) string {
	if e.Result == journal.ResultSuperseded {
		return fmt.Sprintf(" Then %s failed too.", e.To)
	}
	if e.AtStandby { // the writes go to the peer
		return ""
	}
	steps, unexplained := e.Timeline(), e.Ms
	for _, note := range steps {
		unexplained -= note.Ms
	}
	switch before, outage := promote.StoppedBefore(e.Seen), promote.Outage(promote.Kind(e.What), steps, e.Seen); {
	case unexplained > maxTimeBetweenSteps.Milliseconds() && before >= time.Second:
		return fmt.Sprintf(" That took %s, and writes had stopped %s before it began.", console.Took(e.Ms), console.Took(before.Milliseconds()))
	case unexplained > maxTimeBetweenSteps.Milliseconds():
		return fmt.Sprintf(" That took %s.", console.Took(e.Ms))
	case outage > 0:
		return fmt.Sprintf(" Writes stopped for at least %s.", console.Took(outage.Milliseconds()))
	}
	return ""
}
