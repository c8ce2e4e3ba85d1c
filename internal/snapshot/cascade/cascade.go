// Package cascade follows foreign keys from a changed table to the tables whose rows change with it.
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
}

// KeysOf returns the foreign keys in a table's SHOW CREATE TABLE.
func KeysOf(table snapshot.TableID, create string) (keys []Key) {
	found, _ := sqltext.ForeignKeys(create) // the server's own text is never unclear
	for _, k := range found {
		keys = append(keys, Key{Name: k.Name, Child: table, Columns: k.Columns, ParentColumns: k.ParentColumns,
			Parent:   snapshot.TableID{Database: cmp.Or(k.ParentDatabase, table.Database), Name: k.Parent},
			OnDelete: k.OnDelete, OnUpdate: k.OnUpdate})
	}
	return keys
}

// Graph has the foreign keys that change rows, by their parents.
type Graph map[snapshot.TableID][]Key

// GraphOf returns the graph of some tables' keys.
func GraphOf(tables []snapshot.Table) Graph {
	g := Graph{}
	for _, t := range tables {
		g.Add(KeysOf(t.ID(), t.Create)...)
	}
	return g
}

// Add takes those of the keys that change rows.
func (g Graph) Add(keys ...Key) {
	for _, k := range keys {
		if k.OnDelete.ChangesRows() || k.OnUpdate.ChangesRows() {
			g[k.Parent] = append(g[k.Parent], k)
		}
	}
}

// Rename moves the keys from and to a table, as the server does. That also renames the keys whose names it has generated.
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

// Change says that rows of a table are deleted, or else updated.
type Change struct {
	Table   snapshot.TableID
	Deletes bool
}

// Follow returns what foreign keys may do to other tables after a change, over any number of levels, the nearest first.
// An update counts as one of every column.
func (g Graph) Follow(first Change) (reached []Change) {
	type cause struct {
		Change
		column string // the updated one, in lower case; empty for any
	}
	causes := []cause{{Change: first}}
	add := func(c cause) {
		if !slices.Contains(causes, c) {
			causes = append(causes, c)
		}
		if c.Table != first.Table && !slices.Contains(reached, c.Change) {
			reached = append(reached, c.Change)
		}
	}
	for i := 0; i < len(causes); i++ {
		c := causes[i]
		isUpdated := func(column string) bool { return c.column == "" || c.column == strings.ToLower(column) }
		for _, k := range g[c.Table] {
			switch {
			case c.Deletes && k.OnDelete == sqltext.Cascade:
				add(cause{Change: Change{k.Child, true}})
			case c.Deletes && k.OnDelete.ChangesRows(), !c.Deletes && k.OnUpdate.ChangesRows() && slices.ContainsFunc(k.ParentColumns, isUpdated):
				for _, column := range k.Columns {
					add(cause{Change{k.Child, false}, strings.ToLower(column)})
				}
			}
		}
	}
	return reached
}
