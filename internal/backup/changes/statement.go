package changes

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// reach is the scope of the rows that a statement in the binary log may have changed.
type reach int

const (
	reachNone      reach = iota // no rows
	reachTables                 // rows of the tables that it names
	reachDatabases              // rows of the databases that it names
	reachUnknown                // not known
)

// harmlessPrefixes begin the statements that change no rows of base tables. ROLLBACK is not one: it undoes logged rows.
var harmlessPrefixes = []string{
	"BEGIN", "START TRANSACTION", "COMMIT", "SAVEPOINT", "RELEASE SAVEPOINT", "XA",
	"CREATE DATABASE", "CREATE SCHEMA", "ALTER DATABASE", "ALTER SCHEMA",
	"CREATE TEMPORARY TABLE", "DROP TEMPORARY TABLE", "DROP TEMPORARY TABLES",
	"ANALYZE", "FLUSH", "INSTALL", "UNINSTALL", "CREATE SERVER", "ALTER SERVER", "DROP SERVER",
	"CREATE RESOURCE GROUP", "ALTER RESOURCE GROUP", "DROP RESOURCE GROUP", "CREATE SPATIAL REFERENCE SYSTEM",
	"DROP SPATIAL REFERENCE SYSTEM",
	"CREATE FUNCTION", "CREATE AGGREGATE FUNCTION", "DROP FUNCTION", "ALTER FUNCTION", "CREATE PROCEDURE", "DROP PROCEDURE",
	"ALTER PROCEDURE", "DROP VIEW", "DROP TRIGGER", "DROP EVENT",
	"CREATE TABLESPACE", "ALTER TABLESPACE", "DROP TABLESPACE", "CREATE UNDO TABLESPACE", "ALTER UNDO TABLESPACE", "DROP UNDO TABLESPACE",
	"ALTER INSTANCE",
	// A view, a routine, a trigger or an event.
	"CREATE DEFINER", "CREATE OR REPLACE", "CREATE ALGORITHM", "CREATE SQL", "CREATE VIEW", "CREATE TRIGGER", "CREATE EVENT",
	"ALTER DEFINER", "ALTER ALGORITHM", "ALTER SQL", "ALTER VIEW", "ALTER EVENT",
}

var accountPrefixes = []string{"CREATE USER", "ALTER USER", "DROP USER", "RENAME USER", "CREATE ROLE", "DROP ROLE", "SET PASSWORD",
	"SET DEFAULT ROLE", "GRANT", "REVOKE"}

// tableDDLPrefixes begin the statements that may change the tables they name.
var tableDDLPrefixes = []string{"CREATE TABLE", "ALTER TABLE", "DROP TABLE", "DROP TABLES", "TRUNCATE", "RENAME TABLE", "RENAME TABLES",
	"CREATE INDEX", "CREATE UNIQUE INDEX",
	"CREATE FULLTEXT INDEX", "CREATE SPATIAL INDEX", "DROP INDEX", "OPTIMIZE", "REPAIR", "IMPORT TABLE", "CHECK TABLE"}

var dropDatabasePrefixes = []string{"DROP DATABASE", "DROP SCHEMA"}

// maxPrefixTokens is the number of tokens in the longest statement prefix.
const maxPrefixTokens = 4

// startsWith reports whether a statement certainly starts with one of these keyword sequences.
func startsWith(q event.Query, beginnings ...string) bool {
	head := q.Head(maxPrefixTokens)
	return slices.ContainsFunc(beginnings, func(beginning string) bool { return sqltext.Begins(head, beginning) })
}

// reachOf classifies a statement by its first keywords. One that cannot be parsed with certainty may have changed anything.
func reachOf(q event.Query) reach {
	switch {
	case startsWith(q, harmlessPrefixes...), startsWith(q, accountPrefixes...), len(q.Head(1)) == 0:
		return reachNone
	case startsWith(q, dropDatabasePrefixes...) && namesIn(q).certain:
		return reachDatabases
	case startsWith(q, tableDDLPrefixes...) && namesIn(q).certain:
		return reachTables
	}
	return reachUnknown
}

// tablesReachedBy returns the tables of the schema whose rows the statement may have changed; r says whether it affects named tables or
// whole databases. It errs on the side of too many, by looking for their names anywhere in the statement.
func tablesReachedBy(q event.Query, r reach, schema *snapshot.Schema) (ids []snapshot.TableID) {
	names := namesIn(q)
	for i := range schema.Tables {
		if id := schema.Tables[i].ID(); r == reachTables && names.hasTable(id) || r == reachDatabases && names.has(id.Database) {
			ids = append(ids, id)
		}
	}
	return ids
}

// mentionedNames holds the identifiers that a statement may contain.
type mentionedNames struct {
	names    map[string]bool // in lower case
	database string          // the statement's default database
	nonASCII bool            // some name is not ASCII
	certain  bool            // the statement could be tokenized reliably
}

// namesIn returns the words of statement q that may name a table or database, in lower case.
func namesIn(q event.Query) mentionedNames {
	tokens, certain := q.Tokens()
	m := mentionedNames{names: map[string]bool{}, database: q.Database, certain: certain}
	for _, t := range tokens {
		name := t.Name()
		if certain && t.Text[0] == '"' { // a prepared statement is logged with the sql_mode of its execution
			name = sqltext.Unquote(t.Text)
		}
		m.names[strings.ToLower(name)], m.nonASCII = true, m.nonASCII || hasNonASCII(name)
	}
	return m
}

// has reports whether the statement may contain name. All non-ASCII names count as equal, because their bytes depend on the client's
// character set.
func (m mentionedNames) has(name string) bool {
	return !m.certain || m.names[strings.ToLower(name)] || m.nonASCII && hasNonASCII(name)
}

// hasTable reports whether the statement may name table id: it has the table's name, and names or runs in its database.
func (m mentionedNames) hasTable(id snapshot.TableID) bool {
	return m.has(id.Name) && (strings.EqualFold(id.Database, m.database) || m.has(id.Database))
}

func hasNonASCII(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool { return r >= utf8.RuneSelf })
}
