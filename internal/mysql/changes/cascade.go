package changes

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// cascades finds the tables in which foreign keys may have changed rows. Servers before 9.6 do not log such changes. All names
// here are in lower case: that may join two tables, and never misses one.
type cascades struct {
	// keys are the foreign keys that change rows, by the table that they refer to.
	keys map[snapshot.TableID][]foreignKey
	// causes are what the log did to tables that such keys refer to.
	causes map[snapshot.TableID]*cause
	// redefined are the tables that DDL named. Their foreign keys, or their names, may have been others for a time.
	redefined map[snapshot.TableID]bool
	// unclear are the tables whose foreign keys could not be read for certain.
	unclear []snapshot.TableID
	// possible says that some row was deleted or updated, in whatever table.
	possible bool
}

// foreignKey is a foreign key of the table child.
type foreignKey struct {
	child             snapshot.TableID // as the schema names it
	columns, referred []string
	// deletes and clears say that a deleted parent deletes, or updates, its children; follows that an updated one updates them.
	deletes, clears, follows bool
}

// cause is what happened to rows of a table.
type cause struct {
	deleted bool
	updated map[string]bool // by column
}

func newCascades(tables []snapshot.Table) *cascades {
	c := &cascades{keys: map[snapshot.TableID][]foreignKey{}, causes: map[snapshot.TableID]*cause{}, redefined: map[snapshot.TableID]bool{}}
	for _, t := range tables {
		keys, certain := sqltext.ForeignKeys(t.Create)
		if !certain {
			c.unclear = append(c.unclear, t.ID())
		}
		for _, k := range keys {
			if !k.OnDelete.ChangesRows() && !k.OnUpdate.ChangesRows() {
				continue
			}
			parent := folded(snapshot.TableID{Database: cmp.Or(k.ParentDatabase, t.Database), Name: k.Parent})
			deletes := k.OnDelete == sqltext.Cascade
			c.keys[parent] = append(c.keys[parent], foreignKey{child: t.ID(), columns: lowered(k.Columns), referred: lowered(k.ParentColumns),
				deletes: deletes, clears: !deletes && k.OnDelete.ChangesRows(), follows: k.OnUpdate.ChangesRows()})
		}
	}
	return c
}

func lowered(names []string) []string {
	for i, name := range names {
		names[i] = strings.ToLower(name)
	}
	return names
}

func folded(id snapshot.TableID) snapshot.TableID {
	return snapshot.TableID{Database: strings.ToLower(id.Database), Name: strings.ToLower(id.Name)}
}

// causeIn returns the notes on a table, and nil if no cascading key refers to it.
func (c *cascades) causeIn(id snapshot.TableID) *cause {
	id = folded(id)
	if c.causes[id] == nil && len(c.keys[id]) > 0 {
		c.causes[id] = &cause{updated: map[string]bool{}}
	}
	return c.causes[id]
}

// noteDelete notes that rows of a table were deleted.
func (c *cascades) noteDelete(id snapshot.TableID) {
	c.possible = true
	if in := c.causeIn(id); in != nil {
		in.deleted = true
	}
}

// noteUnknownUpdate notes that rows of a table were updated, in whatever columns.
func (c *cascades) noteUnknownUpdate(id snapshot.TableID) {
	c.possible = true
	for _, key := range c.keys[folded(id)] {
		c.causeIn(id).update(key.referred)
	}
}

// watches says whether it matters which columns of a table are updated.
func (c *cascades) watches(id snapshot.TableID) bool {
	return slices.ContainsFunc(c.keys[folded(id)], func(key foreignKey) bool { return key.follows })
}

// noteUpdate notes the columns in which two canonical rows of a watched table differ.
func (c *cascades) noteUpdate(t *snapshot.Table, before, after []byte) error {
	in, wires := c.causeIn(t.ID()), t.Wires()
	was, err := snapshot.SplitRow(before, wires, nil)
	if err != nil {
		return err
	}
	is, err := snapshot.SplitRow(after, wires, nil)
	if err != nil {
		return err
	}
	for i, column := range t.Columns {
		if !bytes.Equal(was[i], is[i]) || (was[i] == nil) != (is[i] == nil) {
			in.updated[strings.ToLower(column.Name)] = true
		}
	}
	return nil
}

// update notes updated columns, and says whether one of them is new.
func (in *cause) update(columns []string) (isNew bool) {
	for _, column := range columns {
		isNew, in.updated[column] = isNew || !in.updated[column], true
	}
	return isNew
}

// reached returns the tables that a chain of foreign keys leads to from a deleted row, or from an updated column.
func (c *cascades) reached(tables []snapshot.Table) []snapshot.TableID {
	if !c.possible {
		return nil
	}
	stored := map[snapshot.TableID][]snapshot.Column{}
	for _, t := range tables {
		stored[folded(t.ID())] = t.Columns
	}
	for parent := range c.keys {
		if _, exists := stored[parent]; !exists || c.redefined[parent] {
			c.noteDelete(parent)
			c.noteUnknownUpdate(parent)
		}
	}
	reached := map[snapshot.TableID]bool{}
	for _, id := range c.unclear {
		reached[id] = true
		c.noteDelete(id)
		c.noteUnknownUpdate(id)
	}
	for next := slices.Collect(maps.Keys(c.causes)); len(next) > 0; next = next[1:] {
		in := c.causes[next[0]]
		isUpdated := func(column string) bool {
			isGenerated := !slices.ContainsFunc(stored[next[0]], func(c snapshot.Column) bool { return strings.ToLower(c.Name) == column })
			return in.updated[column] || isGenerated && len(in.updated) > 0
		}
		for _, key := range c.keys[next[0]] {
			deletes := in.deleted && key.deletes
			updates := in.deleted && key.clears || key.follows && slices.ContainsFunc(key.referred, isUpdated)
			if !deletes && !updates {
				continue
			}
			reached[key.child] = true
			child := c.causeIn(key.child)
			if child == nil {
				continue
			}
			isNew := updates && child.update(key.columns) || deletes && !child.deleted
			if child.deleted = child.deleted || deletes; isNew {
				next = append(next, folded(key.child))
			}
		}
	}
	return slices.Collect(maps.Keys(reached))
}
