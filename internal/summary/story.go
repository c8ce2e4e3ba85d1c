package summary

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// history is the journal entries of one product, oldest first.
type history []*journal.Entry

// shownFor is how long a summary keeps reporting an event that is over.
const shownFor = 24 * time.Hour

// history returns the product's journal entries, with what the running plan has done so far.
func (s Situation) history() history {
	past := history(slices.Clip(s.Past))
	if e := s.Product.OpenEntry(); e != nil && s.openPromotion() == nil {
		if s.Product.Open.Opened() {
			e.Result = journal.ResultDone
		}
		past = append(past, e)
	}
	// An earlier release keeps nothing of a promotion that has left the history, but for this record in the chain.
	if last := s.Seen.Chain.Last; last != nil &&
		!slices.ContainsFunc(past, func(e *journal.Entry) bool { return e.Promoted() && e.Epoch == last.Epoch }) {
		e := &journal.Entry{At: last.At, Product: s.Seen.Chain.Product, What: last.Kind, Result: journal.ResultDone, Epoch: last.Epoch,
			From: last.From, To: last.To}
		later := slices.IndexFunc(past, func(other *journal.Entry) bool { return other.Epoch >= last.Epoch })
		if later < 0 {
			later = len(past)
		}
		past = slices.Insert(slices.Clone(past), later, e)
	}
	return past
}

// recent returns the entries that a summary still reports, newest first.
func (past history) recent(chain topology.Chain, now time.Time) history {
	var out history
	for _, e := range slices.Backward(past) {
		if !isNotable(e) || past.repeats(e) && !e.ChangedRole() {
			continue
		}
		over := e.At
		if e.FailedOver() {
			over = past.healedAt(e, chain, now)
		}
		if now.Sub(over) < shownFor {
			out = append(out, e)
		}
	}
	return out
}

// isNotable reports whether the entry is about the master, or about data that the chain may lack.
func isNotable(e *journal.Entry) bool {
	kind := promote.Kind(e.What)
	return kind == promote.Failover || kind == promote.Switchover && (e.Plan != 0 || e.Result != "") ||
		kind == promote.Reopen && e.Result == journal.ResultDone || e.Saved() != nil || e.Loss != nil || e.AboutSite()
}

// healedAt returns when the failover's old master came back into rotation. While it has not, it returns now.
func (past history) healedAt(failover *journal.Entry, chain topology.Chain, now time.Time) time.Time {
	if back := past.rejoinEntry(failover); back != nil {
		return back.At
	}
	if s, known := chain.Server(failover.From); known && s.Standing != topology.In && failover.Protection != nil ||
		known && s.Standing == topology.Out && chain.Epoch == failover.Epoch {
		return now
	}
	return failover.At
}

// after returns the entries that follow e.
func (past history) after(e *journal.Entry) history { return past[slices.Index(past, e)+1:] }

// rejoinEntry returns the entry with which the master that failed came back into rotation, nil if there is none.
func (past history) rejoinEntry(failover *journal.Entry) *journal.Entry {
	for _, e := range past.after(failover) {
		if e.Returned == failover.From {
			return e
		}
	}
	return nil
}

// savedAfter returns the latest entry that saved what only the failed master had, before that server came back. It is nil if there is none.
func (past history) savedAfter(failover *journal.Entry) (found *journal.Entry) {
	for _, e := range past.after(failover) {
		if saved := e.Saved(); saved != nil && saved.Server == failover.From {
			found = e
		}
		if e.Returned == failover.From {
			break
		}
	}
	return found
}

// savingOf returns the entry that saved what a failover lost, preferably from the old master. It is nil if there is none.
func (past history) savingOf(failover *journal.Entry) *journal.Entry {
	if own := past.savedAfter(failover); own != nil {
		return own
	}
	for _, e := range past.after(failover) {
		if e.Saved() != nil && past.failoverBefore(e) == failover {
			return e
		}
	}
	return nil
}

// dropped returns the server whose own transactions the entry saved or gave up, and their GTIDs as far as they are known. The server is
// empty for a failover, and for an entry that did neither.
func dropped(e *journal.Entry) (server string, set gtidset.Set) {
	if promote.Kind(e.What).Promotes() {
		return "", set
	}
	if e.Loss != nil {
		server, set = e.To, e.Loss.Known
	}
	if saved := e.Saved(); saved != nil {
		server, set = saved.Server, set.Union(saved.Set)
	}
	return server, set
}

// sinceReturn returns the entries before e, back to the named server's latest return into rotation. A rebuilt server may use its GTIDs
// again.
func (past history) sinceReturn(e *journal.Entry, server string) history {
	before := past[:max(slices.Index(past, e), 0)]
	for i, old := range slices.Backward(before) {
		if old.Returned == server {
			return before[i+1:]
		}
	}
	return before
}

// failoverBefore returns the failover that left behind the transactions which e saved or gave up, or nil if e did something else. Besides
// the old master, any of its replicas may have them.
func (past history) failoverBefore(e *journal.Entry) *journal.Entry {
	server, set := dropped(e)
	if server == "" || e.AboutSite() {
		return nil
	}
	for _, old := range slices.Backward(past.sinceReturn(e, server)) {
		if old.FailedOver() && !old.AtStandby && (old.From == server && e.Saved() != nil || continues(set, past.leftBehind(old))) {
			return old
		}
	}
	return nil
}

// leftBehind returns the transactions of a failed master that its successor is known to lack.
func (past history) leftBehind(failover *journal.Entry) gtidset.Set {
	set := failover.Missing
	if failover.Loss != nil {
		set = set.Union(failover.Loss.Known)
	}
	if saving := past.savedAfter(failover); saving != nil {
		set = set.Union(saving.Saved().Set)
	}
	return set
}

// continues reports whether set has some of the lost transactions, and none of another origin. It may have later ones, for the watchers
// do not see a master's last commits.
func continues(set, lost gtidset.Set) bool {
	return !set.Common(lost).Empty() && !slices.ContainsFunc(set.Servers(), func(uuid string) bool { return lost.OfServer(uuid).Empty() })
}

// repeats reports whether an earlier entry has told of all that e saved or gave up: another try of the same rebuild, or the rebuild of a
// server that replicated the same stray write.
func (past history) repeats(e *journal.Entry) bool { return past.firstToTell(e) != e }

// firstToTell returns the oldest entry with the transactions that e saved or gave up, which may be e.
func (past history) firstToTell(e *journal.Entry) *journal.Entry {
	server, set := dropped(e)
	if server == "" {
		return e
	}
	since := past.sinceReturn(e, server)
	for _, old := range since {
		switch other, told := dropped(old); {
		case other == "" || old.Purpose != e.Purpose && old.Purpose != promote.RejoinsPeer:
		case other == server && told.Contains(set) && (!set.Empty() || savedCount(old) == savedCount(e)):
			return old
		case !set.Empty() && told.Contains(set) && slices.Contains(since, past.firstToTell(old)):
			return old
		}
	}
	return e
}

// savedCount returns how many transactions the entry saved. Earlier releases recorded no GTIDs.
func savedCount(e *journal.Entry) int64 {
	if saved := e.Saved(); saved != nil {
		return saved.Count
	}
	return 0
}

// promotedFromBackup reports whether a failover's target was restored from a backup, and had no master to catch up with since.
func (past history) promotedFromBackup(failover *journal.Entry) bool {
	for _, e := range slices.Backward(past[:max(slices.Index(past, failover), 0)]) {
		if e.Returned == failover.To || e.Promoted() {
			return false
		}
		if e.Purpose == promote.TakesInRestored && e.To == failover.To {
			return true
		}
	}
	return false
}
