package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/topology"
)

// The loops of a Service. Each does one kind of work, and none waits for another.

// snapshotLoop takes a snapshot whenever one is due.
func (s *Service) snapshotLoop(ctx context.Context) {
	for ; ctx.Err() == nil; retry.Sleep(ctx, tickInterval) {
		begin, why, order := s.isSnapshotDue(time.Now())
		s.withLock(func() { s.waiting = why })
		if begin {
			s.takeSnapshot(ctx, order)
		}
	}
}

// isSnapshotDue reports whether a snapshot should start now, or else why it waits. The last result is the number of the operator's
// request that it answers, or 0.
func (s *Service) isSnapshotDue(now time.Time) (begin bool, why string, order uint64) {
	wait := s.whyWait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.surveyed {
		return false, "no store has answered yet", 0
	}
	if s.orders.Take > s.done {
		order = s.orders.Take
	}
	if why := s.whyUrgentLocked(); why != s.need { // one reason starts one snapshot
		if s.need, s.needed = why, (time.Time{}); why != "" {
			s.needed = now
			s.config.Logger.Warn("a snapshot is needed at once", "why", why)
		}
	}
	t := Timing{Needed: s.needed, Product: s.config.Product, Every: s.config.Every, Now: now, Failures: s.failures, Failed: s.failedAt,
		Requested: order != 0, Spacing: s.spacingLocked(false),
		Wait: wait, Acks: s.orders.Acks && now.Sub(s.heard) < waitRequestTimeout}
	if s.survey.Newest != nil {
		t.Newest = s.survey.Newest.Started
	}
	begin, why = Due(t)
	if begin && s.config.Leader != nil && s.orders.Epoch == 0 && s.survey.Newest == nil {
		return false, "no watcher has said yet which epoch it is", 0
	}
	return begin, why, order
}

// spacingLocked returns the interval that the duration of the newest snapshot allows. A reading of all rows delays no later snapshot, and
// nor does the running one, but with all they count too: they explain the newest one's age. Without the binary log nothing is spaced.
func (s *Service) spacingLocked(all bool) time.Duration {
	var took, budgeted time.Duration
	if m := s.survey.Newest; m != nil && (all || m.Sealed() || m.LastReading().Before(m.Started)) {
		took = m.Finished.Sub(m.Started)
	}
	if m := s.survey.Newest; m != nil && s.config.Ship && s.config.BaseEvery > 0 {
		if budgeted = RereadSpacing(*m, s.config.Every, s.config.BaseEvery); budgeted > s.config.Every && !s.baseCoversLocked() {
			budgeted = 0
		}
	}
	if all && !s.began.IsZero() {
		took = max(took, s.progress.Elapsed) // it stands still if the snapshot hangs
	}
	if !s.config.Ship {
		return s.config.Every
	}
	return max(Spacing(s.config.Every, took), budgeted)
}

// baseCoversLocked reports whether a base and the binary log bring the product back, and every store's log goes on.
func (s *Service) baseCoversLocked() bool {
	for _, ship := range s.ships {
		if ship.err != "" && time.Since(ship.since) > s.config.Every || ship.gap != "" { // a short outage changes nothing
			return false
		}
	}
	return s.recoveryLocked().Physical != nil
}

// whyUrgentLocked returns why a restore would be incomplete until a new snapshot is taken, or "".
func (s *Service) whyUrgentLocked() string {
	newest := s.survey.Newest
	if newest == nil || s.survey.Damaged != "" {
		return s.survey.Damaged
	}
	if s.survey.Rekeyed {
		return "the newest snapshot is encrypted for another key"
	}
	if s.orders.Epoch != 0 && s.orders.Epoch < newest.Epoch {
		return "the watchers are new"
	}
	for _, store := range s.config.Stores {
		log, base := s.ships[store].Shipped, s.survey.Bases[store]
		switch {
		case log.Timeline.Number != 0 && newest.Timeline != log.Timeline.Number:
			return fmt.Sprintf("timeline %d has no snapshot", log.Timeline.Number)
		case !newest.Diverged.Empty() && log.Until.After(newest.Finished) && log.Behind == "": // before a gap, which would hide it
			return "the newest snapshot has diverged, and the server has the master's data again"
		case !newest.GTIDs.Contains(log.Run.Needs) || !newest.Diverged.Empty() && base != nil && !base.GTIDs.Contains(log.Run.Needs):
			return "the binary log goes on after " + log.Run.Needs.String()
		case base != nil && base.Damage != "":
			return base.Damage
		}
	}
	return ""
}

// takeOptions returns the settings for the next snapshot.
func (s *Service) takeOptions() TakeOptions {
	t := TakeOptions{Chain: s.chain(), Latest: s.chain}
	s.mu.Lock()
	defer s.mu.Unlock()
	t.Full, t.DisabledEvents = s.survey.Newest == nil, s.orders.DisabledEvents
	if s.config.CopyEvery > 0 {
		t.Full = take.FullDue(s.survey.Newest, s.config.CopyEvery, time.Now())
	}
	t.Reread = !t.Full && s.config.ScrubEvery > 0 && time.Since(s.survey.Newest.LastReading()) >= s.config.ScrubEvery
	return t
}

// takeSnapshot takes one snapshot and records the outcome. The last argument is the number of the operator's request, or 0.
func (s *Service) takeSnapshot(ctx context.Context, order uint64) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	task := s.takeOptions()
	s.withLock(func() {
		s.began, s.snapshotEpoch, s.progress, s.cancel = time.Now(), task.Epoch, snapshot.Progress{}, cancel
	})
	s.config.Logger.Info("snapshot begun", "product", s.config.Product, "full", task.Full)
	m, err := s.config.Work.Take(ctx, task, func(p snapshot.Progress) { s.withLock(func() { s.progress = p }) })
	s.withLock(func() { s.began, s.cancel = time.Time{}, nil })
	var gaveWay cancelledError
	switch {
	case err == nil:
		s.surveyStores(ctx) // the recovery point may depend on it
		s.recordSnapshot(m, order)
	case errors.As(context.Cause(ctx), &gaveWay):
		s.config.Logger.Info("snapshot interrupted", "why", gaveWay.why)
	case ctx.Err() == nil:
		s.recordFailure(err, order)
	}
}

// recordSnapshot logs a successful snapshot, clears the failure state and wakes the maintenance of the stores. order is the number of the
// operator's request, or 0.
func (s *Service) recordSnapshot(m snapshot.Manifest, order uint64) {
	s.config.Logger.Info("snapshot taken", "id", m.ID, "rows", m.Totals.Rows, "bytes", m.Totals.Bytes, "read", m.Totals.ReadBytes,
		"stored", m.Totals.StoredBytes,
		"took", m.Finished.Sub(m.Started).Round(time.Millisecond), "stall", time.Duration(m.StallMs)*time.Millisecond, "full", m.Full)
	s.mu.Lock()
	failing, since := s.failing, s.failedFirst
	s.failures, s.failing = 0, ""
	s.survey.Newest = &m
	s.finishRequestLocked(order, "")
	s.mu.Unlock()
	if len(m.Drifted) > 0 {
		// This one is right: it was read from the server. Those since the last that was read
		// in full may not be.
		s.config.Logger.Error("snapshots drifted", "id", m.ID, "tables", m.Drifted)
		s.queueEvent(wire.Event{What: "snapshot",
			Outcome: fmt.Sprintf("drift: what was read in full is not what the snapshots before and the binary log say, in %s",
				snapshot.DescribeTables(m.Drifted)),
			Why: m.ID + " was read from the server and is right; those before it may not be"})
	}
	if failing != "" {
		s.queueEvent(wire.Event{What: "snapshot", Outcome: "done",
			Why: fmt.Sprintf("%s is complete; since %s: %s", m.ID, topology.FormatTime(since), failing)})
	}
	s.wakeMaintenance()
}

// recordFailure records a failed snapshot. Of consecutive failures, only the first goes into the history. order is the number of the
// operator's request, or 0.
func (s *Service) recordFailure(err error, order uint64) {
	s.config.Logger.Error("snapshot failed", "error", err)
	now := time.Now()
	s.mu.Lock()
	first := s.failures == 0
	if first {
		s.failedFirst = now
	}
	s.failures++
	s.failedAt, s.failing = now, cause.Plain(err).Error()
	s.finishRequestLocked(order, err.Error())
	s.mu.Unlock()
	if first {
		s.queueEvent(wire.Event{What: "snapshot", Outcome: "failed: " + err.Error(), Why: "it is retried"})
	}
}

// finishRequestLocked marks the operator's snapshot request with the number order as done; 0 is ignored. why is its error, or "".
func (s *Service) finishRequestLocked(order uint64, why string) {
	if order != 0 {
		s.done, s.doneWhy = order, why
	}
}

// surveyStores lists the backups in all stores again. If no store answers, the service keeps the newest snapshot that it knew.
func (s *Service) surveyStores(ctx context.Context) {
	s.surveying <- struct{}{} // an older survey must not replace a newer one
	defer func() { <-s.surveying }()
	survey := s.config.Work.Survey(ctx)
	if ctx.Err() != nil {
		return
	}
	if survey.At = time.Now(); survey.Bases == nil {
		survey.Bases = map[string]*RestoreStart{}
	}
	answered := len(survey.Stores) == 0
	for _, store := range survey.Stores {
		answered = answered || store.Error == ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.survey.Newest; old != nil && (survey.Newest == nil || survey.Newest.Started.Before(old.Started)) && !answered {
		survey.Newest, survey.PhysicalBegan = old, s.survey.PhysicalBegan
	}
	for _, store := range survey.Stores { // the age of what it had must go on growing, for alerts depend on it
		if old := s.survey.Bases[store.Name]; store.Error != "" && survey.Bases[store.Name] == nil && old != nil {
			survey.Bases[store.Name] = old
		}
	}
	if old := s.survey.Drill; old != nil && (survey.Drill == nil || survey.Drill.At.Before(old.At)) { // its report could not be stored
		survey.Drill = old
	}
	s.survey = survey.acrossOutages(s.survey)
	s.surveyed = s.surveyed || answered
}

// shipFailureGrace is how long binary log shipping may fail before that is recorded in the history.
const shipFailureGrace = time.Minute

// shipLoop continuously copies (ships) the binary log to a store, and retries after a failure.
func (s *Service) shipLoop(ctx context.Context, store string) {
	for ; ctx.Err() == nil; retry.Sleep(ctx, 5*tickInterval) {
		err := s.config.Work.Ship(ctx, store, s.chain, func(now Shipped) { s.recordShipped(store, now) })
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errors.New("it ended by itself")
		}
		s.recordShipFailure(store, err)
	}
}

// recordShipped records the progress of binary log shipping to a store. It reports new gaps in the log, new backup timelines, and the end
// of a failure.
func (s *Service) recordShipped(store string, now Shipped) {
	if now.Unavailable != nil {
		s.recordShipFailure(store, now.Unavailable)
		return
	}
	s.mu.Lock()
	ship, t := s.ships[store], now.Timeline
	forked := t.Number != ship.Timeline.Number && store == s.config.Stores[0] && s.survey.Newest != nil && s.survey.Newest.Timeline != t.Number
	_, gap := recoveryPoint(s.survey.Bases[store], now)
	noted, err, since, isNew := ship.noted, ship.err, ship.since, gap != "" && gap != ship.gap
	fell := now.Behind != "" && now.Behind != ship.Behind && store == s.config.Stores[0]
	*ship = shipState{Shipped: now, known: true, gap: gap}
	s.mu.Unlock()
	if forked && t.Why != "" {
		s.queueEvent(wire.Event{What: "ship", Outcome: "done", Why: fmt.Sprintf("timeline %d of the backups begins: %s", t.Number, t.Why)})
	}
	if fell {
		s.config.Logger.Warn("the recovery point does not follow the master", "server", s.config.Server, "why", now.Behind)
	}
	if isNew {
		s.config.Logger.Warn("binary log has a gap", "store", store, "gap", gap)
		s.queueEvent(wire.Event{What: "ship", Outcome: "failed: there is a gap before what is shipped now: " + gap, Why: "to " + store})
	}
	if err != "" {
		s.config.Logger.Info("binary log is shipped again", "store", store)
	}
	if noted {
		s.queueEvent(wire.Event{What: "ship", Outcome: "done", Why: fmt.Sprintf("to %s; since %s: %s", store, topology.FormatTime(since), err)})
	}
}

// recordShipFailure records that shipping to a store failed. A lasting failure goes into the history once.
func (s *Service) recordShipFailure(store string, err error) {
	now := time.Now()
	s.mu.Lock()
	ship := s.ships[store]
	if ship.err == "" {
		ship.since = now
	}
	first := ship.err == ""
	ship.err, ship.away, ship.known = err.Error(), errors.Is(err, object.ErrUnavailable), true
	tell := !ship.noted && now.Sub(ship.since) >= shipFailureGrace
	ship.noted = ship.noted || tell
	s.mu.Unlock()
	if first {
		s.config.Logger.Warn("binary log is not shipped", "store", store, "error", err)
	}
	if tell {
		s.queueEvent(wire.Event{What: "ship", Outcome: "failed: " + err.Error(), Why: "to " + store})
	}
}
