package undo

import (
	"encoding/binary"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/search"
)

// The tests' table has the columns id, plan and stock, all of them INT.
const idColumn, planColumn, stockColumn = 0, 1, 2

type row [3]int32

func integer(name string) snapshot.ColumnSizes {
	return snapshot.ColumnSizes{Column: snapshot.Column{Name: name, Type: "int", Wire: snapshot.WireLong}, Digits: 10}
}

func newTable(name string, columns ...snapshot.ColumnSizes) *table {
	t := &table{Table: snapshot.Table{Database: "shop", Name: name, Engine: "InnoDB"}, sizes: columns, keys: [][]int{{idColumn}}}
	for _, c := range columns {
		t.Columns = append(t.Columns, c.Column)
	}
	t.layout = changes.NewLayout(columns, nil)
	t.chooseIdentity(slices.Repeat([]bool{true}, len(columns)))
	return t
}

func newItems() *table { return newTable("items", integer("id"), integer("plan"), integer("stock")) }

func (r *row) logged() (values changes.Row) {
	for i := 0; r != nil && i < len(r); i++ {
		values = append(values, "V"+changes.Value(binary.LittleEndian.AppendUint32(nil, uint32(r[i]))))
	}
	return values
}

func rowOf(f fields) *row {
	if f == nil {
		return nil
	}
	var r row
	for i := range r {
		if f[i] != nil { // else it is Unseen
			r[i] = int32(binary.LittleEndian.Uint32(f[i]))
		}
	}
	return &r
}

// entry is a write of the log, or else DDL of the mistake.
type entry struct {
	by       author
	from, to *row
	damage   damage
	spoiled  []int
}

// history stands in for a master: its rows, and its log since the mistake began.
type history struct {
	first, rows map[int32]row
	log         []entry
}

func newHistory(rows ...row) *history {
	h := &history{rows: map[int32]row{}}
	for _, r := range rows {
		h.rows[r[idColumn]] = r
	}
	h.first = maps.Clone(h.rows)
	return h
}

func (h *history) get(id int32) *row {
	if r, there := h.rows[id]; there {
		return &r
	}
	return nil
}

// write gives a key a row, or none. Like MySQL, it logs only what changes something, and reports that.
func (h *history) write(by author, id int32, to *row) bool {
	from := h.get(id)
	if from == to || from != nil && to != nil && *from == *to {
		return false
	}
	h.log = append(h.log, entry{by: by, from: from, to: to})
	if delete(h.rows, id); to != nil {
		h.rows[id] = *to
	}
	return true
}

func (h *history) put(by author, r row) { h.write(by, r[idColumn], &r) }

func (h *history) truncate() {
	h.log = append(h.log, entry{by: byMistake, damage: damage{emptied: true}})
	clear(h.rows)
}

// dropPlan drops the column plan, and adds it again with the default 0.
func (h *history) dropPlan() {
	h.log = append(h.log, entry{by: byMistake, damage: damage{Definition: search.Definition{Drops: []string{"plan"}}}})
	for id, r := range h.rows {
		r[planColumn] = 0
		h.rows[id] = r
	}
}

// follow reads the log as a plan does.
func (h *history) follow(items *table) *spool {
	s := newSpool("") // so few rows need no file
	s.tables = []*table{items}
	items.whole = slices.ContainsFunc(h.log, func(e entry) bool { return !e.damage.isNone() })
	for _, id := range slices.Sorted(maps.Keys(h.first)) {
		if r := h.first[id]; items.whole {
			s.put(s.newChange(items, r.logged(), r.logged()))
		}
	}
	for i, e := range h.log {
		if e.damage.isNone() {
			s.follow(items, write{from: e.from.logged(), to: e.to.logged(), stamps: true, spoiled: e.spoiled}, e.by)
		} else {
			s.destroy(items, e.damage)
		}
		items.whole = items.whole && slices.ContainsFunc(h.log[i+1:], func(e entry) bool { return e.by == byMistake })
	}
	return s
}

// undo decides about each row, and writes at most so many of them. It returns the report, and the keys of the rows that it has left.
func (h *history) undo(t *testing.T, most int, counters ...string) (o TableOutcome, left map[int32]string) {
	items := newItems()
	require.NoError(t, items.chooseCounters(counters))
	p := &Plan{spool: h.follow(items)}
	var report Report
	report.begin(p)
	left = map[int32]string{}
	for n := range slices.Backward(p.spool.slots) {
		s := &step{change: p.spool.get(int32(n))}
		sought := s.sought()
		if sought != nil {
			s.now, _ = items.fieldsOf(h.get(rowOf(sought)[idColumn]).logged())
		}
		s.decide(sought, false)
		listed := len(report.Tables[0].LeftAlone)
		report.add(s)
		keyed := s.after
		if keyed == nil {
			keyed = s.before
		}
		if all := report.Tables[0].LeftAlone; len(all) > listed && keyed != nil {
			left[int32(binary.LittleEndian.Uint32([]byte(keyed[idColumn][1:])))] = all[listed].Why
		}
		if !s.pending || most == 0 {
			continue
		}
		id := int32(binary.LittleEndian.Uint32([]byte(keyed[idColumn][1:])))
		if s.now == nil && h.get(id) != nil { // as the check of unique keys finds
			left[id] = uniqueKeyTaken
			continue
		}
		h.write(bySameUndo, id, rowOf(s.to))
		most--
	}
	return report.Tables[0], left
}
