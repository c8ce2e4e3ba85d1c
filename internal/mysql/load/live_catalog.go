package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// catalog is what a server in use has where a part of a backup is to go.
type catalog struct {
	databases []string
	// isView has all tables and views.
	isView map[snapshot.TableID]bool
	// owners has the table of each foreign key, check and trigger in the databases that the part goes to.
	owners map[ownedName]owner
	// definitions has the tables of those databases that own something, and their children anywhere.
	definitions map[snapshot.TableID]definition
	// triggers has the statements of those databases' triggers.
	triggers map[ownedName]string
}

// The kinds of names that are unique in a database, and not only in their table.
const (
	kindForeignKey = "FOREIGN KEY"
	kindCheck      = "CHECK"
	kindTrigger    = "TRIGGER"
)

// ownedName is such a name, in lower case.
type ownedName struct{ kind, database, name string }

func ownedAs(kind, database, name string) ownedName {
	return ownedName{kind, database, strings.ToLower(name)}
}

// owner is the table that has a name, and how the name is spelt there.
type owner struct {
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

// readCatalog reads what planPlacement needs to know of the server.
func readCatalog(ctx context.Context, cn *sql.Conn, job restore.Job, part restore.Selection) (c catalog, err error) {
	c = catalog{owners: map[ownedName]owner{}, definitions: map[snapshot.TableID]definition{}, triggers: map[ownedName]string{}}
	if c.databases, err = conn.Column[string](ctx, cn, allDatabasesSQL); err != nil {
		return c, err
	}
	if c.isView, err = readTables(ctx, cn); err != nil {
		return c, err
	}
	var databases []string
	for _, d := range job.Schema.Databases {
		database := part.Destination(snapshot.TableID{Database: d.Name}).Database
		databases = append(databases, database)
		for _, query := range []string{ownersSQL, triggerOwnersSQL} {
			var kind, name, table string
			if err := conn.EachRow(ctx, cn, query, []any{&kind, &name, &table}, func() {
				id := snapshot.TableID{Database: database, Name: table}
				c.owners[ownedAs(kind, database, name)], c.definitions[id] = owner{id, name}, definition{}
			}, database); err != nil {
				return c, err
			}
		}
	}
	var child, parent snapshot.TableID
	if err := conn.EachRow(ctx, cn, referencesSQL, []any{&child.Database, &child.Name, &parent.Database, &parent.Name}, func() {
		if slices.Contains(databases, parent.Database) {
			c.definitions[child] = definition{}
		}
	}); err != nil {
		return c, err
	}
	for id := range c.definitions {
		text, err := showCreate(ctx, cn, id)
		if err == nil {
			c.definitions[id], err = parseDefinition(text)
		}
		if err != nil {
			return c, fmt.Errorf("table %s: %w", id, err)
		}
	}
	for name, o := range c.owners {
		if name.kind == kindTrigger {
			if c.triggers[name], err = showObject(ctx, cn, snapshot.Object{Kind: "trigger", Database: name.database, Name: o.name}); err != nil {
				return c, err
			}
		}
	}
	return c, nil
}

// statementColumn is the column of SHOW CREATE that has the statement, for each kind of object.
var statementColumn = map[string]int{"view": 1, "function": 2, "procedure": 2, "trigger": 2, "event": 3}

// showObject returns the statement of the server's object of that kind and name, as a snapshot would have it, or "" without one.
func showObject(ctx context.Context, cn *sql.Conn, o snapshot.Object) (string, error) {
	if err := execf(ctx, cn, useSQL, "mysql"); err != nil { // a view's names are qualified unless they are of the default database
		return "", err
	}
	rows, err := cn.QueryContext(ctx, fmt.Sprintf(showObjectSQL, o.Kind, sqltext.Identifier(o.Database, o.Name)))
	if slices.Contains([]uint16{errNoSuchTable, errNotThatKind, errNoRoutine, errNoTrigger, errNoEvent}, conn.ErrorNumber(err)) {
		return "", nil
	} else if err != nil {
		return "", fmt.Errorf("%s %s.%s: %w", o.Kind, o.Database, o.Name, err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil || !rows.Next() {
		return "", errors.Join(err, rows.Err())
	}
	texts, into := make([]sql.NullString, len(columns)), make([]any, len(columns))
	for i := range into {
		into[i] = &texts[i]
	}
	err = rows.Scan(into...)
	return texts[statementColumn[o.Kind]].String, err
}
