package binlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// ScanRequest says which part of the stored log to read.
type ScanRequest struct {
	Repository *snapshot.Repository
	// Timeline is the one to follow, with its ancestors up to their forks. 0 means the current one.
	Timeline uint64
	// Since and Until bound the times of commit. Zero is no bound.
	Since, Until time.Time
}

// Scanned is the result of a Scan: the time range of the log, its gaps, and the transactions that were left out.
type Scanned struct {
	Timeline snapshot.Timeline
	// Begins is when the oldest stored transaction was committed. Ends is the time up to which the log was shipped.
	Begins, Ends time.Time
	// Gaps are sentences on what is missing or damaged in the part that was read.
	Gaps []string
	// LeftOut are transactions in that part that the master does not have. They were not yielded.
	LeftOut topology.GTIDSet
}

// Scan calls yield with the events of a timeline's stored log. Unlike History.Play, it needs no snapshot and continues after a gap. A
// partly shipped transaction has no last event: the next one begins without it.
func Scan(ctx context.Context, r ScanRequest, yield func(Event) error) (Scanned, error) {
	line, err := r.Repository.Lineage(ctx, r.Timeline)
	if err != nil {
		return Scanned{}, err
	}
	shelves, skipped, err := openShelves(ctx, r.Repository, line)
	if err != nil {
		return Scanned{}, err
	}
	s := &scan{ScanRequest: r, Scanned: Scanned{Timeline: line.Last()}, line: line, yield: yield}
	for _, err := range skipped {
		s.Gaps = append(s.Gaps, err.Error())
	}
	for at := range line {
		if err := s.timeline(ctx, shelves, at); err != nil && !errors.Is(err, errStop) {
			return s.Scanned, err
		}
	}
	return s.Scanned, nil
}

// scan holds the state of one call of Scan.
type scan struct {
	ScanRequest
	Scanned
	line  snapshot.Lineage
	yield func(Event) error
	met   topology.GTIDSet
}

// timeline reads one timeline in the store that has the most of it.
func (s *scan) timeline(ctx context.Context, shelves []*shelf, at int) error {
	t, best, most := s.line[at], shelves[0], Segment{}
	for _, shelf := range shelves {
		last, found, err := shelf.headerUpTo(ctx, shelf.of(t.Number))
		if err != nil {
			return inStore(shelf.Name, err)
		}
		if found && last.whole().Count() > most.whole().Count() {
			best, most = shelf, last
		}
	}
	ids := best.of(t.Number)
	if len(ids) == 0 {
		return nil
	}
	if oldest, err := best.header(ctx, ids[0]); err == nil && s.Begins.IsZero() {
		s.Begins = oldest.First
	}
	s.Ends = Later(most.until(), best.notes[t.Number].At)
	first, err := best.first(ctx, ids, func(header Segment) bool {
		return s.Since.IsZero() || !Later(header.First, header.Tip.Committed).Before(s.Since)
	})
	if err != nil {
		return inStore(best.Name, err)
	}
	return s.segments(ctx, best, ids[first:], at)
}

// segments yields the wanted events of some segments of one store, and records the gaps between them.
func (s *scan) segments(ctx context.Context, from *shelf, ids []SegmentID, at int) error {
	var current Event // the first of the transaction that is being yielded
	named := false    // the gap before the next segment has its sentence
	for segment, err := range read(ctx, from.at(ids)) {
		if unreadable(err) && !errors.Is(err, snapshot.ErrSealed) {
			s.Gaps, current, named = append(s.Gaps, inStore(from.Name, err).Error()), Event{}, true
			continue
		} else if err != nil {
			return inStore(from.Name, err)
		}
		previous := s.line.Inherited(at, segment.Previous)
		if missing := previous.Minus(s.met); !missing.Empty() && !s.met.Empty() && !named {
			s.Gaps = append(s.Gaps, fmt.Sprintf("%s is missing before %s: %s", missing, segment.Key(segment.Product),
				cmp.Or(segment.Gap, "no segment has them")))
			current = Event{}
		}
		s.met, named = s.met.Union(previous), false
		err = segment.Each(func(e Event) error {
			if e.Begins {
				if s.isLate(e) && !segment.Local.Contains(e.GTID) {
					return errStop
				}
				if current = e; !s.wants(from, segment, at, e) {
					current = Event{}
				}
			}
			if !current.Begins && !e.Format {
				return nil
			}
			if e.Ends {
				s.met = s.met.Union(current.GTID)
			}
			return s.yield(e)
		})
		if err != nil {
			return err
		}
		s.met = s.met.Union(s.line.Inherited(at, segment.GTIDs))
	}
	return nil
}

func (s *scan) isLate(e Event) bool { return !s.Until.IsZero() && e.Committed.After(s.Until) }

// wants reports whether the transaction that begins with e is in the time range, is new, and belongs to the scanned history.
func (s *scan) wants(from *shelf, segment Segment, at int, e Event) bool {
	switch {
	case e.Committed.Before(s.Since) || s.isLate(e) || s.met.Contains(e.GTID):
		return false
	case !from.lost(s.line[at], segment, e.Committed, e.GTID).Empty():
		s.LeftOut = s.LeftOut.Union(e.GTID)
		return false
	}
	return !s.line.Inherited(at, e.GTID).Empty()
}
