package load

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createStatement returns the CREATE TABLE for t after which SHOW CREATE TABLE prints d.
func createStatement(d sqltext.Definition, t snapshot.Table) string {
	d = d.WithInheritedCollation()
	d.Items = slices.Clone(d.Items)
	for i, item := range d.Items {
		if strings.Contains(item, "?") || len(t.Members) > 0 {
			known, _ := t.MembersOf(sqltext.ColumnName(item))
			d.Items[i] = sqltext.WithExactMembers(item, known.Hex)
		}
	}
	return d.String()
}

// createStatements returns all statements after which SHOW CREATE TABLE prints d. They run in the table's database.
func createStatements(d sqltext.Definition, t snapshot.Table) []string {
	statements := []string{createStatement(d, t)}
	if clauses := d.DroppedDefaults(); len(clauses) > 0 {
		statements = append(statements, fmt.Sprintf(alterSQL, sqltext.Identifier(t.Name), strings.Join(clauses, ", ")))
	}
	return statements
}

// deferrableKeys returns the indexes that can be built after the load. It excludes the key that identifies rows, indexes on an
// AUTO_INCREMENT column (which needs one), and InnoDB's FTS_DOC_ID_INDEX.
func deferrableKeys(d sqltext.Definition, t snapshot.Table) []string {
	counted := ""
	for _, item := range d.Items {
		if strings.HasPrefix(item, "`") && sqltext.IndexUnquoted(item, " AUTO_INCREMENT") >= 0 {
			counted = sqltext.FirstToken(item)
		}
	}
	var keys []string
	for _, item := range d.Items {
		name := sqltext.KeyName(item)
		if name == "" || name == sqltext.Identifier(t.KeyName) || name == "`FTS_DOC_ID_INDEX`" {
			continue
		}
		if counted != "" && strings.Contains(item[len(name):], counted) {
			continue
		}
		keys = append(keys, item)
	}
	return keys
}

func quoteID(t snapshot.TableID) string { return sqltext.Identifier(t.Database, t.Name) }
