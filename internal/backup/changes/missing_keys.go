package changes

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// A foreign key that a restore could not make does not cascade in the replay, and before MySQL 9.6 the log lacks what it changed.

// missingKeys returns the foreign keys of the snapshot that the server lacks.
func (r *replay) missingKeys() (keys []cascade.Key) {
	for _, t := range r.Tables {
		if names := r.MissingKeys[t.ID()]; len(names) > 0 {
			keys = append(keys, slices.DeleteFunc(cascade.KeysOf(t.ID(), t.Create), func(k cascade.Key) bool {
				return !slices.Contains(names, k.Name)
			})...)
		}
	}
	return keys
}

// standInKeySQL returns the statement that adds a stand-in for a missing foreign key of table id that transaction t drops, or "". It
// returns each once.
func (r *replay) standInKeySQL(id snapshot.TableID, t transaction) string {
	for _, k := range r.missingKeys() {
		if name := sqltext.Identifier(id.Database, id.Name, k.Name); k.Child == id && dropsKey(t.statement, k.Name) &&
			!slices.Contains(r.suppliedKeys, name) {
			r.suppliedKeys = append(r.suppliedKeys, name)
			return fmt.Sprintf(makeStandInKeySQL, sqltext.Identifier(id.Database, id.Name), sqltext.Identifier(k.Name),
				sqltext.Identifiers(k.Columns, ", "))
		}
	}
	return ""
}

// dropsKey reports whether a statement drops a foreign key of this name.
func dropsKey(q event.Query, name string) bool {
	tokens, _ := q.Tokens()
	for i := range tokens {
		for _, phrase := range []string{"DROP FOREIGN KEY", "DROP CONSTRAINT"} {
			if at := i + 1 + strings.Count(phrase, " "); sqltext.Begins(tokens[i:], phrase) && at < len(tokens) &&
				strings.EqualFold(tokens[at].Name(), name) {
				return true
			}
		}
	}
	return false
}

// noteLostCascades names the tables whose rows are wrong, because a missing foreign key would have cascaded in the replay.
func (r *replay) noteLostCascades(ctx context.Context) error {
	for _, key := range r.missingKeys() {
		if !key.OnDelete.ChangesRows() && !key.OnUpdate.ChangesRows() {
			continue
		}
		c := newCascades(r.Tables)
		if err := c.readCauses(ctx, r.History, key); err != nil {
			return err
		}
		if wrong := c.changedThrough(key); len(wrong) > 0 {
			r.notes = append(r.notes, snapshot.Note{Differs: true, Doubt: true, Of: "table " + key.Child.String(), Text: fmt.Sprintf(
				"ROWS ARE WRONG in %s: the binary log changes %s, and the missing foreign key %s would have cascaded. The key's note has its "+
					"definition; a snapshot from after those changes has the right rows", printable.List(wrong, 20), key.Parent, key.Name)})
		}
	}
	return nil
}

// readCauses records the deletes and updates in h that the source has cascaded without logging that, up to the statement that drops key.
func (c *cascades) readCauses(ctx context.Context, h *binlog.History, key cascade.Key) error {
	dropped := false
	add := func(e event.Event) error {
		switch parsed := e.Parsed.(type) {
		case *replication.QueryEvent:
			q := event.QueryOf(parsed)
			dropped = dropped || dropsKey(q, key.Name) && namesIn(q).hasTable(key.Child)
			c.noteStatement(q)
		case *replication.RowsEvent:
			if parsed.Flags&(noForeignKeyChecks|cascadesAreLogged) == 0 {
				return c.noteRows(e, parsed)
			}
		}
		return nil
	}
	var walker event.Walker
	return h.Play(ctx, gtidset.Set{}, func(e binlog.Event) error {
		if dropped {
			return nil
		}
		return walker.Walk(e.Raw, add)
	})
}

// noteStatement records the parents that a statement names: DDL may move their columns, and anything else may change their rows.
func (c *cascades) noteStatement(q event.Query) {
	reach := reachOf(q)
	if reach == reachNone {
		return
	}
	names := namesIn(q)
	for parent := range c.graph {
		if !names.hasTable(parent) {
			continue
		}
		if c.redefined[parent] = true; reach == reachUnknown {
			c.noteDelete(parent)
			c.noteUnknownUpdate(parent)
		}
	}
}

// noteRows records a delete, or the columns that an update has changed.
func (c *cascades) noteRows(e event.Event, rows *replication.RowsEvent) (err error) {
	id := tableIDOf(rows.Table).Lower()
	switch kind := rows.Type(); {
	case kind == replication.EnumRowsEventTypeDelete:
		c.noteDelete(id)
	case kind == replication.EnumRowsEventTypeInsert || !c.cascadesUpdates(id):
	case c.redefined[id] || len(c.tables[id]) != 1:
		c.noteUnknownUpdate(id)
	default:
		err = e.DecodeRows()
		d, _ := sqltext.ParseDefinition(c.tables[id][0].Create) // its columns come first, in the order of a row
		for i := 0; i+1 < len(rows.Rows); i += 2 {
			for at, value := range rows.Rows[i+1][:min(len(rows.Rows[i+1]), len(d.Items))] {
				if !slices.Contains(rows.SkippedColumns[i+1], at) &&
					(slices.Contains(rows.SkippedColumns[i], at) || !reflect.DeepEqual(rows.Rows[i][at], value)) {
					c.addCause(cascade.Cause{Change: cascade.Change{Table: id}, Column: strings.ToLower(sqltext.ColumnName(d.Items[at]))})
				}
			}
		}
	}
	return err
}

// changedThrough names the tables that the recorded causes reach through one foreign key.
func (c *cascades) changedThrough(key cascade.Key) (names []string) {
	child, marker := key.Child.Lower(), snapshot.TableID{}
	keys := c.graph[key.Parent.Lower()]
	at := slices.IndexFunc(keys, func(k cascade.Key) bool { return k.Child == child && k.Name == key.Name })
	if at < 0 {
		return nil
	}
	marked := keys[at]
	marked.Child = marker
	c.graph.Add(marked)
	for _, change := range c.graph.Reach(slices.Collect(maps.Keys(c.causes))) {
		if change.Table != marker {
			continue
		}
		for _, wrong := range append(c.graph.Follow(cascade.Change{Table: child, Deletes: change.Deletes}), cascade.Change{Table: child}) {
			for _, t := range c.tables[wrong.Table] {
				names = append(names, t.ID().String())
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
