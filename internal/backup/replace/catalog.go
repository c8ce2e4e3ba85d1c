package replace

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// catalog is the existing schema of a server in use, as far as it matters to a partial restore.
type catalog struct {
	databases []string
	// isView has an entry for every table (false) and view (true).
	isView map[snapshot.TableID]bool
	// owners maps each foreign key, check and trigger in the destination databases to its table.
	owners map[ownedName]nameOwner
	// definitions has the destination tables that own such a name or are replaced, and their children and parents in any database.
	definitions map[snapshot.TableID]sqltext.Definition
	// triggers has the CREATE statements of the triggers in the destination databases.
	triggers map[ownedName]string
	// references are all foreign keys of the server. Their real columns are not read: one unnamed column stands for them.
	references []cascade.Key
	histograms map[snapshot.TableID][]snapshot.Histogram
	// objects has the CREATE statements of the existing views, routines and events that are also being restored, keyed like "view shop.v".
	objects map[string]string
	// bodies are the bodies of all views, routines, triggers and events. They are read only if a table loses a column.
	bodies []snapshot.Object
	// grants has the statements that grant the privileges on routines, by their "ON kind name TO" part in lower case.
	grants map[string][]string
	// distrustsFunctions is true if the server has a binary log and log_bin_trust_function_creators is off.
	distrustsFunctions bool
	chain              chainFacts
	// loaded has the bytes that the work tables hold so far, by their names in the backup.
	loaded map[snapshot.TableID]int64
	// extents has the sizes of the tables, once they are loaded.
	extents map[snapshot.TableID]extents
}

// The kinds of names that are unique in a database, and not only in their table.
const (
	kindForeignKey = "FOREIGN KEY"
	kindCheck      = "CHECK"
	kindTrigger    = "TRIGGER"
)

// ownedName is the lower-case name of a foreign key, check or trigger, which is unique in its database.
type ownedName struct{ kind, database, name string }

// ownedAs returns the case-insensitive map key for the name of a foreign key, check or trigger in a database.
func ownedAs(kind, database, name string) ownedName {
	return ownedName{kind, database, strings.ToLower(name)}
}

// nameOwner is the table that has a foreign key, check or trigger, with the exact spelling of that name.
type nameOwner struct {
	table snapshot.TableID
	name  string
}

// readTables returns all tables and views of a server, and whether each is a view.
func readTables(ctx context.Context, cn *sql.Conn) (map[snapshot.TableID]bool, error) {
	all := map[snapshot.TableID]bool{}
	var id snapshot.TableID
	var view bool
	return all, conn.EachRow(ctx, cn, allTablesSQL, []any{&id.Database, &id.Name, &view}, func() { all[id] = view })
}

// readCatalog reads the server's existing schema, as far as a restore of the selected tables (part) depends on it.
func readCatalog(ctx context.Context, cn *sql.Conn, job restore.Job, part restore.Selection) (c catalog, err error) {
	c = catalog{owners: map[ownedName]nameOwner{}, definitions: map[snapshot.TableID]sqltext.Definition{}, triggers: map[ownedName]string{}}
	if c.databases, err = conn.Column[string](ctx, cn, allDatabasesSQL); err != nil {
		return c, err
	}
	if c.isView, err = readTables(ctx, cn); err != nil {
		return c, err
	}
	maps.DeleteFunc(c.isView, func(id snapshot.TableID, _ bool) bool { return isWorkTable(id.Name) })
	var databases []string
	for _, d := range job.Schema.Databases {
		database := part.Destination(snapshot.TableID{Database: d.Name}).Database
		databases = append(databases, database)
		for _, query := range []string{ownersSQL, triggerOwnersSQL} {
			var kind, name, table string
			if err := conn.EachRow(ctx, cn, query, []any{&kind, &name, &table}, func() {
				if isWorkTable(table) {
					return
				}
				id := snapshot.TableID{Database: database, Name: table}
				c.owners[ownedAs(kind, database, name)], c.definitions[id] = nameOwner{id, name}, sqltext.Definition{}
			}, database); err != nil {
				return c, err
			}
		}
	}
	k := cascade.Key{Columns: []string{""}, ParentColumns: []string{""}}
	into := []any{&k.Child.Database, &k.Child.Name, &k.Parent.Database, &k.Parent.Name, &k.OnDelete, &k.OnUpdate}
	if err := conn.EachRow(ctx, cn, referencesSQL, into, func() {
		if c.references = append(c.references, k); slices.Contains(databases, k.Parent.Database) {
			c.definitions[k.Child] = sqltext.Definition{}
		}
	}); err != nil {
		return c, err
	}
	for id := range c.definitions {
		text, err := load.ShowTable(ctx, cn, id)
		if err == nil {
			c.definitions[id], err = sqltext.ParseDefinition(text)
		}
		if err != nil {
			return c, fmt.Errorf("table %s: %w", id, err)
		}
	}
	for name, o := range c.owners {
		if name.kind == kindTrigger {
			trigger := snapshot.Object{Kind: "trigger", Database: name.database, Name: o.name}
			if c.triggers[name], err = load.ShowObject(ctx, cn, trigger); err != nil {
				return c, err
			}
		}
	}
	if err := c.readReplaced(ctx, cn, job, part); err != nil {
		return c, err
	}
	return c, c.readObjects(ctx, cn, job, part)
}

// readReplaced reads the definitions of the tables that may be replaced, of the parents of restored tables, and of what depends on their
// columns. It skips a table that the server cannot open: that may be why it is restored.
func (c *catalog) readReplaced(ctx context.Context, cn *sql.Conn, job restore.Job, part restore.Selection) error {
	c.histograms = map[snapshot.TableID][]snapshot.Histogram{}
	if part.Renames() {
		return nil
	}
	losesColumn := false
	for _, t := range job.Schema.Tables {
		ids := []snapshot.TableID{t.ID()}
		for _, k := range cascade.KeysOf(t.ID(), t.Create) {
			ids = append(ids, k.Parent)
		}
		for _, id := range ids {
			if view, there := c.isView[id]; !there || view || hasKey(c.definitions, id) {
				continue
			}
			text, err := load.ShowTable(ctx, cn, id)
			if err != nil && conn.ErrorNumber(err) == 0 {
				return fmt.Errorf("table %s: %w", id, err)
			}
			if d, err := sqltext.ParseDefinition(text); err == nil {
				c.definitions[id] = d
			}
		}
		losesColumn = losesColumn || slices.ContainsFunc(c.definitions[t.ID()].Items, func(item string) bool {
			return sqltext.ColumnName(item) != "" && !strings.Contains(t.Create, "\n  "+sqltext.FirstToken(item))
		})
	}
	var id snapshot.TableID
	var h snapshot.Histogram
	err := conn.EachRow(ctx, cn, liveHistogramsSQL, []any{&id.Database, &id.Name, &h.Column, &h.Buckets}, func() {
		c.histograms[id] = append(c.histograms[id], h)
	})
	if err != nil || !losesColumn {
		return err
	}
	for _, query := range bodiesSQL {
		var o snapshot.Object
		into := []any{&o.Kind, &o.Database, &o.Name, &o.Create}
		if err := conn.EachRow(ctx, cn, query, into, func() { c.bodies = append(c.bodies, o) }); err != nil {
			return err
		}
	}
	return nil
}

// readObjects reads the server's own versions of the restored views, routines and events, and the grants on routines.
func (c *catalog) readObjects(ctx context.Context, cn *sql.Conn, job restore.Job, part restore.Selection) (err error) {
	c.objects, c.grants = map[string]string{}, map[string][]string{}
	for _, o := range job.Schema.Objects {
		if o.Database = part.Destination(snapshot.TableID{Database: o.Database}).Database; o.Kind != "trigger" &&
			slices.Contains(c.databases, o.Database) {
			if c.objects[nameOf(o)], err = load.ShowObject(ctx, cn, o); err != nil {
				return err
			}
		}
	}
	if !slices.ContainsFunc(job.Schema.Objects, isRoutine) {
		return nil
	}
	if c.distrustsFunctions, err = conn.Value[bool](ctx, cn, distrustsFunctionsSQL); err != nil {
		return err
	}
	var kind, database, name, user, host, privileges string
	return conn.EachRow(ctx, cn, routineGrantsSQL, []any{&kind, &database, &name, &user, &host, &privileges}, func() {
		on := grantTarget(kind, database, name)
		account := sqltext.Identifiers([]string{user, host}, "@")
		c.grants[strings.ToLower(on)] = append(c.grants[strings.ToLower(on)], "GRANT "+privileges+on+account)
	})
}
