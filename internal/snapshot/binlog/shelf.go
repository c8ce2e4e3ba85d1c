package binlog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// segmentIndex is a listing of the binary log segments in one store, with its idle markers.
type segmentIndex struct {
	snapshot.NamedStore
	codec   *snapshot.Codec
	product string

	ids         []SegmentID
	written     map[uint64]time.Time  // when each timeline's last segment was written
	idleMarkers map[uint64]idleMarker // by timeline
	retractions []retraction          // the GTIDs that releases before 0.3.0 withdrew from the log
}

// readIndex lists the segments in a store, and reads each timeline's idleMarker. It reads the markers first, so that none is ahead of the
// listing.
func readIndex(ctx context.Context, r *snapshot.Repository, p snapshot.NamedStore, timelines []snapshot.Timeline) (s *segmentIndex,
	err error) {
	s = &segmentIndex{NamedStore: p, codec: r.Codec, product: r.Product, idleMarkers: map[uint64]idleMarker{}}
	for _, t := range timelines {
		if s.idleMarkers[t.Number], err = lastIdleMarker(ctx, p.Store, r.Product, t.Number); err != nil {
			return nil, err
		}
	}
	if s.retractions, err = readRetractions(ctx, p.Store, r.Product); err != nil {
		return nil, err
	}
	s.ids, s.written, err = listWithTimes(ctx, p.Store, r.Product)
	return s, err
}

// readIndexes lists the segments in every reachable store, in the order of the stores. It fails if none is reachable. skipped has the
// errors of the unreachable stores.
func readIndexes(ctx context.Context, r *snapshot.Repository, timelines []snapshot.Timeline) (all []*segmentIndex, skipped []error,
	err error) {
	all, skipped = make([]*segmentIndex, len(r.Stores)), make([]error, len(r.Stores))
	var opening sync.WaitGroup
	for i, p := range r.Stores {
		opening.Go(func() {
			if s, err := readIndex(ctx, r, p, timelines); err != nil {
				skipped[i] = storeError(p.Name, err)
			} else {
				all[i] = s
			}
		})
	}
	opening.Wait()
	skipped = slices.DeleteFunc(skipped, func(err error) bool { return err == nil })
	if all = slices.DeleteFunc(all, func(s *segmentIndex) bool { return s == nil }); len(all) == 0 {
		return nil, nil, errors.Join(skipped...)
	}
	return all, skipped, nil
}

// storeError prefixes err with the name of the store.
func storeError(name string, err error) error { return fmt.Errorf("store %s: %w", name, err) }

// segmentsOf returns the binary log segments of one timeline.
func (s *segmentIndex) segmentsOf(timeline uint64) []SegmentID {
	from := sort.Search(len(s.ids), func(i int) bool { return s.ids[i].Timeline >= timeline })
	to := sort.Search(len(s.ids), func(i int) bool { return s.ids[i].Timeline > timeline })
	return s.ids[from:to]
}

// header reads the header of the binary log segment id from the store.
func (s *segmentIndex) header(ctx context.Context, id SegmentID) (Segment, error) {
	return GetHeader(ctx, s.Store, s.codec, s.product, id)
}

// headersTried is how many neighbours of an unreadable segment are tried in its place.
const headersTried = 8

// lastHeader returns the header of the last readable segment in ids. It returns false if none near the end is readable.
func (s *segmentIndex) lastHeader(ctx context.Context, ids []SegmentID) (Segment, bool, error) {
	for _, id := range slices.Backward(ids[max(0, len(ids)-headersTried):]) {
		if header, err := s.header(ctx, id); !isUnreadable(err) {
			return header, err == nil, err
		}
	}
	return Segment{}, false, nil
}

// search returns the index of the first segment in ids for which tooLate is true. It skips unreadable ones, which may not be needed.
func (s *segmentIndex) search(ctx context.Context, ids []SegmentID, tooLate func(Segment) bool) (at int, failure error) {
	at = sort.Search(len(ids), func(i int) bool {
		if failure != nil {
			return true
		}
		for _, id := range ids[i:min(len(ids), i+headersTried)] { // the next readable one is later still
			if header, err := s.header(ctx, id); !isUnreadable(err) {
				failure = err
				return err != nil || tooLate(header)
			}
		}
		return i+headersTried >= len(ids)
	})
	return at, failure
}

// findStart returns the index in ids at which reading must start: the last segment for which tooLate is false, or the one in which that
// segment's first transaction began.
func (s *segmentIndex) findStart(ctx context.Context, ids []SegmentID, tooLate func(Segment) bool) (int, error) {
	after, failure := s.search(ctx, ids, tooLate)
	for first := after - 1; first > 0 && failure == nil; first-- {
		header, err := s.header(ctx, ids[first])
		switch {
		case isUnreadable(err): // the next segment tells whether it is needed
			return min(first+1, after-1), nil
		case err == nil && (!header.Continues || first < after-1 && !header.GTIDs.Empty()):
			return first, nil
		}
		failure = err
	}
	return 0, failure
}

// lostGTIDs returns the GTIDs of set that are not part of backup timeline t: lost in a promotion, errant, or withdrawn by an old release.
// set was seen in the segment in, at the time at.
func (s *segmentIndex) lostGTIDs(t snapshot.Timeline, in Segment, at time.Time, set gtidset.Set) gtidset.Set {
	lost := snapshot.Diverged(t.Cuts, snapshot.Sighting{Epoch: in.Epoch, At: at, UUID: in.UUID}, set).Union(set.Common(in.Errant))
	for _, r := range s.retractions {
		if t.Number == snapshot.FirstTimeline && in.Seq < r.Before {
			lost = lost.Union(set.Common(r.GTIDs))
		}
	}
	return lost
}

// leastAhead segments are read at once, for each may take 16 MiB. A log of small ones is bound by the store's latency, so each small one
// allows one more, up to mostAhead.
const leastAhead, mostAhead, smallSegment = 4, 16, 4 << 20

// segmentRef identifies a segment and the store to read it from.
type segmentRef struct {
	index *segmentIndex
	id    SegmentID
}

// refs pairs each segment ID with this index, so that the segment can be read from its store.
func (s *segmentIndex) refs(ids []SegmentID) []segmentRef {
	places := make([]segmentRef, len(ids))
	for i, id := range ids {
		places[i] = segmentRef{s, id}
	}
	return places
}

// readSegments returns an iterator over the segments in order, and prefetches the next few.
func readSegments(ctx context.Context, places []segmentRef) iter.Seq2[Segment, error] {
	type result struct {
		segment Segment
		err     error
	}
	return func(yield func(Segment, error) bool) {
		var reading sync.WaitGroup
		defer reading.Wait()
		ctx, cancel := context.WithCancel(object.Patiently(ctx))
		defer cancel()
		var coming []chan result
		readAhead := leastAhead
		for next := 0; next < len(places) || len(coming) > 0; coming = coming[1:] {
			for ; next < len(places) && len(coming) < readAhead; next++ {
				p, done := places[next], make(chan result, 1)
				coming = append(coming, done)
				reading.Go(func() {
					segment, err := GetSegment(ctx, p.index.Store, p.index.codec, p.index.product, p.id)
					done <- result{segment, err}
				})
			}
			r := <-coming[0]
			if readAhead = min(readAhead+1, mostAhead); len(r.segment.Events) > smallSegment {
				readAhead = leastAhead
			}
			if !yield(r.segment, r.err) {
				return
			}
		}
	}
}
