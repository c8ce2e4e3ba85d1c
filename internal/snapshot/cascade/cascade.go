// Package cascade follows foreign keys from a changed table to the tables whose rows change with it. The package must not ask a server.
package cascade

import (
	"cmp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Key is a foreign key with the full names of its tables. No name in it is quoted.
type Key struct {
	Name                   string
	Child, Parent          snapshot.TableID
	Columns, ParentColumns []string
	OnDelete, OnUpdate     sqltext.Action
	// Generated is true if one of ParentColumns is a generated column, which an update of any column may change. The caller sets it.
	Generated bool
}

// KeysOf returns the foreign keys in a table's SHOW CREATE TABLE.
func KeysOf(table snapshot.TableID, create string) []Key {
	keys, _ := ReadKeys(table, create) // the server's own text is never unclear
	return keys
}

// ReadKeys returns the foreign keys in a CREATE TABLE, for callers that must not miss one. If certain is false, there may be others.
func ReadKeys(table snapshot.TableID, create string) (keys []Key, certain bool) {
	found, certain := sqltext.ForeignKeys(create)
	for _, k := range found {
		keys = append(keys, Key{Name: k.Name, Child: table, Columns: k.Columns, ParentColumns: k.ParentColumns,
			Parent:   snapshot.TableID{Database: cmp.Or(k.ParentDatabase, table.Database), Name: k.Parent},
			OnDelete: k.OnDelete, OnUpdate: k.OnUpdate})
	}
	return keys, certain
}

// Graph maps each parent table to the foreign keys that cascade its changes to child rows.
type Graph map[snapshot.TableID][]Key

// GraphOf returns the cascading foreign keys of the tables, by parent.
func GraphOf(tables []snapshot.Table) Graph {
	g := Graph{}
	for _, t := range tables {
		g.Add(KeysOf(t.ID(), t.Create)...)
	}
	return g
}

// Add adds the keys whose ON DELETE or ON UPDATE action changes rows, and ignores the others.
func (g Graph) Add(keys ...Key) {
	for _, k := range keys {
		if k.OnDelete.ChangesRows() || k.OnUpdate.ChangesRows() {
			g[k.Parent] = append(g[k.Parent], k)
		}
	}
}

// Rename updates the keys from and to a renamed table. As MySQL does, it also renames the keys that have generated names.
func (g Graph) Rename(from, to snapshot.TableID) {
	const generated = "_ibfk_"
	moved := g[from]
	delete(g, from)
	g[to] = append(g[to], moved...)
	for parent, keys := range g {
		for i := range keys {
			key := &keys[i]
			if key.Parent = parent; key.Child != from {
				continue
			}
			key.Child = to
			if number, found := strings.CutPrefix(key.Name, from.Name+generated); found {
				key.Name = to.Name + generated + number
			}
		}
	}
}

// Change is a delete (if Deletes is true) or an update of rows in a table.
type Change struct {
	Table   snapshot.TableID
	Deletes bool
}

// Cause is a Change with the column that is updated. Column is in lower case, and empty for any.
type Cause struct {
	Change
	Column string
}

// Follow returns the changes that foreign keys may cascade from first to other tables. An update counts as an update of every column.
func (g Graph) Follow(first Change) []Change {
	return slices.DeleteFunc(g.Reach([]Cause{{Change: first}}), func(c Change) bool { return c.Table == first.Table })
}

// Reach returns the changes that foreign keys may cascade from the causes, over any number of levels, the nearest first.
func (g Graph) Reach(causes []Cause) (reached []Change) {
	causes = slices.Clone(causes)
	followed, listed := map[Cause]bool{}, map[Change]bool{}
	add := func(c Cause) {
		if !followed[c] {
			causes, followed[c] = append(causes, c), true
		}
		if !listed[c.Change] {
			reached, listed[c.Change] = append(reached, c.Change), true
		}
	}
	for i := 0; i < len(causes); i++ {
		c := causes[i]
		isUpdated := func(column string) bool { return c.Column == "" || c.Column == strings.ToLower(column) }
		for _, k := range g[c.Table] {
			switch {
			case c.Deletes && k.OnDelete == sqltext.Cascade:
				add(Cause{Change: Change{k.Child, true}})
			case c.Deletes && k.OnDelete.ChangesRows(),
				!c.Deletes && k.OnUpdate.ChangesRows() && (k.Generated || slices.ContainsFunc(k.ParentColumns, isUpdated)):
				for _, column := range k.Columns {
					add(Cause{Change{k.Child, false}, strings.ToLower(column)})
				}
			}
		}
	}
	return reached
}
