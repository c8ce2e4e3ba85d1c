package summary

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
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
		if !isNotable(e) {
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
		kind == promote.Reopen && e.Result == journal.ResultDone || e.Saved() != nil || e.Loss != nil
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

// failoverBefore returns the failover whose old master's transactions e saved, or nil if e did something else.
func (past history) failoverBefore(e *journal.Entry) *journal.Entry {
	saved := e.Saved()
	if saved == nil {
		return nil
	}
	for _, old := range slices.Backward(past[:max(slices.Index(past, e), 0)]) {
		switch {
		case old.Returned == saved.Server:
			return nil
		case old.FailedOver() && old.From == saved.Server:
			return old
		}
	}
	return nil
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
