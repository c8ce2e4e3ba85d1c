package binlog

import (
	"context"
	"sort"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Work is what a replay of some binary log costs, besides its commits. It has numbers only, for a segment's header is not encrypted.
type Work struct {
	// Bytes is the size of the events, uncompressed.
	Bytes int64 `json:"bytes,omitempty"`
	// StatementMs is how long statements such as ALTER TABLE ran on the master.
	StatementMs int64 `json:"statementMs,omitempty"`
	// ScannedBytes are read page by page: to rebuild a table, or to find the changed rows of one without an index.
	ScannedBytes int64 `json:"scannedBytes,omitempty"`
}

// Plus returns the sum.
func (w Work) Plus(other Work) Work {
	return Work{w.Bytes + other.Bytes, w.StatementMs + other.StatementMs, w.ScannedBytes + other.ScannedBytes}
}

// IsLong reports whether a statement has certainly run for a while: its start is known only to the second.
func (w Work) IsLong() bool { return w.StatementMs > 600 }

// Mark is a place in one store's log, with the work of all segments before it. Releases up to 0.6.0 counted none.
type Mark struct {
	GTIDs gtidset.Set
	Work  Work
}

// Marks are places in one store's log, in its order. The last is the end.
type Marks []Mark

// Since returns the work from the last mark that a snapshot with these GTIDs holds, or else from the first, to the end.
func (m Marks) Since(has gtidset.Set) Work {
	if len(m) == 0 {
		return Work{}
	}
	from, to := m[max(0, sort.Search(len(m), func(i int) bool { return !has.Contains(m[i].GTIDs) })-1)].Work, m[len(m)-1].Work
	return Work{max(0, to.Bytes-from.Bytes), max(0, to.StatementMs-from.StatementMs), max(0, to.ScannedBytes-from.ScannedBytes)}
}

// addMarks marks the end of the log, and the segments at which a replay on each of starts would begin.
func (m *extentBuilder) addMarks(ctx context.Context, starts []gtidset.Set) {
	var ids []SegmentID
	for _, t := range m.line {
		ids = append(ids, m.index.segmentsOf(t.Number)...)
	}
	markAfter := func(count int) (Mark, bool) {
		s := m.header(ctx, ids[max(0, count-1)])
		mark := Mark{s.gtidsAtEnd(), s.WorkBefore.Plus(s.Work)}
		if count == 0 {
			mark = Mark{s.Previous, s.WorkBefore}
		}
		for at, t := range m.line {
			if t.Number == s.Timeline {
				mark.GTIDs = m.line.Inherited(at, mark.GTIDs)
			}
		}
		return mark, s.Seq != 0
	}
	if len(ids) == 0 || len(starts) == 0 {
		return
	}
	counts := []int{len(ids)}
	for _, has := range starts {
		counts = append(counts, sort.Search(len(ids), func(i int) bool {
			mark, readable := markAfter(i + 1)
			// The beginning of a large transaction adds no GTID, and is work too.
			return readable && (!has.Contains(mark.GTIDs) || mark.GTIDs.Contains(has) && m.header(ctx, ids[i]).Unfinished != "")
		}))
	}
	sort.Ints(counts)
	for _, count := range counts {
		if mark, readable := markAfter(count); readable {
			m.Marks = append(m.Marks, mark)
		}
	}
}
