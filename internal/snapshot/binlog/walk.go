package binlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// historyWalker reads the segments of a backup timeline and its ancestors in order, and collects the requested transactions in a History.
type historyWalker struct {
	HistoryRequest
	h       *History
	indexes []*segmentIndex

	at    int         // the index in Lineage of the timeline being read
	seen  gtidset.Set // From, and all that was taken or left out
	ended bool        // the target is reached
	open  *openTransaction
}

// openTransaction is a transaction whose last event has not been read yet.
type openTransaction struct {
	gtid      gtidset.Set
	committed time.Time
	began     int // the index in History.steps of its first segment
	events    int
	// suspect is true if a promotion lost this GTID. The transaction still counts if it is empty, because a master fills such GTIDs with empty
	// transactions.
	suspect bool
	// local is true if the backed-up replica itself committed the transaction, so that its time says nothing about the master.
	local bool
}

// emptyTransactionEvents is the number of events in an empty transaction: GTID, BEGIN and COMMIT.
const emptyTransactionEvents = 3

// errStop ends the reading of a timeline: at the requested point, or where the next timeline branches off.
var errStop = errors.New("nothing more is wanted")

// readLineage reads the binary log of each timeline in order, from the snapshot's to the last.
func (w *historyWalker) readLineage(ctx context.Context) error {
	from := max(w.FromTimeline, snapshot.FirstTimeline)
	first := slices.IndexFunc(w.Lineage, func(t snapshot.Timeline) bool { return t.Number == from })
	if first < 0 {
		return fmt.Errorf("%w: timeline %d does not descend from timeline %d", ErrHistory, w.Lineage.Last().Number, from)
	}
	var stuck error // a later timeline may hold what an ancestor lacks
	for w.at = first; w.at < len(w.Lineage); w.at++ {
		err := w.readTimeline(ctx)
		if w.ended {
			return nil
		}
		if stuck = cmp.Or(stuck, err); err != nil && w.onLastTimeline() {
			return stuck
		}
	}
	w.at--
	if err := w.checkEnd(); err != nil {
		return cmp.Or(stuck, err)
	}
	return nil
}

// onLastTimeline reports whether the walk has reached the newest backup timeline that it covers.
func (w *historyWalker) onLastTimeline() bool { return w.at == len(w.Lineage)-1 }

// atFork reports whether the walk has reached the point at which the next backup timeline branches off the one being read.
func (w *historyWalker) atFork() bool {
	return !w.onLastTimeline() && w.seen.Contains(w.Lineage.Inherited(w.at, w.Lineage[w.at+1].Fork))
}

// readTimeline reads the current backup timeline's log from each store in turn, until none adds anything. It fails if a store is known to
// hold more.
func (w *historyWalker) readTimeline(ctx context.Context) error {
	defer w.applyIdleMarkers()
	failures, someWhole := make([]error, len(w.indexes)), false
	for i, idle := 0, 0; idle < len(w.indexes); i = (i + 1) % len(w.indexes) {
		before := w.seen
		err := w.readStore(ctx, w.indexes[i])
		if errors.Is(err, errStop) || w.atFork() {
			w.recordSkipped(failures)
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if idle++; !before.Equal(w.seen) {
			idle = 1
		}
		if err != nil {
			failures[i] = storeError(w.indexes[i].Name, err)
		}
		someWhole = someWhole || err == nil
	}
	for i, s := range w.indexes {
		behind, err := w.storeHasMore(ctx, s)
		if err != nil && failures[i] == nil {
			failures[i] = storeError(s.Name, err)
		}
		if behind || failures[i] != nil && !someWhole {
			return failures[i]
		}
	}
	w.recordSkipped(failures)
	return nil
}

// applyIdleMarkers advances History.Until to the latest time at which a store recorded its log as complete, if all transactions of that
// record have been read.
func (w *historyWalker) applyIdleMarkers() {
	t := w.Lineage[w.at]
	for _, s := range w.indexes {
		if note := s.idleMarkers[t.Number]; w.seen.Contains(note.GTIDs) && w.Lineage.Inherited(w.at, note.GTIDs).Equal(note.GTIDs) {
			w.h.Until = Later(w.h.Until, note.At)
		}
	}
}

// recordSkipped adds to History.Skipped the failures that another store made up for.
func (w *historyWalker) recordSkipped(failures []error) {
	w.h.Skipped = append(w.h.Skipped, slices.DeleteFunc(failures, func(err error) bool { return err == nil })...)
}

// storeHasMore reports whether store s records transactions of the current backup timeline that the walk has not read. True comes with an
// ErrHistory that names them, for the caller to report. An error with false means that s could not be read.
func (w *historyWalker) storeHasMore(ctx context.Context, s *segmentIndex) (bool, error) {
	t := w.Lineage[w.at]
	last, _, err := s.lastHeader(ctx, s.segmentsOf(t.Number))
	if err != nil {
		return false, err
	}
	if missing := w.missingGTIDs(s, last, last.gtidsAtEnd().Union(s.idleMarkers[t.Number].GTIDs)); !missing.Empty() {
		return true, fmt.Errorf("%w: %s were shipped, and no segment has them", ErrHistory, missing)
	}
	return false, nil
}

// clockSlack is how far the clock of a store may be behind that of a master.
const clockSlack = time.Minute

// checkNewest returns an error for each store whose newest segment cannot be read, for nothing else tells what it holds. That does not
// matter if the history is known to be complete until after the segment was written.
func (w *historyWalker) checkNewest(ctx context.Context) (unread []error) {
	timeline := w.Lineage.Last().Number
	for _, s := range w.indexes {
		ids := s.segmentsOf(timeline)
		if len(ids) == 0 || Later(w.h.Until, w.FromPoint).After(s.written[timeline].Add(clockSlack)) {
			continue
		}
		if _, err := s.header(ctx, ids[len(ids)-1]); err != nil {
			unread = append(unread, storeError(s.Name, err))
		}
	}
	return unread
}

// missingGTIDs returns the GTIDs of set that belong to the history and have not been read. set comes from the segment in, of store s.
func (w *historyWalker) missingGTIDs(s *segmentIndex, in Segment, set gtidset.Set) gtidset.Set {
	missing := w.Lineage.Inherited(w.at, set).Minus(w.seen)
	return missing.Minus(s.lostGTIDs(w.Lineage[w.at], in, Later(in.First, in.Tip.Committed), missing))
}

// checkEnd returns an error if the log has ended before the requested point.
func (w *historyWalker) checkEnd() error {
	t := w.Lineage.Last()
	switch missing := t.Fork.Minus(w.seen); {
	case !missing.Empty() && w.FromTimeline != t.Number:
		return fmt.Errorf("%w: timeline %d began with %s, and no segment has them", ErrHistory, t.Number, missing)
	case !w.h.LeftOut.Common(w.ToGTIDs.Union(w.Before)).Empty():
		return fmt.Errorf("%w: %s did not survive a promotion, or was written to the dump slave", ErrHistory,
			w.h.LeftOut.Common(w.ToGTIDs.Union(w.Before)))
	case !w.ToGTIDs.Empty() || !w.Before.Empty():
		return fmt.Errorf("%w: timeline %d does not hold %s", ErrHistory, t.Number, w.ToGTIDs.Union(w.Before).Minus(w.seen))
	case w.ToTime.After(w.h.Until) && w.h.Until.IsZero():
		return fmt.Errorf("%w: nothing was shipped after the snapshot", ErrHistory)
	case w.ToTime.After(w.h.Until):
		return fmt.Errorf("%w: it was shipped until %s", ErrHistory, w.h.Until.UTC().Format(time.RFC3339Nano))
	}
	return nil
}

// readStore reads one store's segments of the timeline, from the first that may hold something new.
func (w *historyWalker) readStore(ctx context.Context, s *segmentIndex) error {
	defer func() { w.open = nil }()
	ids, err := s.segmentsFrom(ctx, w.Lineage[w.at].Number, func(header Segment) bool {
		beyondFork := !w.Lineage.Inherited(w.at, header.Previous).Equal(header.Previous)
		return !w.missingGTIDs(s, header, header.Previous).Empty() || beyondFork && w.atFork()
	})
	if err != nil {
		return err
	}
	var before *Segment
	for segment, err := range readSegments(ctx, s.refs(ids)) {
		id := ids[0]
		ids = ids[1:]
		if errors.Is(err, snapshot.ErrNoIdentity) && w.needsNothingOf(ctx, s, id) { // the key was changed before the snapshot
			continue
		}
		if err == nil {
			err = w.checkNoGap(s, before, segment)
		}
		if err == nil {
			err = w.addSegment(s, segment)
		}
		if err != nil {
			return err
		}
		segment.Events = nil
		before = &segment
	}
	return nil
}

// needsNothingOf reports whether a segment's header shows that the snapshot has all of its transactions.
func (w *historyWalker) needsNothingOf(ctx context.Context, s *segmentIndex, id SegmentID) bool {
	header, err := s.header(ctx, id)
	return err == nil && w.From.Contains(header.gtidsAtEnd())
}

// checkNoGap checks that nothing is missing between segment and the one read before it (before, which may be nil). A gap after the
// requested time ends the walk.
func (w *historyWalker) checkNoGap(s *segmentIndex, before *Segment, segment Segment) error {
	key := segment.Key(segment.Product)
	if missing := w.missingGTIDs(s, segment, segment.Previous); !missing.Empty() {
		why := "no segment has them"
		switch {
		case before != nil && segment.Seq != before.Seq+1:
			why = fmt.Sprintf("segments %d to %d are missing", before.Seq+1, segment.Seq-1)
		case segment.Gap != "":
			why = segment.Gap
			if before != nil {
				w.h.Until = Later(w.h.Until, segment.Run.Until)
			}
		}
		if w.ended = !w.ToTime.IsZero() && !w.ToTime.After(w.h.Until); w.ended {
			return errStop
		}
		return fmt.Errorf("%w: %s is missing before %s: %s", ErrHistory, missing, key, why)
	}
	w.seen = w.seen.Union(w.Lineage.Inherited(w.at, segment.Previous))
	if segment.Continues && w.open != nil && (segment.Seq != before.Seq+1 || before.Unfinished == "") {
		return fmt.Errorf("%w: a part of %s is missing before %s", ErrHistory, w.open.gtid, key)
	}
	if !segment.Continues {
		w.open = nil // it is sent again, or was never completed
	}
	given := s.givenUp(segment, w.From)
	if !given.Empty() && !w.seen.Contains(segment.GTIDs) {
		return fmt.Errorf("%w: the snapshot holds %s, and %s goes on without them", ErrHistory, given, key)
	}
	return nil
}

// addSegment adds the requested transactions of one segment to the history.
func (w *historyWalker) addSegment(s *segmentIndex, segment Segment) error {
	w.h.steps = append(w.h.steps, historySegment{segmentRef: segmentRef{s, segment.SegmentID}})
	w.h.Segments++
	w.h.Bytes += int64(len(segment.Events))
	err := segment.Each(func(e Event) error {
		if e.Begins {
			if err := w.beginTransaction(s, segment, e); err != nil {
				return err
			}
		}
		if w.open == nil || e.Format {
			return nil
		}
		if w.open.events++; e.Ends {
			return w.endTransaction()
		}
		return nil
	})
	if step := w.h.steps[len(w.h.steps)-1]; w.open != nil || !step.begins.Empty() || !step.continues.Empty() {
		w.h.Work = w.h.Work.Plus(cmp.Or(segment.Work, Work{Bytes: int64(len(segment.Events))}))
	}
	switch {
	case err == nil && !w.seen.Contains(segment.GTIDs) && segment.Continues && !w.missingGTIDs(s, segment, segment.GTIDs).Empty():
		return fmt.Errorf("%w: %s continues a transaction whose beginning is missing", ErrHistory, segment.Key(segment.Product))
	case err != nil && !errors.Is(err, errStop):
		return fmt.Errorf("segment %s of the binary log: %w", segment.Key(segment.Product), err)
	}
	return err
}

// beginTransaction decides from a transaction's first event whether to read it, skip it or stop the walk.
func (w *historyWalker) beginTransaction(s *segmentIndex, segment Segment, e Event) error {
	w.open = nil
	t, late := w.Lineage[w.at], !w.ToTime.IsZero() && e.Committed.After(w.ToTime)
	lost, local := !s.lostGTIDs(t, segment, e.Committed, e.GTID).Empty(), segment.Local.Contains(e.GTID)
	switch {
	case w.Lineage.Inherited(w.at, e.GTID).Empty():
		if !lost && !local {
			return w.beyondFork(late)
		}
	case w.From.Contains(e.GTID) || w.h.GTIDs.Contains(e.GTID):
		if !local {
			w.h.Until = Later(w.h.Until, e.Committed)
		}
		return nil
	}
	if late && local { // earlier transactions of the master may follow it, or be missing
		w.seen = w.seen.Union(e.GTID)
		return nil
	}
	if w.ended = late || e.GTID.Equal(w.Before); w.ended {
		return errStop
	}
	w.open = &openTransaction{gtid: e.GTID, committed: e.Committed, began: len(w.h.steps) - 1, suspect: lost && !w.Diverged, local: local}
	return nil
}

// beyondFork skips a transaction that an ancestor timeline logged after the next timeline branched off, or stops the walk there. late is
// true if the transaction was committed after ToTime.
func (w *historyWalker) beyondFork(late bool) error {
	if w.onLastTimeline() { // it was shipped in doubt
		return nil
	}
	child := w.Lineage[w.at+1]
	switch wasCurrent := !w.ToTime.IsZero() && w.ToTime.Before(child.Began); {
	case !late && (child.Doubt != "" || !child.Skips.Empty()): // it is no other history, but a doubted copy of this one
	case wasCurrent && !late:
		w.h.Abandoned = w.Lineage[w.at].Number
	case wasCurrent && w.atFork():
		w.h.Until = Later(w.h.Until, w.ToTime)
	}
	if w.atFork() {
		return errStop
	}
	return nil
}

// endTransaction adds the open transaction to the history, unless it was lost in a promotion.
func (w *historyWalker) endTransaction() error {
	t, h := w.open, w.h
	w.open, w.seen = nil, w.seen.Union(t.gtid)
	if t.suspect && t.events > emptyTransactionEvents {
		h.LeftOut = h.LeftOut.Union(t.gtid)
		return nil
	}
	h.GTIDs, h.Last, h.Abandoned = h.GTIDs.Union(t.gtid), Later(h.Last, t.committed), 0
	if !t.local {
		h.Until = Later(h.Until, t.committed)
	}
	h.steps[t.began].begins = h.steps[t.began].begins.Union(t.gtid)
	for i := t.began + 1; i < len(h.steps); i++ {
		h.steps[i].continues = t.gtid
	}
	if w.ended = !w.ToGTIDs.Empty() && w.From.Union(h.GTIDs).Contains(w.ToGTIDs); w.ended {
		return errStop
	}
	return nil
}
