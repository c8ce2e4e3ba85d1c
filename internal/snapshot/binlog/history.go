package binlog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// ErrHistory means that the stored binary log does not reach the requested point.
var ErrHistory = errors.New("the stored binary log does not reach that point")

// ShortError means that the stored binary log ends before the requested point. It wraps ErrHistory or the error of a store.
type ShortError struct {
	error
	// Until is the latest time that a restore from the same snapshot can reach, zero if it is only the snapshot's.
	Until time.Time
}

// Unwrap returns the cause.
func (e *ShortError) Unwrap() error { return e.error }

// HistoryRequest selects the part of the stored binary log to replay: from a snapshot's GTIDs to a time, a GTID set or the end.
type HistoryRequest struct {
	Repository *snapshot.Repository
	// Lineage is the history to follow. Nil means the current timeline's.
	Lineage snapshot.Lineage
	// From is what the restored snapshot holds, and FromTimeline is the one that it is on.
	From         topology.GTIDSet
	FromTimeline uint64
	// At most one of: ToTime ends before the first transaction that was committed later; ToGTIDs ends as soon as all of these
	// are there; Before ends before this one transaction. Without any it goes to the end of what was shipped.
	ToTime  time.Time
	ToGTIDs topology.GTIDSet
	Before  topology.GTIDSet
	// Diverged also takes what did not survive a promotion, or was written to the dump slave.
	Diverged bool
}

// History is the part of the stored binary log that a restore replays, verified to be complete.
type History struct {
	steps []historySegment

	// GTIDs are its transactions, without those of From.
	GTIDs topology.GTIDSet
	// Last is when the latest of them was committed, zero without any.
	Last time.Time
	// Until is the time up to which it lacks nothing, zero if that is not known. It is set for a history that goes to the end.
	Until time.Time
	// Omit is what a Player leaves out of them.
	Omit Omit
	// LeftOut are transactions that did not survive a promotion, or were written to the dump slave.
	LeftOut topology.GTIDSet
	// Abandoned is an ancestor that had gone on beyond the fork at ToTime, while the lineage had not yet; 0 if there is none.
	Abandoned uint64
	// Rival is an earlier timeline that was still shipped beside this one until the end; 0 if there is none.
	Rival uint64
	// Skipped are the problems that another store made up for.
	Skipped []error
	// Segments and Bytes, of raw events, are how much is read.
	Segments int
	Bytes    int64
}

// historySegment is one segment of a History, with the transactions to replay from it.
type historySegment struct {
	segmentRef
	// begins are the transactions of the history that begin in it, and continues is the one that goes on in it.
	begins, continues topology.GTIDSet
}

// FindHistory reads the requested binary log once, so that no restore starts that cannot finish. Where one store's log ends or is
// damaged, it continues in another store. A ShortError says what is missing or damaged.
func FindHistory(ctx context.Context, r HistoryRequest) (*History, error) {
	if r.Lineage == nil {
		var err error
		if r.Lineage, err = r.Repository.Lineage(ctx, 0); err != nil {
			return nil, err
		}
	}
	if !r.ToGTIDs.Empty() && r.From.Contains(r.ToGTIDs) {
		return &History{}, nil
	}
	if !r.Before.Empty() && r.From.Contains(r.Before) {
		return nil, fmt.Errorf("%w: the snapshot holds %s already", ErrHistory, r.Before)
	}
	shelves, skipped, err := readIndexes(ctx, r.Repository, r.Lineage)
	if err != nil {
		return nil, err
	}
	w := &historyWalker{HistoryRequest: r, h: &History{Skipped: skipped}, indexes: shelves, seen: r.From}
	if err := w.readLineage(ctx); err != nil {
		return nil, &ShortError{err, w.h.Until}
	}
	w.h.Rival = findRivalTimeline(ctx, shelves[0], r.Lineage.Last())
	return w.h, nil
}

const (
	// rivalSlack is for how long a timeline must have been shipped alone to be the only living one.
	rivalSlack = time.Minute
	// lateSegmentGrace is how long after a fork the same service may still finish a segment of the parent.
	lateSegmentGrace = 10 * time.Second
)

// findRivalTimeline returns another timeline to which a second dump service shipped after t began and until t's last minute, or 0.
func findRivalTimeline(ctx context.Context, s *segmentIndex, t snapshot.Timeline) (number uint64) {
	if t.Number == snapshot.FirstTimeline {
		return 0
	}
	record, err := s.Store.List(ctx, snapshot.TimelineKey(s.product, t.Number))
	if err != nil || len(record) == 0 {
		return 0
	}
	since := Later(record[0].Modified.Add(lateSegmentGrace), Later(s.written[t.Number], s.idleMarkers[t.Number].At).Add(-rivalSlack))
	for other, written := range s.written {
		if other != t.Number && written.After(since) {
			number = max(number, other)
		}
	}
	return number
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Play calls yield with the history's events in order: for each segment the format description, then its transactions. It skips the
// transactions in has, and does not read segments that hold no others.
func (h *History) Play(ctx context.Context, has topology.GTIDSet, yield func(Event) error) error {
	var steps []historySegment
	var places []segmentRef
	for _, s := range h.steps {
		if s.begins, s.continues = s.begins.Minus(has), s.continues.Minus(has); !s.begins.Empty() || !s.continues.Empty() {
			steps, places = append(steps, s), append(places, s.segmentRef)
		}
	}
	for segment, err := range readSegments(ctx, places) {
		s := steps[0]
		steps = steps[1:]
		if err != nil {
			return storeError(s.index.Name, err)
		}
		wanted := !s.continues.Empty()
		err = segment.Each(func(e Event) error {
			if e.Begins {
				wanted = s.begins.Contains(e.GTID)
			}
			if !wanted && !e.Format {
				return nil
			}
			return yield(e)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// ReplayUser is the replication user of a server that replays stored binary log. It distinguishes that link from a chain's.
const ReplayUser = "replay"

// Player replays stored binary log into a restored server.
type Player interface {
	// Play returns when the server has executed all of the history, or cannot. The notes say what it left out.
	Play(ctx context.Context, r Replay) (notes []snapshot.Note, err error)
}
