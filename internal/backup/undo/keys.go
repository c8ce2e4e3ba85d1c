package undo

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// checkKeys leaves the rows alone that would break a unique or a foreign key, given the later writes.
// MySQL checks no foreign key of an undo.
func (b *batch) checkKeys(ctx context.Context) {
	for b.unsettled = true; b.unsettled && b.err == nil; {
		b.unsettled = false
		for _, t := range b.plan.spool.tables {
			for _, columns := range t.unique {
				leaving := b.leaving(t, columns)
				b.leaveAlone(b.moving(t, columns, to, nil), uniqueKeyTaken, func(rows []fields) bool {
					return b.finds(ctx, t, t.among(t.namesOf(columns), rows, columns), leaving)
				})
				b.blockChains(t, columns)
			}
			for _, k := range t.children {
				b.checkChildren(ctx, t, k)
			}
			for _, k := range t.parents {
				b.checkParents(ctx, t, k)
			}
		}
	}
}

const uniqueKeyTaken = "another row has its unique key now"

// blockChains leaves the rows alone that need the unique key of a row that stays, and so on. Each link would cost a round of queries.
func (b *batch) blockChains(t *table, columns []int) {
	needs := map[string]*step{}
	for _, m := range b.moving(t, columns, to, nil) {
		needs[m.row.of(columns)] = m.step
	}
	for _, s := range b.of(t) {
		for !s.pending && s.now != nil {
			next := needs[s.now.of(columns)]
			if next == nil || !next.pending {
				break
			}
			next.leaveAlone(uniqueKeyTaken)
			s, next.blocked, b.unsettled = next, true, true
		}
	}
}

func now(s *step) fields { return s.now }
func to(s *step) fields  { return s.to }

// move is a step, with its row before or after it.
type move struct {
	*step
	row fields
}

// moving returns the pending steps that change these columns, and whose chosen side has values there that are not in except.
func (b *batch) moving(t *table, columns []int, side func(*step) fields, except map[string]bool) (moves []move) {
	for _, s := range b.steps {
		if row := side(s); s.table == t && s.pending && row != nil && !row.hasNull(columns) && s.moves(columns) && !except[row.of(columns)] {
			moves = append(moves, move{s, row})
		}
	}
	return moves
}

func (s *step) moves(columns []int) bool {
	return s.now == nil || s.to == nil || slices.ContainsFunc(columns, func(i int) bool { return !equalField(s.now[i], s.to[i]) })
}

// leaving counts the rows of the master that lose their values in these columns, by their identity.
func (b *batch) leaving(t *table, columns []int) map[string]int {
	rows := map[string]int{}
	for _, m := range b.moving(t, columns, now, nil) {
		rows[m.row.of(t.identity)]++
	}
	return rows
}

// returning returns the values that the undo brings back to these columns.
func (b *batch) returning(t *table, columns []int) map[string]bool {
	all := map[string]bool{}
	for _, m := range b.moving(t, columns, to, nil) {
		all[m.row.of(columns)] = true
	}
	return all
}

// leaveAlone gives a conflict to each of the steps for which hinders is true. hinders says that of any of several rows.
func (b *batch) leaveAlone(all []move, why string, hinders func(rows []fields) bool) {
	for part := range slices.Chunk(all, max(1, min(queryRows, len(all)/2))) {
		rows := make([]fields, len(part))
		for i, m := range part {
			rows[i] = m.row
		}
		switch {
		case !hinders(rows):
		case len(part) == 1:
			part[0].leaveAlone(why)
			part[0].blocked, b.unsettled = true, true
		default:
			b.leaveAlone(part, why, hinders)
		}
	}
}

// finds reports whether a table has a row that meets the condition, apart from those that leave.
func (b *batch) finds(ctx context.Context, t *table, condition string, leaving map[string]int) (others bool) {
	seen, most := map[string]int{}, 1
	for _, n := range leaving {
		most += n
	}
	b.rows(ctx, t, "WHERE "+condition+" LIMIT "+strconv.Itoa(most)+b.lock, func(row fields) {
		identity := row.of(t.identity)
		seen[identity]++
		others = others || seen[identity] > leaving[identity]
	})
	return others
}

// checkChildren leaves the rows alone that a later row refers to.
func (b *batch) checkChildren(ctx context.Context, t *table, k cascade.Key) {
	child, columns := b.table(ctx, k.Child), t.places(k.ParentColumns)
	if columns == nil { // the key is broken already
		return
	}
	leaving := b.leaving(child, child.places(k.Columns))
	b.leaveAlone(b.moving(t, columns, now, b.returning(t, columns)), "a row of "+k.Child.String()+" refers to it", func(rows []fields) bool {
		return b.finds(ctx, child, t.among(k.Columns, rows, columns), leaving)
	})
}

// checkParents leaves the rows alone that would refer to a row that is gone.
func (b *batch) checkParents(ctx context.Context, t *table, k cascade.Key) {
	parent := b.table(ctx, k.Parent)
	columns, referred := t.places(k.Columns), parent.places(k.ParentColumns)
	if columns == nil || referred == nil { // the key is broken already
		return
	}
	lock := strings.Replace(b.lock, "UPDATE", "SHARE", 1)
	why := "its row of " + k.Parent.String() + " is gone"
	b.leaveAlone(b.moving(t, columns, to, b.returning(parent, referred)), why, func(rows []fields) bool {
		var terms []string
		for _, row := range rows {
			terms = append(terms, "EXISTS (SELECT 1 FROM "+k.Parent.Quoted()+" WHERE "+t.among(k.ParentColumns, []fields{row}, columns)+lock+")")
		}
		slices.Sort(terms)
		all := b.query(ctx, "SELECT "+strings.Join(slices.Compact(terms), " AND "))
		return len(all) == 1 && all[0][0] == "0"
	})
}
