package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// lost answers whether writes were lost. If the master is lost now, the answer is about that. Otherwise it is about the worst reported
// history entry, preferably a failover. A loss in another entry of the last day is added as a sentence. past is the product's history, and
// recent its entries that are still reported.
func (s Situation) lost(past, recent history) topology.Claim {
	claim, about := s.lostInReported(past, s.reportedEntries(past, recent))
	for _, e := range recent {
		if e != about && e.Plan != 0 && !slices.Contains(recent, past.failoverBefore(e)) && s.lostBy(e, past).Answer == topology.Yes {
			claim.Text += fmt.Sprintf(" Apart from that, plan %d (%s) lost writes: \"failoverd history %s\".", e.Plan,
				topology.FormatTime(e.At), e.Product)
			break
		}
	}
	return claim
}

// lostInReported says whether the entries in told, which the summary reports, lost writes. past is the product's whole history. about is
// the entry that the answer is about, or nil.
func (s Situation) lostInReported(past, told history) (worst topology.Claim, about *journal.Entry) {
	if now, found := s.lostNow(); found {
		heir, _ := s.Seen.Target()
		return unlessUnproved(unlessDiffers(now, s.Seen.Chain.Master(), s.Seen.OnlyAtMaster()), s.Seen.WhyUnproved(heir)), nil
	}
	for _, e := range slices.Concat(told.filterFailovers(true), told.filterFailovers(false)) {
		if claim := s.lostBy(e, past); about == nil || lossRank(claim) > lossRank(worst) {
			worst, about = claim, e
		}
	}
	switch {
	case about != nil:
		if len(told) > 1 && about.Plan != 0 && worst.Answer != topology.No {
			worst.Text += fmt.Sprintf(" That was plan %d.", about.Plan)
		}
		return worst, about
	case len(past) > 0 && past[0].AddsProduct() && s.Seen.Now.Sub(past[0].At) < shownFor: // its data may come from a backup
		return topology.Claim{Answer: topology.No, Text: "No, not since failoverd began to watch it (" + topology.FormatTime(past[0].At) + ")."},
			nil
	}
	return nothingLost, nil
}

// nothingLost is the plain answer that no writes were lost.
var nothingLost = topology.Claim{Answer: topology.No, Text: "No."}

// lossRank orders answers about lost writes from best to worst: no, unknown, yes.
func lossRank(c topology.Claim) int {
	return slices.Index([]topology.Answer{topology.No, topology.Unknown, topology.Yes}, c.Answer)
}

// filterFailovers returns only the failovers, or, if failovers is false, only the other entries.
func (past history) filterFailovers(failovers bool) history {
	return slices.DeleteFunc(slices.Clone(past), func(e *journal.Entry) bool { return e.FailedOver() != failovers })
}

// lostNow says whether writes are lost while the master is down or cannot be probed. found is false if the master has neither problem.
func (s Situation) lostNow() (claim topology.Claim, found bool) {
	master, open := s.Seen.Chain.Master(), s.openPromotion()
	switch {
	case s.Seen.Chain.Site.InExercise():
		return onlyTestData, true
	case s.Seen.Chain.Site != nil && s.Seen.Chain.Site.Late.First != "":
		return topology.Claimf(topology.Yes, "The peer has taken writes after the cut-over, which this site lacks."), true
	case s.Seen.Chain.HasRole(topology.SiteFenced), s.Verdict.Rule == topology.RuleSiteOvertaken:
		return lostByFence(s.Seen.Chain.Site), true
	case open != nil && open.Plan.Kind == promote.Failover:
		return LossOfOpenPlan(open.Plan), true
	case s.lacksViews():
		return topology.Claimf(topology.Unknown, "The watchers cannot tell what the servers hold now."), true
	case s.Seen.Up(master) && !s.failoverDue():
		return topology.Claim{}, false
	case s.Seen.Chain.Standby():
		return peerResends, true
	}
	protection, _ := s.Seen.LastProtection()
	heir, _ := s.Seen.Target()
	switch missing := s.Seen.HeldNowhere(); {
	case s.failoverDue() && s.Seen.Chain.InForce().Durability == topology.SemiSync && s.Seen.ConsentNeeded() != "":
		return topology.Claimf(topology.Unknown, "The servers that answer have every acknowledged transaction, but may have other rows "+
			"than %s.", master), true
	case s.failoverDue() && !missing.Empty():
		return topology.Claimf(topology.Unknown, "No server that answers has %s that %s had committed.",
			printable.Plural(missing.Count(), "transaction"), master), true
	case !protection.Held:
		return topology.Claimf(topology.Unknown, "The last writes may be on %s alone: %s.", master, protection.Why), true
	case heir == "" && s.Seen.MasterStopped():
		return topology.Claimf(topology.Unknown, "Nothing, if %s comes back. The other servers are not known to be equal to it.", master), true
	case heir == "" && s.failoverDue() && !s.Seen.MissingEverywhere().Empty():
		return topology.Claimf(topology.Unknown, "The servers that answer have every transaction of %s, but may lack rows.", master), true
	case heir == "" || s.Verdict.Rule != topology.RuleMasterHeldDown && s.Verdict.Row().BlocksFailover != "":
		return topology.Claimf(topology.Unknown, "The last writes may be only on servers that do not answer or have restarted."), true
	}
	return topology.Claimf(topology.No, "Every acknowledged write is also on a server that answers."), true
}

// LossOfOpenPlan says whether a failover or a switchover that has begun loses writes.
func LossOfOpenPlan(plan promote.Plan) topology.Claim {
	return unlessUnproved(unlessDiffers(loggedLossOf(plan), plan.From, plan.Differs), plan.Unproved)
}

// unlessUnproved withdraws the claim that nothing is lost if the next master was not known to have the old one's data, for this reason.
func unlessUnproved(claim topology.Claim, why string) topology.Claim {
	if why == "" || claim.Answer != topology.No {
		return claim
	}
	return topology.Claimf(topology.Unknown, "The new master has every transaction, but may lack older rows. At the promotion: %s.", why)
}

// provedSince reports whether the master that e has replaced still has its own data, and that was found equal to its successor's.
func (s Situation) provedSince(e *journal.Entry, past history) bool {
	if e.Unproved == "" {
		return false
	}
	v := s.Product.Verification
	rebuilt := slices.ContainsFunc(past, func(later *journal.Entry) bool {
		return later.ID > e.ID && later.What == string(promote.Rebuild) && later.To == e.From && later.Result == journal.ResultDone
	})
	return v != nil && v.Epoch == e.Epoch && !rebuilt && slices.ContainsFunc(v.Replicas, func(r journal.ComparedReplica) bool {
		return r.Server == e.From && r.Result == journal.DataEqual
	})
}

// unlessDiffers withdraws the claim that nothing is lost if the master had data that is in no binary log. where names its tables, or is "".
func unlessDiffers(claim topology.Claim, master, where string) topology.Claim {
	if where == "" || claim.Answer != topology.No {
		return claim
	}
	return topology.Claimf(topology.Unknown, "%s had other data than its replicas%s. What it wrote without the binary log is only there.",
		master, where)
}

// loggedLossOf is LossOfOpenPlan for the writes in the binary log.
func loggedLossOf(plan promote.Plan) topology.Claim {
	switch {
	case plan.Purpose == promote.RecordsMove:
		return lossAfterManualMove(plan.Target)
	case plan.Kind != promote.Failover:
		return topology.Claimf(topology.No, "%s becomes the master only when it has every write.", plan.Target)
	case plan.AtStandby() && !risksRows(plan.Loss):
		return peerResends
	case plan.Loss != nil && plan.Loss.Kept:
		return keptByConsent(plan.Target, plan.Actor, plan.Loss)
	case plan.Loss != nil:
		return topology.Claimf(topology.Unknown, "%s has accepted that the failover may lose writes.", plan.Actor)
	case plan.Protection == nil:
		return topology.Claimf(topology.Unknown, protectionNotRecorded)
	case !plan.Protection.Held:
		return topology.Claimf(topology.Unknown, "The last writes may be on %s alone: %s.", plan.From, plan.Protection.Why)
	}
	return topology.Claimf(topology.No, "%s becomes the master only when it has every acknowledged write.", plan.Target)
}

// risksRows reports whether a person has accepted errant or doubted data.
func risksRows(loss *promote.Loss) bool { return loss != nil && len(loss.Stakes) > 0 }

// keptByConsent returns the answer about a forced failover to target that keeps every acknowledged transaction.
func keptByConsent(target, actor string, loss *promote.Loss) topology.Claim {
	if len(loss.Stakes) == 0 {
		return topology.Claimf(topology.No, "%s has every acknowledged write.", target)
	}
	var servers []string
	for _, stake := range loss.Stakes {
		servers = append(servers, stake.Server)
	}
	return topology.Claimf(topology.Unknown, "%s has every acknowledged transaction, but rows may be wrong: %s accepted the errant or "+
		"doubted data of %s.", target, actor, strings.Join(servers, ", "))
}

// protectionNotRecorded explains why it is not known whether an old failover lost writes.
const protectionNotRecorded = "The history does not say whether the product was protected: " +
	"an earlier release of failoverd made the failover."

// lossAfterManualMove returns the answer about lost writes after an operator promoted master by hand: unknown.
func lossAfterManualMove(master string) topology.Claim {
	return topology.Claimf(topology.Unknown, "failoverd did not move the master. %s had every write that the watchers had seen.", master)
}

// lostBy says whether a history entry lost writes, taking into account the errant transactions of a failed master that answers again.
func (s Situation) lostBy(e *journal.Entry, past history) topology.Claim {
	claim := past.lostBy(e)
	if s.provedSince(cmp.Or(past.failoverBefore(e), e), past) {
		claim = past.transactionsLostBy(e)
	}
	if !e.FailedOver() || past.rejoinEntry(e) != nil || past.savedAfter(e) != nil || s.lacksViews() || !s.Seen.Up(e.From) {
		return claim
	}
	errant := s.Seen.Errant(e.From).Count()
	if errant == 0 {
		return claim
	}
	text := fmt.Sprintf("%s holds %s that the master lacks.", e.From, printable.Plural(errant, "transaction"))
	if claim.Answer == topology.Unknown && wasUnprotected(e) {
		return topology.Claimf(topology.Yes, "%s", text)
	}
	claim.Text += " " + text
	return claim
}

// lostBy says whether an entry lost writes, from the history alone.
func (past history) lostBy(e *journal.Entry) topology.Claim {
	claim := past.transactionsLostBy(e)
	if promotion := cmp.Or(past.failoverBefore(e), e); promotion.Promoted() {
		return unlessUnproved(claim, promotion.Unproved)
	}
	return claim
}

// transactionsLostBy is lostBy if each new master had the older data of the one before it.
func (past history) transactionsLostBy(e *journal.Entry) topology.Claim {
	if failover := past.failoverBefore(e); failover != nil {
		e = failover
	}
	saved := e.Saved()
	switch {
	case e.AboutSite():
		return lostInSiteChange(e)
	case e.InExercise, saved != nil && slices.ContainsFunc(past.sinceReturn(e, saved.Server), func(old *journal.Entry) bool {
		return old.FailedOver() && old.InExercise && old.From == saved.Server
	}):
		return onlyTestData
	case e.FailedOver() && e.AtStandby && !risksRows(e.Loss):
		return peerResends
	case e.FailedOver():
		return unlessDiffers(past.lostInFailover(e), e.From, e.Differs)
	case e.Promoted() && e.Purpose == promote.RecordsMove:
		return lossAfterManualMove(e.To)
	case e.Promoted():
		return unlessDiffers(topology.Claimf(topology.No, "%s had every write before it became the master.", e.To), e.From, e.Differs)
	case promote.Kind(e.What).Promotes():
		return nothingLost
	case e.Loss != nil:
		answer := topology.Unknown
		if !e.Loss.Known.Empty() {
			answer = topology.Yes
		}
		return topology.Claimf(answer, "%s", sentence(fmt.Sprintf("%s accepted a loss in the rebuild of %s: %s", e.Actor, e.To,
			strings.Join(e.Loss.Reasons, "; "))))
	case saved != nil && e.Purpose == promote.Rewinds:
		return topology.Claimf(topology.No, "%s", describeSaved(e))
	case saved != nil:
		return topology.Claimf(topology.Yes, "%s", describeSaved(e))
	}
	return nothingLost
}

// wasUnprotected reports whether a failed master may have acknowledged writes that no other server received.
func wasUnprotected(e *journal.Entry) bool {
	if e.AtStandby {
		return false
	}
	if e.Loss != nil {
		return !e.Loss.Kept
	}
	return e.Protection != nil && !e.Protection.Held
}

// lostInFailover says whether the failover e lost writes.
func (past history) lostInFailover(e *journal.Entry) topology.Claim {
	var why string
	switch {
	case e.Loss != nil && past.promotedFromBackup(e):
		why = fmt.Sprintf("%s was restored from a backup, and %s accepted the loss of later writes.", e.To, e.Actor)
	case e.Loss != nil:
		why = fmt.Sprintf("%s accepted that the failover may lose writes.", e.Actor)
	case e.Protection == nil:
		why = protectionNotRecorded
	case !e.Protection.Held:
		why = fmt.Sprintf("The product was not proved to be protected when %s failed: %s.", e.From, e.Protection.Why)
	}
	missing := e.Lacked()
	saving, back := past.savingOf(e), past.rejoinEntry(e)
	replaced := slices.ContainsFunc(past.after(e), (*journal.Entry).Promoted) // then it says little what e.To has now
	var claim topology.Claim
	switch {
	case replaced && e.Loss != nil && e.Loss.Kept && !risksRows(e.Loss):
		claim = topology.Claimf(topology.No, "The failover to %s kept every acknowledged write.", e.To)
	case e.Loss != nil && e.Loss.Kept:
		claim = keptByConsent(e.To, e.Actor, e.Loss)
	case !missing.Empty():
		claim = topology.Claimf(topology.Yes, "%s lacks at least %s that %s had committed (%s). %s", e.To,
			printable.Plural(missing.Count(), "transaction"), e.From, missing, why)
	case why == "" && replaced:
		claim = topology.Claimf(topology.No, "Semi-sync protected the product, and the failover to %s kept every acknowledged write.", e.To)
	case why == "":
		claim = topology.Claimf(topology.No, "Semi-sync protected the product, and %s has every acknowledged write.", e.To)
	case saving != nil && saving.Purpose != promote.Rewinds && wasUnprotected(e):
		claim = topology.Claimf(topology.Yes, "%s", why)
	case saving == nil && back != nil && back.What == string(promote.Rejoin):
		claim = topology.Claimf(topology.Unknown, "%s %s has rejoined, and had no transaction that %s lacks.", why, e.From, e.To)
	default:
		claim = topology.Claimf(topology.Unknown, "%s %s may lack the last writes.", why, e.To)
	}
	if saving != nil {
		claim.Text += " " + describeSaved(saving)
	}
	return claim
}

// describeSaved returns a sentence that says where the entry saved the transactions that only one server had.
func describeSaved(e *journal.Entry) string {
	saved := e.Saved()
	what := fmt.Sprintf("%s that only %s had", printable.Plural(saved.Count, "transaction"), saved.Server)
	if e.Purpose == promote.Rewinds {
		what += " and nobody acknowledged"
	}
	return fmt.Sprintf("failoverd saved %s in %s.", what, saved.Where)
}
