package take

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// These constants weigh the methods of backing up a table; costs are in bytes. A byte that is read from the server counts twice, because it
// is also stored. A byte of a delta counts three times: it is stored, applied at each restore, and read again with its chunk.
const (
	readCost  = 2
	deltaCost = 3
	// rangeCost is the fixed cost of reading one more key range.
	rangeCost = 16 << 10
	// A table's deltas may be at most 1/maxDeltaShare the size of its chunks, and maxDeltas limits the number of small deltas, so that a
	// restore does not spend most of its time on them. A table that cannot be read in key ranges may have deltas as large as its chunks.
	maxDeltaShare = 2
	maxDeltas     = 64
	// bytesPerSmallDelta is the size of rows for which a large table may have one small delta: loading them takes longer than applying it.
	bytesPerSmallDelta = 128 << 10
)

// ParentTable is one table of the parent snapshot, with the changes that have been applied to it so far.
type ParentTable struct {
	Table   snapshot.Table
	Summary snapshot.TableSummary
	Data    snapshot.TableData
	// unchecked is true if the table's deltas do not record the rows that they replace, so their hashes cannot be added up.
	unchecked bool
	// settled is the backup method chosen for the changes so far, without its Rows. It is zero if there were no changes.
	settled TableChoice
	// stored is the table as the parent has it, without those changes.
	stored *ParentTable
}

// isFragmented reports whether the table's deltas slow a restore so much that a reading of all rows should store it anew.
func (p *ParentTable) isFragmented() bool {
	bytes := int64(0)
	for _, delta := range p.stored.Data.Deltas {
		bytes += delta.Raw()
	}
	return bytes > p.stored.Summary.Bytes/(2*maxDeltaShare) || p.stored.Data.Passes() > 1
}

// applyChoice updates the parent table with one batch of changes and its backup method (choice), so that the next batch can be planned.
// Changed rows that form a delta are stored at once; of other rows only the indexes of their chunks are kept. So memory does not grow with
// the number of changed rows.
func (p *ParentTable) applyChoice(ctx context.Context, packer *snapshot.Packer, choice TableChoice) error {
	if choice.Method == snapshot.ByDelta {
		deltas, err := WriteDelta(ctx, packer, choice.Rows)
		if err != nil {
			return fmt.Errorf("store the changed rows of %s: %w", p.Table.ID(), err)
		}
		if len(p.Table.Key) == 0 { // rows only came, and nothing tells them from those that were there: they are chunks like others
			p.Data.Chunks = append(p.Data.Chunks, snapshot.TableData{Deltas: deltas}.AllChunks()...)
		} else {
			p.Data.Deltas = append(p.Data.Deltas, deltas...)
		}
	}
	choice.Rows = nil
	p.Summary, p.settled = choice.Summary, choice
	return nil
}

// TableChoice says how a snapshot backs up one table, and why.
type TableChoice struct {
	Method snapshot.TableMethod
	// Why is the reason why no cheaper method was used. It is empty for BySame.
	Why string
	// Dirty has the indexes of the parent's chunks that must be read again, ascending.
	Dirty []int
	// Rows has the changed rows in key order, if Method is ByDelta.
	Rows []ChangedRow
	// Expected is true if Summary predicts the table's present content: the parent's rows plus the changes in the binary log.
	Expected bool
	Summary  snapshot.TableSummary
	// Compare is true if all rows are read and compared with the stored ones first.
	Compare bool
}

// ChangedRow is an inserted, updated or deleted row that an incremental snapshot stores in a Delta.
type ChangedRow struct {
	Key   []byte          // the key columns, encoded as a row
	Now   []byte          // the new row, or nil if the row was deleted
	at    int             // the index of the row's chunk, or -1 if unknown
	seek  snapshot.RowKey // the key as integers, if the table has an integer key
	was   snapshot.Sum    // the hash of the old row; zero for an insert
	grows int64           // by how many bytes the change enlarges the table
}

// ChooseMethod picks the cheapest way to back up a table. parent is nil if the earlier snapshot lacks the table, and change is nil if
// the binary log has no changes to it. An error means that the changes do not fit the table.
func ChooseMethod(table snapshot.Table, parent *ParentTable, change *TableChanges) (TableChoice, error) {
	switch {
	case parent == nil || parent.Table.ID() != table.ID():
		return TableChoice{Method: snapshot.ByWhole, Why: "it is new"}, nil
	case !sameDefinition(parent.Table, table):
		return TableChoice{Method: snapshot.ByWhole, Why: "its definition changed"}, nil
	case parent.unchecked:
		return TableChoice{Method: snapshot.ByWhole, Why: "its deltas are of an earlier release, and were never checked"}, nil
	case change == nil:
		change = &TableChanges{}
	case change.Whole != "":
		return TableChoice{Method: snapshot.ByWhole, Why: change.Whole}, nil
	}
	settled := parent.settled
	choice := TableChoice{Method: cmp.Or(settled.Method, snapshot.BySame), Why: settled.Why, Dirty: settled.Dirty, Expected: true,
		Summary: parent.Summary}
	added, err := choice.collectRows(table, parent, change)
	if err != nil {
		return TableChoice{}, err
	}
	if len(choice.Rows) == 0 || settled.Method == snapshot.ByWhole {
		choice.Rows = nil
		return choice, nil
	}
	choice.Method, choice.Dirty = snapshot.ByWhole, nil
	best := readCost*(parent.Summary.Bytes+max(0, netGrowth(choice.Rows))) + rangeCost
	if dirty, cost, possible := dirtyChunks(table, parent, choice.Rows); possible && cost < best {
		choice.Method, choice.Dirty, best = snapshot.ByChunks, dirty, cost
	}
	switch why := whyNoDelta(table, parent, added); {
	case settled.Method == snapshot.ByChunks: // the earlier rows are forgotten
	case why != "":
		choice.Why = why
	case deltaCost*added < best || len(table.Key) == 0:
		choice.Method, choice.Dirty = snapshot.ByDelta, nil
	}
	if choice.Method != snapshot.ByDelta {
		choice.Why, choice.Rows = cmp.Or(choice.Why, "that many rows changed"), nil
	}
	return choice, nil
}

// collectRows fills c.Rows with the rows that really changed, in key order, and updates c.Summary. It returns their approximate bytes.
func (c *TableChoice) collectRows(table snapshot.Table, parent *ParentTable, change *TableChanges) (added int64, err error) {
	for _, row := range change.Added {
		c.Summary.Sum.Add(row)
		c.Summary.Rows++
		c.Summary.Bytes += int64(len(row))
		c.Rows = append(c.Rows, ChangedRow{Now: row, at: -1, grows: int64(len(row))})
		added += int64(len(row))
	}
	isKey := table.KeyTable()
	c.Rows = slices.Grow(c.Rows, len(change.Rows))
	for key, row := range change.Rows {
		var now snapshot.Sum
		if row.Now != nil {
			now.Add(row.Now)
		}
		if row.Was == (row.Now != nil) && row.Sum == now {
			continue // it is as it was
		}
		c.Summary.Sum.Subtract(row.Sum)
		c.Summary.Sum.Join(now)
		c.Summary.Bytes += int64(len(row.Now)) - row.Size
		if row.Was {
			c.Summary.Rows--
		}
		if row.Now != nil {
			c.Summary.Rows++
		}
		added += int64(max(len(key), len(row.Now)))
		changed := ChangedRow{Key: []byte(key), Now: row.Now, at: -1, was: row.Sum, grows: int64(len(row.Now)) - row.Size}
		if table.Seekable() {
			if changed.seek, err = isKey.KeyOf(changed.Key); err != nil {
				return 0, err
			}
			changed.at = chunkIndexOf(parent.Data.Chunks, changed.seek)
		}
		c.Rows = append(c.Rows, changed)
	}
	slices.SortFunc(c.Rows[len(change.Added):], func(a, b ChangedRow) int {
		if a.seek != nil {
			return a.seek.Compare(b.seek)
		}
		return slices.Compare(a.Key, b.Key)
	})
	return added, nil
}

// netGrowth returns by how many bytes the changed rows make their table larger.
func netGrowth(rows []ChangedRow) (bytes int64) {
	for _, row := range rows {
		bytes += row.grows
	}
	return bytes
}

// chunkIndexOf returns the index of the chunk whose range holds key, or -1 if there are no chunks.
func chunkIndexOf(chunks []snapshot.Chunk, key snapshot.RowKey) int {
	at, _ := slices.BinarySearchFunc(chunks, key, func(c snapshot.Chunk, key snapshot.RowKey) int {
		if c.Upto == nil {
			return 1
		}
		return cmp.Compare(c.Upto.Compare(key), 0)
	})
	if at == len(chunks) {
		return len(chunks) - 1
	}
	return at
}

// dirtyChunks returns the indexes of the chunks that must be read again, and the cost in weighted bytes. They include the chunks that the
// parent's deltas touch, because reading again drops the deltas. possible is false if the changes cannot be located in chunks.
func dirtyChunks(table snapshot.Table, parent *ParentTable, rows []ChangedRow) (dirty []int, cost int64, possible bool) {
	if !table.Seekable() || len(parent.Data.Chunks) == 0 {
		return nil, 0, false
	}
	isDirty := make([]bool, len(parent.Data.Chunks))
	for _, at := range parent.settled.Dirty {
		isDirty[at] = true
	}
	for _, delta := range parent.Data.Deltas {
		if len(delta.Touches) == 0 {
			return nil, 0, false
		}
		for _, run := range delta.Touches {
			for at := max(run[0], 0); at <= min(run[1], len(isDirty)-1); at++ {
				isDirty[at] = true
			}
		}
	}
	for _, row := range rows {
		isDirty[row.at] = true
		cost += readCost * max(0, row.grows)
	}
	for at, is := range isDirty {
		if !is {
			continue
		}
		if at == 0 || !isDirty[at-1] {
			cost += rangeCost
		}
		dirty = append(dirty, at)
		cost += readCost * parent.Data.Chunks[at].Raw
	}
	return dirty, cost, true
}

// whyNoDelta returns why the table's changed rows, whose size is added bytes, must not be stored as another delta, or "" if they may.
func whyNoDelta(table snapshot.Table, parent *ParentTable, added int64) string {
	if len(table.Key) == 0 {
		return "" // its new rows are chunks
	}
	bytes, small := added, 0
	for _, delta := range parent.Data.Deltas {
		if bytes += delta.Raw(); delta.Raw() < deltaBytes/2 {
			small++
		}
	}
	chunks := int64(0)
	for _, c := range parent.Data.Chunks {
		chunks += c.Raw
	}
	switch {
	case bytes > max(chunks, 1<<20):
		return "its deltas would be larger than the rest of it"
	case table.Seekable() && bytes > max(chunks/maxDeltaShare, 1<<20):
		return fmt.Sprintf("its deltas would be more than one part in %d of it", maxDeltaShare)
	case small >= int(max(maxDeltas, chunks/bytesPerSmallDelta)+bytes/deltaBytes):
		return fmt.Sprintf("it has %d deltas", len(parent.Data.Deltas))
	}
	return ""
}

// sameDefinition reports whether two tables have the same definition. It ignores the AUTO_INCREMENT counter, which affects no row.
func sameDefinition(a, b snapshot.Table) bool {
	return sqltext.Equal(a.Create, b.Create, sqltext.AutoIncrement) && slices.Equal(a.Columns, b.Columns) && slices.Equal(a.Key, b.Key)
}
