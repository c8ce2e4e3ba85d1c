package take

import (
	"context"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/sketch"
)

// minSharedBytes is the size below which a table that is read is simply stored again.
const minSharedBytes = 32 << 10

// tally adds up the rows that several goroutines read of one table, and sketches them.
type tally struct {
	table *snapshot.Table

	mu     sync.Mutex
	totals snapshot.TableSummary
	sketch *sketch.Sketch // nil if none is wanted
}

// newTally returns a tally whose sketch suffices for so many rows and bytes. A table that is small, has no key or is locked while it is
// read gets no sketch.
func newTally(t *snapshot.Table, rows, bytes int64) *tally {
	y := &tally{table: t, totals: snapshot.TableSummary{TableID: t.ID()}}
	if len(t.Key) > 0 && t.IsInnoDB() && bytes >= minSharedBytes {
		y.sketch = sketch.New(rows, bytes)
	}
	return y
}

// add counts rows in the form of a chunk, and returns their hash.
func (y *tally) add(plain []byte) (sum snapshot.Sum, err error) {
	var marks []byte
	var rows, bytes int64
	keys := NewKeyEncoder(y.table)
	err = snapshot.EachRow(plain, func(row []byte) error {
		hash := snapshot.HashRow(row)
		sum.Join(hash)
		if rows, bytes = rows+1, bytes+int64(len(row)); y.sketch == nil {
			return nil
		}
		key, err := keys.Of(row)
		marks = sketch.AppendMark(marks, sketch.Mark{Hash: hash.Short(), Key: key})
		return err
	})
	if err != nil {
		return sum, err
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	y.totals.Rows, y.totals.Bytes = y.totals.Rows+rows, y.totals.Bytes+bytes
	y.totals.Sum.Join(sum)
	return sum, sketch.EachMark(marks, y.sketch.Toggle)
}

// storeSketch stores the sketch of a table that was read to its end. It returns nil if there is none.
func (y *tally) storeSketch(ctx context.Context, packer *snapshot.Packer) (*snapshot.Sketch, error) {
	if y.sketch == nil {
		return nil, nil
	}
	y.sketch.Shrink(y.totals.Rows, y.totals.Bytes)
	ref, err := packer.Add(ctx, y.sketch.Bytes())
	return &snapshot.Sketch{Cells: ref}, err
}

// recordMarks adds the marks of changed rows to the table's sketch, if it has one.
func (p *ParentTable) recordMarks(ctx context.Context, packer *snapshot.Packer, rows map[string]RowChange) (err error) {
	if p.Data.Sketch == nil {
		return nil
	}
	var marks []byte
	for key, row := range rows {
		var now snapshot.Sum
		if row.Now != nil {
			now.Add(row.Now)
		}
		for _, version := range []snapshot.Sum{row.Sum, now} {
			if row.Sum != now && version != (snapshot.Sum{}) {
				marks = sketch.AppendMark(marks, sketch.Mark{Hash: version.Short(), Key: []byte(key)})
			}
		}
	}
	p.Data.Sketch, err = withMarks(ctx, packer, p.Data.Sketch, marks)
	return err
}

// withMarks stores a list of marks, and returns a copy of s that has it.
func withMarks(ctx context.Context, packer *snapshot.Packer, s *snapshot.Sketch, marks []byte) (*snapshot.Sketch, error) {
	if len(marks) == 0 {
		return s, nil
	}
	ref, err := packer.Add(ctx, marks)
	return &snapshot.Sketch{Cells: s.Cells, Changes: append(slices.Clip(s.Changes), ref)}, err
}

// isWorn reports whether a new sketch pays: there is none, or its changes cost more to read than its cells.
func isWorn(s *snapshot.Sketch) bool {
	const requestCost = 4 << 10
	if s == nil {
		return true
	}
	cost := int64(0)
	for _, ref := range s.Changes {
		cost += max(ref.Bytes, requestCost)
	}
	return cost > max(s.Cells.Bytes, 16*requestCost)
}
