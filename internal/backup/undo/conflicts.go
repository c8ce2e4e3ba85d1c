package undo

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// batchRows is how many rows one query asks for.
const batchRows = 200

// count returns how often each row stands among those of the table that the clauses select. Only the rows in tally are counted, and
// others reports whether there were more.
func (p *Plan) count(ctx context.Context, t *table, clauses string, tally map[string]int) (others bool) {
	if p.err == nil {
		p.err = p.session.Rows(ctx, t.Table, clauses+p.lock, func(row []byte) {
			if n, wanted := tally[string(row)]; wanted {
				tally[string(row)] = n + 1
			} else {
				others = true
			}
		})
	}
	return others
}

// compare marks the changes whose rows are not as the mistake left them. Rows without a key are told apart only by their values, so all
// equal ones must be the mistake's.
func (p *Plan) compare(ctx context.Context, t *table) {
	logged, present := map[string]int{}, map[string]int{}
	var keys []string
	for _, c := range t.changes {
		for _, r := range []*row{c.before, c.after} {
			if r != nil {
				logged[r.canonical]++
				present[r.canonical] = 0
				keys = append(keys, t.equals(t.Key, p.values(t, r, t.Key)))
			}
		}
	}
	if t.Key == nil {
		p.count(ctx, t, "", present)
	} else {
		for batch := range slices.Chunk(slices.Compact(keys), batchRows) {
			p.count(ctx, t, "WHERE "+strings.Join(batch, " OR "), present)
		}
	}
	gone := func(r *row) bool { return r == nil || present[r.canonical] == 0 }
	stands := func(r *row) bool {
		return r == nil || present[r.canonical] == logged[r.canonical] || t.Key != nil && !gone(r)
	}
	var vanished []*change
	for _, c := range t.changes {
		switch {
		case stands(c.after) && (gone(c.before) || t.Key == nil && c.after != nil):
		case stands(c.before) && gone(c.after):
			if c.done = true; c.before == nil && t.Key != nil {
				vanished = append(vanished, c)
			}
		case t.Key == nil:
			c.conflict = "it has changed since, or equals another row"
		default:
			c.conflict = changedSince
		}
	}
	restored := map[string]int{}
	for _, c := range t.changes {
		if c.before != nil {
			restored[c.before.canonical] = 0
		}
	}
	p.leaveAlone(vanished, changedSince, func(batch []*change) bool { // an inserted row may be there with other values
		return p.finds(ctx, t, t.Key, batch, restored, func(c *change) []string { return p.values(t, c.after, t.Key) })
	})
}

const changedSince = "it has changed since"

// leaveAlone gives a conflict to each of the changes for which hinders is true. hinders says that of any in a batch.
func (p *Plan) leaveAlone(all []*change, why string, hinders func(batch []*change) bool) {
	for batch := range slices.Chunk(all, max(1, min(batchRows, len(all)/2))) {
		switch {
		case !hinders(batch):
		case len(batch) == 1:
			batch[0].done, batch[0].conflict, p.unsettled = false, why, true
		default:
			p.leaveAlone(batch, why, hinders)
		}
	}
}

// finds reports whether a table has a row with the values of any of the changes in its columns, apart from the rows in except.
func (p *Plan) finds(ctx context.Context, in *table, columns []int, batch []*change, except map[string]int,
	values func(*change) []string) bool {
	var terms []string
	for _, c := range batch {
		terms = append(terms, in.equals(columns, values(c)))
	}
	return p.count(ctx, in, "WHERE "+strings.Join(terms, " OR "), except)
}

// leaving returns the rows of the table that the undo removes or replaces.
func (t *table) leaving() map[string]int {
	rows := map[string]int{}
	for _, c := range t.changes {
		if c.pending() && c.after != nil {
			rows[c.after.canonical] = 0
		}
	}
	return rows
}

// differing returns the pending changes that differ in these columns, and whose chosen side has values there that are not in except.
func (p *Plan) differing(t *table, columns []int, side func(*change) *row, except map[string]bool) []*change {
	return slices.DeleteFunc(slices.Clone(t.changes), func(c *change) bool {
		values := p.values(t, side(c), columns)
		return !c.pending() || len(values) == 0 || slices.Contains(values, "NULL") || except[strings.Join(values, ",")] ||
			slices.Equal(p.values(t, c.before, columns), p.values(t, c.after, columns))
	})
}

func before(c *change) *row { return c.before }
func after(c *change) *row  { return c.after }

// returning returns the values that the undo brings back to these columns.
func (p *Plan) returning(t *table, columns []int) map[string]bool {
	all := map[string]bool{}
	for _, c := range t.changes {
		if c.pending() && c.before != nil {
			all[strings.Join(p.values(t, c.before, columns), ",")] = true
		}
	}
	return all
}

// checkKeys leaves the rows alone that would break a unique or a foreign key, given the later writes.
func (p *Plan) checkKeys(ctx context.Context, t *table) {
	leaving := t.leaving()
	for _, columns := range t.unique {
		p.leaveAlone(p.differing(t, columns, before, nil), "another row has its unique key now", func(batch []*change) bool {
			return p.finds(ctx, t, columns, batch, leaving, func(c *change) []string { return p.values(t, c.before, columns) })
		})
	}
	for _, k := range t.children {
		child := p.table(ctx, k.Child)
		columns, referring, leaving := t.places(k.ParentColumns), child.places(k.Columns), child.leaving()
		if columns == nil || referring == nil {
			p.fail(insufficient("foreign key %s of %s is on a generated column", k.Name, k.Child))
			return
		}
		p.leaveAlone(p.differing(t, columns, after, p.returning(t, columns)), "a row of "+k.Child.String()+" refers to it",
			func(batch []*change) bool {
				return p.finds(ctx, child, referring, batch, leaving, func(c *change) []string { return p.values(t, c.after, columns) })
			})
	}
	for _, k := range t.parents {
		p.checkParents(ctx, t, k)
	}
}

// checkParents leaves the rows alone that would refer to a row that is gone.
func (p *Plan) checkParents(ctx context.Context, t *table, k cascade.Key) {
	parent := p.table(ctx, k.Parent)
	columns, referred := t.places(k.Columns), parent.places(k.ParentColumns)
	if columns == nil || referred == nil { // the key is broken already, or its values are not in the log
		return
	}
	lock := strings.Replace(p.lock, "UPDATE", "SHARE", 1)
	p.leaveAlone(p.differing(t, columns, before, p.returning(parent, referred)), "its row of "+k.Parent.String()+" is gone",
		func(batch []*change) bool {
			var terms []string
			for _, c := range batch {
				terms = append(terms, "EXISTS (SELECT 1 FROM "+k.Parent.Quoted()+" WHERE "+parent.equals(referred, p.values(t, c.before, columns))+
					lock+")")
			}
			all := p.query(ctx, "SELECT "+strings.Join(slices.Compact(terms), " AND "))
			return len(all) == 1 && all[0][0] == "0"
		})
}
