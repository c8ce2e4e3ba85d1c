package binlog

import (
	"context"
	"errors"
	"sort"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Span is a gapless part of a store's binary log. Replaying it takes a server from GTID set From to To. To is what the master had at Until.
type Span struct {
	From, To gtidset.Set
	Until    time.Time
}

// Extent describes which parts of the binary log a store holds, from its listing and a few headers. Damage in the other segments is found
// only by Scrub, which reads them.
type Extent struct {
	Spans []Span // the gapless parts
	Marks Marks
	// Encrypted and Plain are true if encrypted and unencrypted segments were found, respectively.
	Encrypted, Plain bool
	// Untold is true if some segments do not record the log's gaps: those of releases before 0.3.0, and unreadable ones.
	Untold bool
	// Damaged is when Scrub last found damage in this log, or zero. The log is then usable only with snapshots that began later.
	Damaged time.Time
}

// ReadExtent returns which parts of the binary log store p holds for a backup timeline and its ancestors (line). Its Marks are for
// snapshots with the GTIDs of starts.
func ReadExtent(ctx context.Context, r *snapshot.Repository, p snapshot.NamedStore, line snapshot.Lineage,
	starts ...gtidset.Set) (Extent, error) {
	s, err := readIndex(ctx, r, p, line)
	if err != nil {
		return Extent{}, storeError(p.Name, err)
	}
	m := &extentBuilder{index: s, line: line, headers: map[SegmentID]Segment{}}
	for at, t := range line {
		for ids := s.segmentsOf(t.Number); len(ids) > 0 && m.failure == nil; {
			ids = ids[m.addSpan(ctx, at, ids):]
		}
		if note := s.idleMarkers[t.Number]; !note.At.IsZero() && m.inherits(at, note.GTIDs) {
			m.Spans = append(m.Spans, Span{From: note.GTIDs, To: note.GTIDs, Until: note.At})
		}
	}
	if m.addMarks(ctx, starts); m.failure != nil {
		return Extent{}, storeError(p.Name, m.failure)
	}
	return m.Extent, nil
}

// extentBuilder holds the state of one call of ReadExtent, which finds the parts of the binary log that a store holds.
type extentBuilder struct {
	Extent
	index   *segmentIndex
	line    snapshot.Lineage // the timeline, with its ancestors
	headers map[SegmentID]Segment
	failure error
}

// header returns a segment's header from a cache or the store, or the zero value if it is unreadable.
func (m *extentBuilder) header(ctx context.Context, id SegmentID) Segment {
	header, known := m.headers[id]
	if known || m.failure != nil {
		return header
	}
	header, err := m.index.header(ctx, id)
	switch {
	case err == nil && !header.Closed.IsZero():
		m.Encrypted, m.Plain = m.Encrypted || header.encrypted, m.Plain || !header.encrypted
	case errors.Is(err, snapshot.ErrNoIdentity):
		m.Encrypted = true
	case err != nil && !isUnreadable(err):
		m.failure = err
	}
	m.headers[id] = header
	return header
}

// inherits reports whether all later timelines took over set, which belongs to m.line[at].
func (m *extentBuilder) inherits(at int, set gtidset.Set) bool {
	return m.line.Inherited(at, set).Equal(set)
}

// addSpan records the gapless part of the log that starts at ids[0], on backup timeline m.line[at]. It returns the segments consumed.
func (m *extentBuilder) addSpan(ctx context.Context, at int, ids []SegmentID) int {
	count := func(in int, belongs func(Segment) bool) int {
		return sort.Search(in, func(i int) bool { return !belongs(m.header(ctx, ids[i])) })
	}
	first := m.header(ctx, ids[0])
	if first.Closed.IsZero() {
		m.Untold = true
		return max(1, count(len(ids), func(s Segment) bool { return s.Closed.IsZero() }))
	}
	numbered := sort.Search(len(ids), func(i int) bool { return ids[i].Seq != ids[0].Seq+uint64(i) })
	n := max(1, count(numbered, func(s Segment) bool { return !s.Closed.IsZero() && s.Run.Needs.Equal(first.Run.Needs) }))
	span := Span{From: first.Previous, To: m.line.Inherited(at, m.header(ctx, ids[n-1]).gtidsAtEnd())}
	if first.Continues {
		span.From = first.gtidsAtEnd()
	}
	kept := n
	if !m.inherits(at, m.header(ctx, ids[n-1]).gtidsAtEnd()) {
		kept = count(n, func(s Segment) bool { return m.inherits(at, s.gtidsAtEnd()) })
	}
	if kept > 0 {
		span.Until = m.header(ctx, ids[kept-1]).completeUntil()
	}
	if kept == n && n < numbered { // the mark of the gap after it
		span.Until = Later(span.Until, m.header(ctx, ids[n]).Run.Until)
	}
	span.From = m.line.Inherited(at, span.From)
	m.Spans = append(m.Spans, span)
	return n
}
