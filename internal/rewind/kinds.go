package rewind

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// series is a set of release series of MySQL.
type series = mysqlversion.LongTerm

const (
	mysql80, mysql84, mysql97 = mysqlversion.MySQL80, mysqlversion.MySQL84, mysqlversion.MySQL97
	// testedSeries are those that rewind was tested with. A new series is not included automatically.
	testedSeries = mysql80 | mysql84 | mysql97
)

// testedSeriesOf returns the release series of a MySQL version, or 0 if rewind was not tested with it.
func testedSeriesOf(version string) series {
	return mysqlversion.Parse(version).LongTerm() & testedSeries
}

// statementContext says where a statement appears in the binary log: in a transaction, as DDL, or as a clause of ALTER TABLE.
type statementContext uint8

// The places where a statement can appear in the binary log.
const (
	inTransaction statementContext = iota // from BEGIN to the XID event
	definition                            // a transaction of its own, with the XID in its event
	alterClause                           // one clause of an ALTER TABLE
)

// statementKind is a kind of statement that crash recovery was seen to roll back without a trace.
type statementKind struct {
	name  string
	on    series // the MySQL release series on which the rollback was tested
	place statementContext
	// pattern matches the whole statement or clause, with parentheses collapsed to "()". An underscore between spaces is any one token.
	pattern string
}

// Regexp fragments for the allow list of statements that may be cut off. An underscore stands for any one token.
const (
	definer     = `(DEFINER = _ @ _ )?`
	viewOptions = `(ALGORITHM = _ )?` + definer + `(SQL SECURITY _ )?`
	tableOption = `(ENGINE (= )?INNODB |(AUTO_INCREMENT|COMMENT|ROW_FORMAT|KEY_BLOCK_SIZE|STATS_PERSISTENT) (= )?_ |` +
		`(DEFAULT )?(CHARSET|CHARACTER SET|COLLATE) (= )?_ )`
	createTable = `CREATE TABLE (IF NOT EXISTS )?_ `
	tableBody   = `\(\) (` + tableOption + `(, )?)*`
)

// rewindableKinds lists the statements that may be cut off a binary log. An XID in the event does not suffice, because recovery undoes only
// what InnoDB has prepared, and some statements change files before that. The first row that matches counts.
// TestRecoveryRollsBackEveryAllowedStatementKind tries each row on a real server; a row gets a MySQL release series once that has passed in
// "make test-long".
var rewindableKinds = []statementKind{
	{"row changes", testedSeries, inTransaction, `BEGIN `},
	{"SAVEPOINT", testedSeries, inTransaction, `SAVEPOINT _ `},
	{"INSERT, UPDATE, DELETE, REPLACE in statement format", testedSeries, inTransaction, `(INSERT|UPDATE|DELETE|REPLACE) .*`},
	{"CREATE TABLE ... SELECT", testedSeries, inTransaction, createTable + tableBody + `START TRANSACTION `},

	{"CREATE TABLE", testedSeries, definition, createTable + `(LIKE _ |` + tableBody + `(PARTITION BY .*)?)`},
	{"DROP TABLE", testedSeries, definition, `DROP TABLE .*`},
	{"RENAME TABLE", testedSeries, definition, `RENAME TABLES? .*`},
	{"TRUNCATE TABLE", testedSeries, definition, `TRUNCATE (TABLE )?_ `},
	{"CREATE, DROP INDEX", testedSeries, definition, `(CREATE (UNIQUE |FULLTEXT |SPATIAL )?|DROP )INDEX .*`},
	{"CREATE, ALTER, DROP VIEW", testedSeries, definition, `(CREATE (OR REPLACE )?|ALTER |DROP )` + viewOptions + `VIEW .*`},
	{"CREATE, DROP TRIGGER", testedSeries, definition, `(CREATE|DROP) ` + definer + `TRIGGER .*`},
	{"CREATE, ALTER, DROP PROCEDURE", testedSeries, definition, `(CREATE|ALTER|DROP) ` + definer + `PROCEDURE .*`},
	// Only a stored function is logged with a definer. DROP FUNCTION does not tell it from a loadable one.
	{"CREATE, ALTER FUNCTION (stored)", testedSeries, definition, `(CREATE DEFINER = _ @ _ |ALTER )FUNCTION .*`},
	{"CREATE, ALTER, DROP EVENT", testedSeries, definition, `(CREATE|ALTER|DROP) ` + definer + `EVENT .*`},
	// 8.0 and 8.4 keep the directory, and the same statement then stops the applier.
	{"CREATE DATABASE", mysql97, definition, `CREATE (DATABASE|SCHEMA) (IF NOT EXISTS )?_ ` + tableOption + `*`},
	{"CREATE, ALTER, DROP USER", testedSeries, definition, `(CREATE|ALTER|DROP) USER .*`},
	{"GRANT, REVOKE", testedSeries, definition, `(GRANT|REVOKE) .*`},

	{"ALTER TABLE: ADD, DROP, TRUNCATE, REORGANIZE PARTITION", testedSeries, alterClause, `(ADD|DROP|TRUNCATE|REORGANIZE) PARTITION .*`},
	{"ALTER TABLE: PARTITION BY, REMOVE PARTITIONING", testedSeries, alterClause, `PARTITION BY .*|REMOVE PARTITIONING `},
	{"ALTER TABLE: ADD, DROP, ALTER a column, index or constraint", testedSeries, alterClause, `(ADD|DROP|ALTER) .*`},
	{"ALTER TABLE: MODIFY, CHANGE", testedSeries, alterClause, `(MODIFY|CHANGE) .*`},
	{"ALTER TABLE: RENAME", testedSeries, alterClause, `RENAME .*`},
	{"ALTER TABLE: CONVERT TO, FORCE, table options", testedSeries, alterClause, `FORCE |(CONVERT TO )?` + tableOption + `+`},
	{"ALTER TABLE: ALGORITHM, LOCK", testedSeries, alterClause, `(ALGORITHM|LOCK) (= )?_ `},
}

// kindPatterns returns the compiled pattern of each allowed statement kind, in order. It compiles them on first use, because most runs need
// none.
var kindPatterns = sync.OnceValue(func() (all []*regexp.Regexp) {
	token := regexp.MustCompile(`\b_ `)
	for _, k := range rewindableKinds {
		all = append(all, regexp.MustCompile(`^(`+token.ReplaceAllLiteralString(k.pattern, `[^ ]+ `)+`)$`))
	}
	return all
})

// allowedKinds returns the names of a tokenized statement's kinds, or an error if the statement may not be cut off the binary log. on is
// the server's MySQL release series. The error quotes nothing of the statement, which may hold a secret.
func allowedKinds(tokens []string, at statementContext, on series) (names []string, err error) {
	parts := [][]string{collapseParentheses(tokens)}
	if startsWith(tokens, "CREATE", "TABLE") || startsWith(tokens, "ALTER", "TABLE") {
		for i := range tokens { // a partition can have these too, within parentheses
			if tokens[i] == "TABLESPACE" || startsWith(tokens[i:], "DATA", "DIRECTORY") {
				return nil, errors.New("has TABLESPACE or DATA DIRECTORY, and recovery does not roll back every change of such files")
			}
		}
	}
	if at == definition && startsWith(tokens, "ALTER", "TABLE") && len(parts[0]) > 3 {
		at, parts = alterClause, splitAlterClauses(parts[0][3:])
	}
	for _, part := range parts {
		k, listed := matchKind(part, at)
		switch {
		case !listed:
			return nil, errors.New("is a kind of statement that recovery does not roll back, or that rewind was not tested with")
		case k.on&on == 0:
			return nil, fmt.Errorf("is %s, which is cut off on MySQL %s only", k.name, k.on)
		}
		names = append(names, k.name)
	}
	return names, nil
}

// matchKind returns the first entry of the allow list that matches outline: the tokens of a statement or clause, with parentheses collapsed
// to "()".
func matchKind(outline []string, at statementContext) (statementKind, bool) {
	text := strings.Join(outline, " ") + " "
	for i, k := range rewindableKinds {
		if k.place == at && kindPatterns()[i].MatchString(text) {
			return k, true
		}
	}
	return statementKind{}, false
}

// splitAlterClauses splits the tokens after the table name of an ALTER TABLE into clauses.
func splitAlterClauses(outline []string) (all [][]string) {
	from := 0
	for i, token := range outline {
		switch {
		case i > from && (startsWith(outline[i:], "PARTITION", "BY") || startsWith(outline[i:], "REMOVE", "PARTITIONING")):
			all, from = append(all, outline[from:i]), i // these follow without a comma
		case i == from+1 && token == "PARTITION":
			return append(all, outline[from:]) // such a clause is the last, and its commas are between names
		case token == ",":
			all, from = append(all, outline[from:i]), i+1
		}
	}
	return append(all, outline[from:])
}

func startsWith(tokens []string, words ...string) bool {
	return len(tokens) >= len(words) && slices.Equal(tokens[:len(words)], words)
}
