package undo

import (
	"slices"

	"github.com/failoverd/failoverd/internal/backup/changes"
)

// change is what the mistake did to one row, as far as later writes have not done away with it. By the log, after is the row as it is
// now, and before is what it would be without the mistake. They differ in the values to restore. nil is no row.
type change struct {
	table         *table
	before, after changes.Row
	// lost are the values of the mistake that a later write has overwritten.
	lost []lostValue
	fate fate
	// number is its place in the spool.
	number int32
}

type lostValue struct {
	column        int
	before, after changes.Value
}

// fate is what later writes did to a row.
type fate byte

const (
	untouched fate = iota
	// edited means that they changed columns that the mistake did not.
	edited
	// From here on, the row is left alone.
	changedSince
	deletedSince
	keyTaken
)

var fateTexts = map[fate]string{changedSince: "it has changed since", deletedSince: "it was deleted since",
	keyTaken: "another row has had its key since"}

// differs reports whether the mistake has left something of the row to take back.
func (c *change) differs() bool {
	if c.before == nil || c.after == nil {
		return (c.before == nil) != (c.after == nil)
	}
	for i := range c.before {
		if c.before[i] != c.after[i] && !c.table.sizes[i].Generated {
			return true
		}
	}
	return false
}

// exists reports whether the table has the row now.
func (c *change) exists() bool { return c.after != nil && c.fate < deletedSince }

// continueMistake adds a further write of the mistake, which changed the row from one version to another.
func (c *change) continueMistake(from, to changes.Row) {
	for i := range min(len(c.before), len(from)) {
		if c.before[i] == c.after[i] { // so it is known of a column that was added meanwhile too
			c.before[i] = from[i]
		}
	}
	if c.after = to; c.before == nil && to == nil {
		c.lost, c.fate = nil, untouched
	}
}

// followWrite adds a rightful write of the row, or of another one under its key.
func (c *change) followWrite(w write) {
	switch from, to := w.from, w.to; {
	case from == nil && c.table.equalApartFromStamps(c.before, to): // an earlier undo, or a person, has put it back
		c.before, c.after, c.fate = to, slices.Clone(to), untouched
	case from == nil:
		c.fate = keyTaken
	case to == nil && c.before == nil:
		c.after, c.lost, c.fate = nil, nil, untouched
	case to == nil:
		c.fate = deletedSince
	default:
		for i, v := range to {
			if v != changes.Unknown && (w.stamps && c.table.sizes[i].Stamped || !c.table.equal(i, from[i], v)) {
				c.overwrite(i, v, c.table.layout.HoldsTime(i, v, w.at))
			}
		}
	}
}

// overwrite notes that a later write has set a column. A stamp does not depend on the value that it replaces, so nothing is lost by it.
func (c *change) overwrite(column int, v changes.Value, isStamp bool) {
	t := c.table
	switch earlier := slices.IndexFunc(c.lost, func(l lostValue) bool { return l.column == column }); {
	case t.isAutomatic(column):
	case c.before == nil:
		if c.fate = changedSince; earlier < 0 {
			c.lost = append(c.lost, lostValue{column, changes.Unknown, c.after[column]})
		}
	case earlier >= 0:
		if isStamp || t.equal(column, c.lost[earlier].before, v) {
			c.lost = slices.Delete(c.lost, earlier, earlier+1)
		}
	case c.before[column] == c.after[column]:
		c.fate = max(c.fate, edited)
	case !isStamp && !t.equal(column, c.before[column], v):
		c.lost = append(c.lost, lostValue{column, c.before[column], c.after[column]})
	}
	if c.after[column] = v; c.before != nil {
		c.before[column] = v
	}
}

// isSettled reports whether nothing of the row is left to take back, or to tell.
func (c *change) isSettled() bool { return !c.differs() && len(c.lost) == 0 }

// follow takes one logged write of a row, by the mistake if wrong is true.
func (s *spool) follow(t *table, w write, wrong bool) {
	from, to := w.from, w.to
	if !wrong && to != nil && t.Key != nil && (from == nil || t.keyOf(from) != t.keyOf(to)) {
		if gone := s.take(t, true, to); gone != nil { // its key is free, so a cascade has deleted it, which the log lacks
			gone.followWrite(write{from: gone.after})
			s.put(gone)
		}
	}
	var c *change
	if from != nil {
		c = s.take(t, true, from)
	} else {
		c = s.take(t, false, to)
	}
	if c == nil && wrong && to == nil && t.Key != nil { // within one table, a cascade may be read for a row that is logged too
		if c = s.take(t, false, from); c != nil {
			s.put(c)
			return
		}
	}
	if wrong && c != nil && c.fate == deletedSince { // this is another row
		s.put(c)
		c = nil
	}
	switch {
	case c == nil && wrong:
		c = s.newChange(t, slices.Clone(from), to)
	case c == nil:
		return
	case wrong:
		c.continueMistake(from, to)
	default:
		c.followWrite(w)
	}
	s.put(c)
}
