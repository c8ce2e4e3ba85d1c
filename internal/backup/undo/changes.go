package undo

import (
	"context"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// row is one version of a row: as the log has it, and as the server sends it.
type row struct {
	image     []byte
	canonical string
}

// change is what the mistake did to one row in all. before is nil for an insert, and after for a delete.
type change struct {
	before, after *row
	// done is true if the row is as before. conflict is why it is left alone, or "".
	done     bool
	conflict string
}

func (c *change) pending() bool { return !c.done && c.conflict == "" }

// noForeignKeyChecks is the flag of a rows event from a session with foreign_key_checks = 0.
const noForeignKeyChecks = 2

// addEvent adds the rows of an event to their table.
func (p *Plan) addEvent(ctx context.Context, e rowsEvent) {
	t := p.table(ctx, e.tableID())
	if t.tableMap == nil {
		p.readConstraints(ctx, t)
		t.tableMap, t.logged, p.tables = e.tableMap, e.ColumnCount, append(p.tables, t)
	}
	switch {
	case t.Engine == "":
		p.fail(insufficient("the master has no table %s", t.ID()))
	case !t.IsInnoDB():
		p.fail(insufficient("%s is a table of %s, which has no transactions", t.ID(), t.Engine))
	}
	var rows []*row
	if err := changes.EachWholeRow(t.Table, t.names, e.RowsEvent, e.images, func(image, canonical []byte) {
		rows = append(rows, &row{image, string(canonical)})
	}); err != nil {
		p.fail(insufficient("%s: %v", t.ID(), err))
	}
	for len(rows) > 0 && p.err == nil {
		c := &change{}
		if e.kind != replication.WRITE_ROWS_EVENTv2 {
			c.before, rows = rows[0], rows[1:]
		}
		if e.kind != replication.DELETE_ROWS_EVENTv2 {
			c.after, rows = rows[0], rows[1:]
		}
		if t.changes = append(t.changes, c); c.before != nil && !p.logsCascades && e.Flags&noForeignKeyChecks == 0 {
			p.refuseCascade(t, c)
		}
	}
}

// refuseCascade fails if a foreign key may have passed the change on to rows that the log lacks.
func (p *Plan) refuseCascade(t *table, c *change) {
	for _, k := range t.children {
		columns := t.places(k.ParentColumns)
		if columns != nil && slices.Equal(p.values(t, c.before, columns), p.values(t, c.after, columns)) {
			continue
		}
		if c.after == nil {
			k.OnUpdate = ""
		} else {
			k.OnDelete = ""
		}
		cascading := cascade.Graph{}
		if cascading.Add(k); len(cascading) > 0 {
			p.Cascaded = append(p.Cascaded, k.Child)
			p.fail(insufficient("foreign key %s may have changed rows of %s too, and this MySQL does not log those", k.Name, k.Child))
		}
	}
}

// net joins the changes of each row into one, and drops those that change nothing. Afterwards no row is both found and left, so the
// table shows of each change whether it was taken back.
func (p *Plan) net(t *table) {
	if t.changes = join(t.changes); t.Key == nil {
		return
	}
	// A row that was deleted and inserted again under its key was updated.
	key := func(r *row) string { return strings.Join(p.values(t, r, t.Key), ",") }
	deleted := map[string]*change{}
	t.changes = slices.DeleteFunc(t.changes, func(c *change) bool {
		if c.after == nil {
			deleted[key(c.before)] = c
		} else if c.before == nil {
			if earlier := deleted[key(c.after)]; earlier != nil && earlier.after == nil {
				earlier.after = c.after
				return true
			}
		}
		return false
	})
}

// join makes one change of each two where one leaves the row that the other finds, in whichever order they came.
func join(all []*change) []*change {
	finding := map[string][]*change{}
	for _, c := range all {
		if c.before != nil {
			finding[c.before.canonical] = append(finding[c.before.canonical], c)
		}
	}
	for _, c := range all {
		for c.after != nil && len(finding[c.after.canonical]) > 0 {
			next := finding[c.after.canonical]
			finding[c.after.canonical], c.after = next[1:], next[0].after
			*next[0] = change{} // if that is c itself, the row is as it was
		}
	}
	return slices.DeleteFunc(all, func(c *change) bool { return c.before == nil && c.after == nil })
}
