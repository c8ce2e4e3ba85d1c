package snapshot

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// ChangeReader reads from a server's binary log which rows changed between two snapshots.
type ChangeReader interface {
	// Since reads the transactions that upto has and from lacks, and gives what they
	// changed in each table of the schema, which is the server's at upto. What
	// does not fit into memory is handed over on the way. What the log cannot tell is no error.
	Since(ctx context.Context, from, upto topology.GTIDSet, schema Schema, memory MemoryLimit) (ChangeSet, error)
}

// MemoryLimit limits the memory for row changes read from the binary log, and says how to flush them.
type MemoryLimit struct {
	// Limit is about how many bytes.
	Limit int64
	// Settle takes over the changes of a table so far, which are then forgotten.
	Settle func(TableID, *TableChanges) error
}

// ChangeSet holds the changes that the binary log records between two snapshots, by table.
type ChangeSet struct {
	// Whole says why every table must be read whole; empty when the tables know.
	Whole string
	// Tables has a row for each table that changed, or may have.
	Tables map[TableID]*TableChanges
	// Latest is when the last of the transactions was committed at the master. It is zero without any, and with Whole.
	Latest time.Time
	// ReadBytes were read from the log.
	ReadBytes int64
	// Warnings are sentences on where the log shows that the server may differ from its source.
	Warnings []string
}

// TableChanges holds the changes to one table between two snapshots.
type TableChanges struct {
	// Whole says why the table must be read whole: then the rest is empty.
	Whole string
	// Rows are the changed rows by their key: the canonical row of the key's columns alone.
	Rows map[string]RowChange
	// Added are the canonical rows that came to a table without a key.
	Added [][]byte
	// Bytes is about what all this takes in memory.
	Bytes int64
}

// RowChange is the net change of one row between two snapshots.
type RowChange struct {
	// Was says that there was such a row, Sum and Size are of its canonical form then.
	Was  bool
	Sum  Sum
	Size int64
	// Now is the canonical row at last, nil when it was deleted.
	Now []byte
}

// rowOverheadBytes is the estimated memory that one map entry takes besides its row.
const rowOverheadBytes = 160

// For returns the entry for a table's changes, and creates it if needed.
func (c *ChangeSet) For(id TableID) *TableChanges {
	t, known := c.Tables[id]
	if !known {
		t = &TableChanges{}
		if c.Tables == nil {
			c.Tables = map[TableID]*TableChanges{}
		}
		c.Tables[id] = t
	}
	return t
}

// ReadWhole discards the recorded changes, and marks the table to be read in full. The first reason is kept.
func (t *TableChanges) ReadWhole(why string) {
	if t.Whole == "" {
		*t = TableChanges{Whole: why}
	}
}

// Note records a row change: before is nil for an insert, after is nil for a delete. Both are canonical rows, and after is retained. A
// change that contradicts earlier ones marks the table to be read in full.
func (t *TableChanges) Note(table *Table, before, after []byte) error {
	if t.Whole != "" {
		return nil
	}
	if len(table.Key) == 0 {
		if before != nil {
			t.ReadWhole("rows were updated or deleted, and it has no key to tell them by")
			return nil
		}
		t.Added = append(t.Added, after)
		t.Bytes += int64(len(after)) + rowOverheadBytes
		return nil
	}
	if t.Rows == nil {
		t.Rows = map[string]RowChange{}
	}
	oldKey, newKey := "", ""
	for _, side := range []struct {
		row []byte
		key *string
	}{{before, &oldKey}, {after, &newKey}} {
		if side.row == nil {
			continue
		}
		key, err := AppendKeyRow(nil, table, side.row)
		if err != nil {
			return err
		}
		*side.key = string(key)
	}
	if before != nil {
		t.removeRow(oldKey, before)
	}
	if after != nil {
		t.addRow(newKey, after)
	}
	return nil
}

// removeRow records the before image of an update or delete.
func (t *TableChanges) removeRow(key string, before []byte) {
	change, known := t.Rows[key]
	switch {
	case t.Whole != "":
		return
	case !known:
		change = RowChange{Was: true, Size: int64(len(before))}
		change.Sum.Add(before)
		t.Bytes += int64(len(key)) + rowOverheadBytes
	case string(change.Now) != string(before):
		t.ReadWhole("the binary log contradicts itself: a row was not what it had become before")
		return
	}
	t.Bytes -= int64(len(change.Now))
	change.Now = nil
	t.Rows[key] = change
}

// addRow records the after image of an insert or update.
func (t *TableChanges) addRow(key string, after []byte) {
	if t.Whole != "" {
		return
	}
	change, known := t.Rows[key]
	if !known {
		t.Bytes += int64(len(key)) + rowOverheadBytes
	} else if change.Now != nil {
		t.ReadWhole("the binary log contradicts itself: a row was inserted that was there")
		return
	}
	t.Bytes += int64(len(after))
	change.Now = after
	t.Rows[key] = change
}

// AppendKeyRow appends to dst a canonical row that has only the key columns of row.
func AppendKeyRow(dst []byte, table *Table, row []byte) ([]byte, error) {
	fields, err := SplitRow(row, table.Wires(), make([][]byte, 0, len(table.Columns)))
	if err != nil {
		return nil, err
	}
	wires, values := make([]Wire, len(table.Key)), make([][]byte, len(table.Key))
	for i, place := range table.Key {
		wires[i], values[i] = table.Columns[place].Wire, fields[place]
	}
	return JoinRow(dst, wires, values), nil
}

// LimitMemory flushes the largest tables' changes through memory.Settle if they exceed the limit, until half of it is free.
func (c *ChangeSet) LimitMemory(memory MemoryLimit) error {
	total := int64(0)
	for _, t := range c.Tables {
		total += t.Bytes
	}
	if total <= memory.Limit {
		return nil
	}
	largestFirst := func(a, b TableID) int { return cmp.Compare(c.Tables[b].Bytes, c.Tables[a].Bytes) }
	for _, id := range slices.SortedFunc(maps.Keys(c.Tables), largestFirst) {
		if total <= memory.Limit/2 {
			break
		}
		t := c.Tables[id]
		total -= t.Bytes
		if err := memory.Settle(id, t); err != nil {
			return err
		}
		*t = TableChanges{Whole: t.Whole}
	}
	return nil
}
