package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// planStartMessage returns the notification that the failover or switchover in plan has begun, with its reason.
func planStartMessage(plan promote.Plan) journal.Message {
	m := promotionStartMessage(Kind(plan.Kind), plan.Product, plan.From, plan.Target)
	if m.Happened = asSentence(fmt.Sprintf("Master %s has failed: %s", plan.From, plan.Why)); plan.Kind == promote.Switchover {
		m.Happened = asSentence(fmt.Sprintf("%s asked for it: %s", plan.Actor, plan.Why))
	}
	return m
}

// lateStartMessage returns the start message for a promotion that has already ended. The plan's summary says what happened.
func lateStartMessage(e journal.Entry) journal.Message {
	if e.Result == journal.ResultSkipped {
		return journal.Message{Subject: fmt.Sprintf("%s: a scheduled switchover from %s to %s is due", e.Product, e.From, e.To)}
	}
	return promotionStartMessage(Kind(e.What), e.Product, e.From, e.To)
}

// promotionStartMessage returns the notification that a failover or switchover (kind) from server from to server to has begun.
func promotionStartMessage(kind Kind, product, from, to string) journal.Message {
	return journal.Message{Subject: fmt.Sprintf("%s: %s from %s to %s began", product, kind, from, to),
		Does: fmt.Sprintf("failoverd makes %s the master. A second message follows when that is over.", to)}
}

// promotionEndMessage returns the end message of a promotion without its summary: the subject, the cause, and what failoverd does next.
func promotionEndMessage(e journal.Entry) journal.Message {
	switch {
	case e.Result == journal.ResultSuperseded:
		return journal.Message{Subject: fmt.Sprintf("%s: %s became the master and failed too", e.Product, e.To),
			Happened: asSentence(fmt.Sprintf("The %s was %s", e.What, e.Outcome)),
			Does:     "failoverd judges the chain anew, and promotes the next server if there is one."}
	case !e.Promoted():
		return journal.Message{Subject: fmt.Sprintf("%s: the %s was not done, %s is still the master", e.Product, e.What, e.From),
			Happened: asSentence(fmt.Sprintf("%s had asked for it: %s", e.Actor, e.Why))}
	}
	m := journal.Message{Subject: fmt.Sprintf("%s: %s is the master", e.Product, e.To), Happened: asSentence("The reason: " + e.Why)}
	if e.FailedOver() {
		m.Does = fmt.Sprintf("%s comes back as a replica by itself when it runs again. `failoverd history %s` shows each step.",
			e.From, e.Product)
	}
	return m
}

// skippedFailoverMessage returns the notification for history entry e, which says that a failover is due but is not carried out.
func skippedFailoverMessage(e journal.Entry) journal.Message {
	m := journal.Message{Subject: fmt.Sprintf("%s: a failover is due and is not done", e.Product),
		Happened: asSentence(e.Why) + " " + asSentence("The failover is not done: "+strings.TrimPrefix(e.Outcome, "skipped: ")),
		Does:     "failoverd goes on by itself when the reason is gone.",
		Do:       fmt.Sprintf("`failoverd explain %s` shows the command that goes on at once.", e.Product)}
	if row := (topology.Verdict{Rule: e.Rule}).Row(); row.Do != "" && row.BlocksFailover != "" {
		m.Do = fillPlaceholders(row.Do, e.Product, "")
	}
	return m
}

// quarantineMessage returns the notification that server s is quarantined: out of rotation because it has errant transactions.
func quarantineMessage(chain topology.Chain, s topology.Server) journal.Message {
	m := journal.Message{Subject: fmt.Sprintf("%s: %s is quarantined", chain.Product, s.Name), Happened: asSentence(s.Why),
		Does: "failoverd saves what only this server has, and then replaces its data by a clone.",
		Do:   fmt.Sprintf("Find out who wrote there. `failoverd explain %s` shows more.", chain.Product)}
	if chain.Policy.Rebuild != topology.RebuildAuto {
		m.Does = "failoverd keeps it out of rotation."
		m.Do = fmt.Sprintf("Find out who wrote there. Then rebuild it: `failoverd status %s` names the command.", chain.Product)
	}
	return m
}

func maintenanceMessage(product string, s topology.Server) journal.Message {
	m := journal.Message{Subject: fmt.Sprintf("%s: %s is in maintenance", product, s.Name), Happened: asSentence(s.Why),
		Does: "failoverd keeps it out of rotation until somebody ends that.",
		Do:   fmt.Sprintf("When the work is done: `failoverd server maintenance %s %s --end`.", product, s.Name)}
	if !s.Until.IsZero() {
		m.Does = fmt.Sprintf("failoverd takes it back at %s.", s.Until.UTC().Format("2006-01-02 15:04 MST"))
	}
	return m
}

// levelPhrases maps a health level to the phrase that follows the product's name in a message's subject.
var levelPhrases = map[summary.Level]string{summary.NeedsYou: "needs you", summary.InProgress: "is being repaired",
	summary.AtRisk: "is at risk"}

// attentionMessage returns the message for a product whose verdict needs an operator's attention.
func attentionMessage(product string, level summary.Level, v topology.Verdict) journal.Message {
	subject := fmt.Sprintf("%s %s: %s", product, cmp.Or(levelPhrases[level], "has an alert"), v.Rule)
	if v.Server != "" {
		subject += " " + v.Server
	}
	rule := v.Row()
	return journal.Message{Subject: subject, Happened: asSentence(v.Why) + " " + rule.Why, Do: fillPlaceholders(rule.Do, product, v.Server)}
}

// stuckPlanMessage returns the message for an operation, such as a failover, that makes no progress. waiting is the reason.
func stuckPlanMessage(plan promote.Plan, waiting string) journal.Message {
	return journal.Message{Subject: fmt.Sprintf("%s needs you: the %s waits", plan.Product, plan.Name()),
		Happened: asSentence(console.StepCause(waiting)), Does: "failoverd keeps retrying.",
		Do: fmt.Sprintf("`failoverd explain %s` shows what it waits for.", plan.Product)}
}

// tooFewViewsMessage returns the message for the products that too few watchers can probe.
func tooFewViewsMessage(products []string) journal.Message {
	rule := topology.Verdict{Rule: topology.RuleTooFewViews}.Row()
	return journal.Message{Subject: "the watchers need you: " + string(topology.RuleTooFewViews),
		Happened: rule.Why + " It is about " + shortList(products) + ".",
		Does:     "failoverd promotes nothing there until that is over.", Do: rule.Do}
}

// shortList formats product names for a message, and names at most ten.
func shortList(products []string) string { return printable.List(products, 10) }

// missingWatcherMessage returns the message that watcher id does not answer the leading watcher, leader.
func missingWatcherMessage(leader, id string) journal.Message {
	return journal.Message{Subject: fmt.Sprintf("watcher %s does not answer", id),
		Happened: fmt.Sprintf("%s leads and hears nothing from %s.", leader, id),
		Does:     "The other watchers go on. While too few of them run, nothing is promoted.",
		Do:       "Start it again on its machine: `systemctl start failoverd-watcher`. `failoverd watchers` shows all."}
}

// backupProblem is one problem with a product's backups: its key and its message.
type backupProblem struct {
	about   string
	message journal.Message
}

// backupProblems returns the problems that d, the report of the product's backup service, shows.
func backupProblems(product string, d Dump) []backupProblem {
	var out []backupProblem
	say := func(about, subject, happened, do string) {
		out = append(out, backupProblem{about, journal.Message{Subject: product + ": " + subject, Happened: asSentence(happened), Do: do}})
	}
	status := fmt.Sprintf("`failoverd status %s` shows more.", product)
	if d.Away {
		say("service", "its dump service does not report",
			fmt.Sprintf("The dump service beside %s has not reported for a while. Neither snapshots nor the binary log reach the stores if it "+
				"does not run", d.Server),
			"Look at it on the dump machine: `systemctl status failoverd-dump`.")
		return out // what it said last is old
	}
	if n := d.Newest; n == nil && d.Failing != "" || n != nil && n.AgeMs > 2*d.EveryMs+(5*time.Minute).Milliseconds() {
		happened := "One is due every " + console.Age(d.EveryMs)
		if n != nil {
			happened = fmt.Sprintf("The newest is %s old, and one is due every %s", console.Age(n.AgeMs), console.Age(d.EveryMs))
		}
		for _, why := range []string{d.Failing, d.Waiting} {
			if why != "" {
				happened += ". " + why
				break
			}
		}
		say("snapshot", "its backups are late", happened, status)
	}
	for _, s := range d.Stores {
		if s.ShipError != "" {
			say("binlog/"+s.Name, "the binary log does not reach the store "+s.Name, s.ShipError, status)
		}
	}
	// It is said only where nothing above explains it, so that one cause makes one message.
	if point := d.RecoveryPoint(); len(out) == 0 && point.AgeMs > point.LimitMs+(5*time.Minute).Milliseconds() {
		say("recovery-point", "its recovery point is behind", "A restore would lose the last "+console.Age(point.AgeMs), status)
	}
	if d.Drill != nil && !d.Drill.Passed {
		say("drill", "a restore drill failed", d.Drill.Why, fmt.Sprintf("Try it again: `failoverd backup drill %s`.", product))
	}
	return out
}

// resolveMessage returns the message for an incident that has ended by itself.
func resolveMessage(s *journal.State, i journal.Incident, seen Observation, now time.Time) journal.Message {
	m, p := journal.Message{Subject: "over: " + i.Began.Subject}, s.Products[i.Product]
	if p == nil {
		return m
	}
	present := seen.summarySince(i.Product, lastEventTime(s, i), now)
	switch m.Happened = "It is over."; Kind(i.Kind) {
	case Failover:
		for _, e := range slices.Backward(s.History) {
			if e.Product == i.Product && e.Plan != 0 && e.What == string(promote.Failover) {
				return withPlanSummary(promotionEndMessage(e), s, e, present)
			}
		}
	case Skipped:
		m.Subject, m.Happened = i.Product+": no failover is due any more", p.Chain.Master()+" is the master."
	}
	return withSummary(m, now, present, false)
}

// fillPlaceholders replaces PRODUCT and SERVER in do, an advice text, by the real names.
func fillPlaceholders(do, product, server string) string {
	do = strings.ReplaceAll(do, "PRODUCT", product)
	if server != "" {
		do = strings.ReplaceAll(do, "SERVER", server)
	}
	return do
}

// asSentence trims text, cuts it to maxTextBytes bytes, and ends it with a full stop if it has no final punctuation.
func asSentence(text string) string {
	text = strings.TrimSpace(text)
	if len(text) > maxTextBytes {
		text = strings.ToValidUTF8(text[:maxTextBytes], "") + "…"
	}
	if text == "" || strings.HasSuffix(text, "…") || strings.ContainsAny(text[len(text)-1:], ".!?") {
		return text
	}
	return text + "."
}

// maxTextBytes limits the length of a message's text, because the journal stores it.
const maxTextBytes = 1000
