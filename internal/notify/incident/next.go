package incident

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
)

// Tracker detects when incidents begin and end. It keeps in memory since when each condition holds, so a new leader starts afresh.
type Tracker struct {
	// Targets returns the names of the receivers that subscribe to this kind of incident for the product.
	Targets func(kind Kind, product string) []string

	since map[string]time.Time // when a condition was first seen
	gone  map[string]time.Time // when an open incident's condition was first seen to be gone

	awaitsProbe bool // true if a notification waits for a newer status
}

const (
	// maxEntryAge is the maximum age of a history entry that still causes a notification.
	maxEntryAge = time.Hour
	// resolveDelay is how long a condition must be gone before its incident is resolved, because conditions can flap.
	resolveDelay = 15 * time.Second
)

// Next returns the incident updates to write to the journal, in order. If one write fails, the rest must wait for the next call.
func (f *Tracker) Next(s *journal.State, seen Observation, now time.Time) []journal.IncidentChange {
	f.awaitsProbe = false
	last := uint64(1)
	if n := len(s.History); n > 0 {
		last = s.History[n-1].ID
	}
	if s.Told == 0 { // what happened before anybody was to be told is no news
		return []journal.IncidentChange{{Told: last}}
	}
	var out []journal.IncidentChange
	for _, e := range s.History {
		if e.ID <= s.Told || now.Sub(e.At) >= maxEntryAge {
			continue
		}
		news := f.updatesForEntry(s, e, seen.summarySince(e.Product, e.At, now))
		if len(news) > 0 && f.shouldAwaitProbe(seen, e.Product, e.At, now, e.Promoted()) {
			return out // later news would mark this entry as told
		}
		out = append(out, news...)
	}
	if len(out) > 0 {
		return out // the rest is judged by what the journal says then
	}
	held := map[string]bool{}
	for _, c := range currentConditions(s, seen) {
		held[c.about] = true
		delete(f.gone, c.about)
		if findOpenIncident(s, c.about) != nil {
			continue
		}
		since, known := f.since[c.about]
		if !known {
			since = now
		}
		if now.Sub(since) >= c.lasts && !c.covered {
			out = append(out, f.openWithSummary(c, since, seen, now)...)
		}
		if f.since == nil {
			f.since = map[string]time.Time{}
		}
		f.since[c.about] = since
	}
	for about := range f.since {
		if !held[about] {
			delete(f.since, about)
		}
	}
	for _, i := range s.Incidents {
		if i.Ended == nil && !held[i.About] && f.isResolved(s, i, seen, now) &&
			(s.Products[i.Product] == nil || !f.shouldAwaitProbe(seen, i.Product, lastEventTime(s, i), now, false)) {
			m := resolveMessage(s, i, seen, now)
			m.At = now
			out = append(out, journal.IncidentChange{End: &journal.IncidentEnd{ID: i.ID, Message: m}, Told: last})
		}
	}
	return out
}

// findOpenIncident returns the unresolved incident with the key about, or nil.
func findOpenIncident(s *journal.State, about string) *journal.Incident {
	i := slices.IndexFunc(s.Incidents, func(i journal.Incident) bool { return i.About == about && i.Ended == nil })
	if i < 0 {
		return nil
	}
	return &s.Incidents[i]
}

// openIncident returns the journal update that opens an incident for c at the time at, or nil if no target subscribes to it. The update
// also carries the changes that are already set in with.
func (f *Tracker) openIncident(c condition, at time.Time, with journal.IncidentChange) []journal.IncidentChange {
	targets := f.Targets(c.kind, c.product)
	if len(targets) == 0 {
		return nil
	}
	c.message.At = at
	severity := c.kind.severity()
	if c.minor {
		severity = warning
	}
	with.Begin = &journal.Incident{About: c.about, Kind: string(c.kind), Severity: severity, Product: c.product, Epoch: c.epoch,
		Began: c.message}
	for _, name := range targets {
		with.Begin.Targets = append(with.Begin.Targets, journal.NotifyTarget{Name: name})
	}
	return []journal.IncidentChange{with}
}

// openWithSummary opens an incident for a condition that has held since the given time, with the product's summary in its message.
func (f *Tracker) openWithSummary(c condition, since time.Time, seen Observation, now time.Time) []journal.IncidentChange {
	if c.product == "" || c.message.Writes != nil || len(f.Targets(c.kind, c.product)) == 0 {
		return f.openIncident(c, now, journal.IncidentChange{})
	}
	if c.kind != Quarantine && c.kind != Maintenance { // only these are in the journal before a look shows them
		c.message = withSummary(c.message, since, seen.summarySince(c.product, time.Time{}, now), c.kind == Attention && !c.ownTask)
		return f.openIncident(c, now, journal.IncidentChange{})
	}
	if f.shouldAwaitProbe(seen, c.product, since, now, false) {
		return nil
	}
	c.message = withSummary(c.message, since, seen.summarySince(c.product, since, now), false)
	return f.openIncident(c, now, journal.IncidentChange{})
}

// updatesForEntry returns the incident updates that a history entry causes: it opens an incident, ends one, or both at once. present is the
// product's summary from after the entry, or nil.
func (f *Tracker) updatesForEntry(s *journal.State, e journal.Entry, present *summary.Summary) []journal.IncidentChange {
	if e.What == string(journal.ActionHandOver) { // what the stop does to writes is told by itself
		return nil
	}
	missed := e.Result == journal.ResultSkipped && e.What == string(promote.Switchover) // it was scheduled
	if e.Result == journal.ResultSkipped && !missed {
		c := condition{about: e.Product + "/skipped/" + string(e.Rule), kind: Skipped, product: e.Product,
			message: withSummary(skippedFailoverMessage(e), e.At, present, present != nil && present.Do.Needed)}
		if findOpenIncident(s, c.about) != nil {
			return nil
		}
		return f.openIncident(c, e.At, journal.IncidentChange{Told: e.ID})
	}
	if e.Plan == 0 && !missed || !promote.Kind(e.What).Promotes() {
		return nil
	}
	happened := e.Promoted()
	c := condition{kind: Kind(e.What), product: e.Product, epoch: e.Epoch, message: lateStartMessage(e)}
	if !happened {
		c.epoch++ // the one that it would have led to
	}
	c.about = promotionKey(e.Product, c.kind, c.epoch)
	m := withPlanSummary(promotionEndMessage(e), s, e, present)
	m.At = e.At
	// Some targets show only the first message of an incident, so one that is sent after the end has the end's answers.
	c.message.Happened, c.message.Writes, c.message.Lost, c.message.Do = m.Happened, m.Writes, m.Lost, m.Do
	if happened || c.kind != Failover {
		c.message.Does = m.Does
	}
	switch i := findOpenIncident(s, c.about); {
	case c.kind == Failover && !happened && i != nil:
		return nil // the master may be dead still, and the next try is of the same incident
	case c.kind == Failover && !happened:
		return f.openIncident(c, e.At, journal.IncidentChange{Told: e.ID})
	case i != nil:
		return []journal.IncidentChange{{End: &journal.IncidentEnd{ID: i.ID, Message: m}, Told: e.ID}}
	}
	out := f.openIncident(c, e.At.Add(-time.Duration(e.Ms)*time.Millisecond), journal.IncidentChange{Told: e.ID})
	for _, n := range out {
		n.Begin.Ended = &m
	}
	return out
}

// isResolved reports whether an incident whose condition no longer holds has ended. It is false if the status is older than the incident,
// or if the leader has no verdict.
func (f *Tracker) isResolved(s *journal.State, i journal.Incident, seen Observation, now time.Time) bool {
	p := s.Products[i.Product]
	if p == nil && i.Product != "" {
		return true // nobody watches it any more
	}
	switch kind := Kind(i.Kind); kind {
	case Quarantine, Maintenance, Switchover:
		return true
	case Failover, Skipped:
		if kind == Failover && p.Chain.Epoch >= i.Epoch {
			return true
		}
		chain := seen.Chains[i.Product]
		return seen.At.After(lastEventTime(s, i)) && isConclusive(chain.Verdict) && !isFailoverDue(chain.Verdict)
	case Attention, Copies:
		if chain := seen.Chains[i.Product]; i.Product != "" && chain.Verdict.Row().Name == "" || seen.At.IsZero() {
			return false
		}
	case Watcher:
		if seen.At.IsZero() {
			return false
		}
	default: // a later version knows it
		return false
	}
	since, known := f.gone[i.About]
	if !known || since.Before(i.Began.At) {
		since = now
		if f.gone == nil {
			f.gone = map[string]time.Time{}
		}
		f.gone[i.About] = since
	}
	return now.Sub(since) >= resolveDelay
}

// lastEventTime returns the time of the newest history entry about the incident's product, or the incident's start if that is later.
func lastEventTime(s *journal.State, i journal.Incident) time.Time {
	at := i.Began.At
	for _, e := range s.History {
		if e.Product == i.Product && e.At.After(at) {
			at = e.At
		}
	}
	return at
}
