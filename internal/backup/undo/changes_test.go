package undo

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/describe"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const allRows = -1

func TestValueIsRestoredOrReported(t *testing.T) {
	const stockChanged = "its stock has changed since"
	type put struct {
		by  author
		row *row
	}
	wrong := func(plan, stock int32) put { return put{byMistake, &row{1, plan, stock}} }
	later := func(plan, stock int32) put { return put{byApplication, &row{1, plan, stock}} }
	undone := func(by author, plan, stock int32) put { return put{by, &row{1, plan, stock}} }
	deleted := put{by: byMistake}
	for name, c := range map[string]struct {
		writes  []put // of the row {1, 5, 100}
		counter bool
		want    *row
		why     string
	}{
		"an update":                      {[]put{wrong(0, 100)}, false, &row{1, 5, 100}, ""},
		"another column has changed":     {[]put{wrong(0, 100), later(0, 99)}, false, &row{1, 5, 99}, ""},
		"a counter passes its old value": {[]put{wrong(5, 101), later(5, 100)}, false, &row{1, 5, 100}, stockChanged},
		"it passes that, and goes on":    {[]put{wrong(5, 102), later(5, 101), later(5, 100)}, false, &row{1, 5, 100}, stockChanged},
		"it returns to the wrong value":  {[]put{wrong(5, 101), later(5, 7), later(5, 101)}, false, &row{1, 5, 101}, stockChanged},
		"a named counter":                {[]put{wrong(5, 101), later(5, 100), later(5, 90)}, true, &row{1, 5, 89}, ""},
		"a counter would overflow":       {[]put{wrong(5, 0), later(5, math.MaxInt32)}, true, &row{1, 5, math.MaxInt32}, stockChanged},
		"a repeat subtracts nothing": {[]put{wrong(5, 110), later(5, 109), undone(bySameUndo, 5, 99), later(5, 109)},
			true, &row{1, 5, 109}, ""},
		"a repeat without the counter":  {[]put{wrong(5, 110), later(5, 109), undone(bySameUndo, 5, 99)}, false, &row{1, 5, 99}, ""},
		"another mistake's undo":        {[]put{wrong(5, 105), later(5, 110), undone(byOtherUndo, 5, 105)}, true, &row{1, 5, 100}, ""},
		"one of two mistakes is undone": {[]put{wrong(5, 105), wrong(5, 110), undone(byPartialUndo, 5, 105)}, false, &row{1, 5, 100}, ""},
		"an unmarked undo":              {[]put{wrong(5, 110), undone(byUnknownUndo, 5, 100), later(5, 99)}, true, &row{1, 5, 99}, ""},
		"an unknown undo of a counter": {[]put{wrong(5, 105), later(5, 110), undone(byUnknownUndo, 5, 105)},
			true, &row{1, 5, 105}, stockChanged},
		"a delete":                          {[]put{deleted}, false, &row{1, 5, 100}, ""},
		"the application inserts the same":  {[]put{deleted, later(5, 100)}, false, &row{1, 5, 100}, fateTexts[keyTaken]},
		"it deletes what the undo put back": {[]put{deleted, undone(bySameUndo, 5, 100), {by: byApplication}}, false, nil, ""},
		"it deletes an updated row":         {[]put{wrong(0, 100), {by: byApplication}}, false, nil, fateTexts[deletedSince]},
	} {
		h := newHistory(row{1, 5, 100})
		for _, w := range c.writes {
			require.True(t, h.write(w.by, 1, w.row), name)
		}
		_, left := h.undo(t, allRows, map[bool][]string{true: {"stock"}}[c.counter]...)
		assert.Equal(t, c.want, h.get(1), name)
		assert.Equal(t, c.why, left[1], name)
	}
}

func TestValueThatChangedPastTheBinaryLogIsLeftAlone(t *testing.T) {
	h := newHistory(row{1, 5, 100})
	h.put(byMistake, row{1, 0, 100})
	h.rows[1] = row{1, 7, 100}

	_, left := h.undo(t, allRows)

	assert.Equal(t, &row{1, 7, 100}, h.get(1))
	assert.Equal(t, map[int32]string{1: "its plan has changed since"}, left)
}

func TestDestructiveDDLIsADeleteOrAnUpdate(t *testing.T) {
	h := newHistory(row{1, 5, 100}, row{2, 6, 100})
	h.truncate()
	h.put(byApplication, row{1, 9, 9})
	_, left := h.undo(t, allRows)
	assert.Equal(t, map[int32]row{1: {1, 9, 9}, 2: {2, 6, 100}}, h.rows)
	assert.Equal(t, map[int32]string{1: fateTexts[keyTaken]}, left)

	h = newHistory(row{1, 5, 100}, row{2, 6, 100}, row{3, 7, 100}, row{4, 0, 100})
	h.dropPlan()
	h.put(byApplication, row{1, 0, 99})
	h.put(byApplication, row{2, 8, 100})
	outcome, left := h.undo(t, allRows)
	assert.Equal(t, map[int32]row{1: {1, 5, 99}, 2: {2, 8, 100}, 3: {3, 7, 100}, 4: {4, 0, 100}}, h.rows)
	assert.Equal(t, map[int32]string{2: "its plan has changed since"}, left)
	assert.Equal(t, 2, outcome.Update)
}

func TestValueThatANarrowedColumnMayHaveRoundedIsReported(t *testing.T) {
	h := newHistory(row{1, 5, 100}, row{2, 0, 100})
	h.dropPlan()
	h.put(byApplication, row{1, 0, 99})
	h.put(byApplication, row{2, 8, 100})
	h.put(byApplication, row{3, 8, 100})
	h.put(byApplication, row{3, 8, 99})
	h.put(byApplication, row{4, 8, 100})
	h.write(byApplication, 4, nil)
	for i := range h.log {
		h.log[i].spoiled = []int{planColumn}
	}
	h.put(byApplication, row{5, 8, 100}) // the column is wide again
	const why = "its plan was written while the column was narrowed, and may be rounded"
	for range 2 {
		_, left := h.undo(t, allRows)
		assert.Equal(t, map[int32]string{2: why, 3: why}, left)
		assert.Equal(t, map[int32]row{1: {1, 5, 99}, 2: {2, 8, 100}, 3: {3, 8, 99}, 5: {5, 8, 100}}, h.rows)
	}
}

func TestCounterIsOfferedOnlyWhereConflictsLookLikeOne(t *testing.T) {
	for want, stocks := range map[string][2][]int32{ // of two rows: after the mistake, and later
		"[shop.items.stock] a job has added one":  {{11, 8}, {21, 15}},
		"[shop.items.stock] each has sold one":    {{50, 49}, {50, 49}},
		"[shop.items.stock] one sells repeatedly": {{50, 47, 46}, {50, 44}},
		"[] each was given a new value":           {{0, 12}, {0, 35}},
	} {
		h := newHistory(row{1, 0, 10}, row{2, 0, 20})
		for i, values := range stocks {
			h.put(byMistake, row{int32(i + 1), 0, values[0]})
			for _, v := range values[1:] {
				h.put(byApplication, row{int32(i + 1), 0, v})
			}
		}
		outcome, _ := h.undo(t, 0)
		assert.Contains(t, want, fmt.Sprint(outcome.Counters()))
	}
	assert.ErrorContains(t, newItems().chooseCounters([]string{"id"}), "shop.items.id cannot be a counter")
	assert.ErrorContains(t, checkCounters([]*table{newItems()}, []string{"stok"}), "has a column stok")
}

func TestMarkTellsWhoseUndoItIs(t *testing.T) {
	set := func(numbers string) gtidset.Set {
		return gtidset.Must("3e11fa47-71ca-11e1-9e33-c80aa9429562:" + numbers)
	}
	mistake := set("5:7")
	own := describe.NewMark(mistake, "")
	for numbers, want := range map[string]author{"5:7": bySameUndo, "7": byPartialUndo, "6": byOtherUndo, "5-7": byUnknownUndo} {
		assert.Equal(t, want, authorOf(describe.NewMark(set(numbers), ""), own, mistake), numbers)
	}
	assert.Equal(t, byUnknownUndo, authorOf(describe.Mark{}, own, mistake))
	assert.Equal(t, byPartialUndo, authorOf(describe.NewMark(mistake, "plan"), own, mistake))
}

func TestUpdateIsSplitByTheChosenColumns(t *testing.T) {
	isPlan := func(name string) bool { return name == "plan" }
	logged := func(r row) write { return write{from: (&row{1, 5, 100}).logged(), to: r.logged()} }
	rightful, wrong := newItems().split(logged(row{1, 0, 99}), isPlan)
	assert.Equal(t, logged(row{1, 5, 99}), *rightful)
	assert.Equal(t, write{from: rightful.to, to: (&row{1, 0, 99}).logged()}, *wrong)
	rightful, _ = newItems().split(logged(row{1, 0, 100}), isPlan)
	assert.Nil(t, rightful)
	_, wrong = newItems().split(logged(row{1, 5, 99}), isPlan)
	assert.Nil(t, wrong)
}

// TestUndoEqualsAHistoryWithoutTheMistakeOrReportsTheRow has few keys and values, so that writes often meet and values return. The twin
// gets the rightful writes that have changed something at the master, for only those are logged.
func TestUndoEqualsAHistoryWithoutTheMistakeOrReportsTheRow(t *testing.T) {
	const keys = 6
	compared := 0
	for seed := range uint64(3000) {
		d := rand.New(rand.NewPCG(seed, 1))
		h := newHistory(row{0, 1, 10}, row{1, 2, 10}, row{2, 1, 11}, row{3, 0, 12})
		twin := maps.Clone(h.rows)
		write := func(by author) {
			id, plan, step, kind := d.Int32N(keys), d.Int32N(3), d.Int32N(5)-2, d.IntN(8)
			edit := func(r *row) *row {
				switch {
				case kind == 0 && r == nil:
					return &row{id, plan, 10}
				case kind == 1 || r == nil:
					return nil
				case kind == 0:
					return r
				case kind < 4:
					return &row{id, plan, r[stockColumn]}
				}
				return &row{id, r[planColumn], r[stockColumn] + step}
			}
			if h.write(by, id, edit(h.get(id))) && by == byApplication {
				(&history{rows: twin}).write(by, id, edit((&history{rows: twin}).get(id)))
			}
		}
		for len(h.log) == 0 || d.IntN(3) > 0 {
			switch kind := d.IntN(12); {
			case kind == 0:
				h.truncate()
			case kind == 1:
				h.dropPlan()
			case kind < 8 || len(h.log) == 0:
				write(byMistake)
			default:
				write(byApplication)
			}
		}
		counters := map[bool][]string{true: {"stock"}}[d.IntN(2) == 0]
		reported := map[int32]string{}
		for _, most := range []int{d.IntN(3), allRows, allRows} { // it is interrupted, goes on, and is repeated
			for range d.IntN(8) {
				write(byApplication)
			}
			_, left := h.undo(t, most, counters...)
			maps.Copy(reported, left)
			for id := int32(0); id < keys && most == allRows; id++ {
				if reported[id] == "" {
					compared++
					require.Equal(t, (&history{rows: twin}).get(id), h.get(id), "row %d of seed %d, with counters %v", id, seed, counters)
				}
			}
		}
	}
	assert.Greater(t, compared, 3000*keys, "most rows are not reported")
}
