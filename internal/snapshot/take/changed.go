package take

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// ChangeReader reads from a server's binary log which rows changed between two snapshots.
type ChangeReader interface {
	// Since returns the row changes, by table, of the transactions that are in upto and not in from. schema is the server's schema at upto.
	// Changes that exceed the memory limit are flushed to memory.Settle. It is no error if the log cannot tell what changed.
	Since(ctx context.Context, from, upto gtidset.Set, schema snapshot.Schema, memory MemoryLimit) (ChangeSet, error)
	// LastRepairChance returns when the server last started, had read_only or super_read_only set, or took a client's write as a replica.
	LastRepairChance(ctx context.Context) (time.Time, error)
}

// MemoryLimit limits the memory for row changes read from the binary log, and says how to flush them.
type MemoryLimit struct {
	// Limit is the approximate limit in bytes.
	Limit int64
	// Settle receives the changes collected so far for one table. They are then dropped from memory.
	Settle func(snapshot.TableID, *TableChanges) error
}

// ChangeSet holds the changes that the binary log records between two snapshots, by table.
type ChangeSet struct {
	// Whole is the reason why every table must be read in full. If it is empty, Tables has the changes.
	Whole string
	// Tables has an entry for each table that changed, or may have changed.
	Tables map[snapshot.TableID]*TableChanges
	// Latest is when the master committed the last of the transactions. It is zero if there are none, or if Whole is set.
	Latest time.Time
	// ReadBytes is the number of bytes read from the binary log.
	ReadBytes int64
	// Warnings describe signs in the binary log that the server may differ from its source.
	Warnings []string
}

// TableChanges holds the changes to one table between two snapshots.
type TableChanges struct {
	// Whole is the reason why the table must be read in full. If it is set, the other fields are incomplete.
	Whole string
	// Rows maps each changed row's key, a row of the key columns alone, to its change.
	Rows map[string]RowChange
	// Added holds the rows that were inserted into a table that has no key.
	Added [][]byte
	// Bytes is the approximate memory that these changes take.
	Bytes int64

	keys *KeyEncoder
}

// RowChange is the net change of one row between two snapshots.
type RowChange struct {
	// Was is true if the row existed in the earlier snapshot. Sum and Size are the hash and length that it had there.
	Was  bool
	Sum  snapshot.Sum
	Size int64
	// Now is the row's final value, or nil if it was deleted.
	Now []byte
}

// rowOverheadBytes is the estimated memory that one map entry takes besides its row.
const rowOverheadBytes = 160

// For returns the entry for a table's changes, and creates it if needed.
func (c *ChangeSet) For(id snapshot.TableID) *TableChanges {
	t, known := c.Tables[id]
	if !known {
		t = &TableChanges{}
		if c.Tables == nil {
			c.Tables = map[snapshot.TableID]*TableChanges{}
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

// Note records a row change: before is nil for an insert, after is nil for a delete. Both are rows in MySQL's binary protocol, and after is
// retained. A change that contradicts earlier ones marks the table to be read in full.
func (t *TableChanges) Note(table *snapshot.Table, before, after []byte) error {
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
		t.Rows, t.keys = map[string]RowChange{}, NewKeyEncoder(table)
	}
	oldKey, newKey := "", ""
	for _, side := range []struct {
		row []byte
		key *string
	}{{before, &oldKey}, {after, &newKey}} {
		if side.row == nil {
			continue
		}
		key, err := t.keys.Of(side.row)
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

// KeyEncoder extracts the keys of one table's rows, without an allocation for each.
type KeyEncoder struct {
	places          []int
	wires, keyWires []snapshot.Wire
	fields, values  [][]byte
	key             []byte
}

// NewKeyEncoder returns the encoder for the rows of t.
func NewKeyEncoder(t *snapshot.Table) *KeyEncoder {
	return &KeyEncoder{places: t.Key, wires: t.Wires(), keyWires: t.KeyTable().Wires(), values: make([][]byte, len(t.Key))}
}

// Of returns a row that has only the key columns of row. It is valid until the next call.
func (e *KeyEncoder) Of(row []byte) (key []byte, err error) {
	if e.fields, err = snapshot.SplitRow(row, e.wires, e.fields); err != nil {
		return nil, err
	}
	for i, place := range e.places {
		e.values[i] = e.fields[place]
	}
	e.key = snapshot.JoinRow(e.key[:0], e.keyWires, e.values)
	return e.key, nil
}

// LimitMemory does nothing while the changes fit memory.Limit. Otherwise it passes the largest tables' changes to memory.Settle, until half
// of the limit is free.
func (c *ChangeSet) LimitMemory(memory MemoryLimit) error {
	total := int64(0)
	for _, t := range c.Tables {
		total += t.Bytes
	}
	if total <= memory.Limit {
		return nil
	}
	largestFirst := func(a, b snapshot.TableID) int { return cmp.Compare(c.Tables[b].Bytes, c.Tables[a].Bytes) }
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
