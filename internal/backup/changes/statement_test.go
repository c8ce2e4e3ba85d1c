package changes

import (
	"database/sql/driver"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/sqltest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
)

// readWhole names the tables that a snapshot reads whole. It is * for all of them.
func readWhole(changed take.ChangeSet) (names []string) {
	if changed.Whole != "" {
		return []string{"*"}
	}
	for id, table := range changed.Tables {
		if table.Whole != "" {
			names = append(names, id.Name)
		}
	}
	return names
}

func TestStatementClassificationIgnoresSQLComments(t *testing.T) {
	big := snapshot.TableID{Database: "a", Name: "big"}
	schema := snapshot.Schema{Tables: []snapshot.Table{{Database: "a", Name: "small"}, {Database: "a", Name: "big"}}}
	answers := func(sql string) ([]string, string) {
		q := event.Query{Text: sql, Database: "a"}
		g := newCollector(gtidset.Set{}, schema, ample)
		g.addStatement(q)
		t := transaction{statement: q}
		return readWhole(g.changed), fmt.Sprintln(g.changed.Whole, mayChangeSchema(q, binlog.Scope{Tables: []snapshot.TableID{big}}),
			(&omitter{omit: binlog.Omit{Accounts: true}}).omits(q), objectKind(q), tablesNamedIn(t, []snapshot.TableID{big}),
			withoutEncryption(queryEvent(sql)) != nil, newStoppedError(t, 1, "").Statement)
	}
	for statement, whole := range map[string][]string{
		"alter table a . small add d int": {"small"}, "RENAME TABLE small TO _small_del , _small_gho TO small": {"small"},
		"CREATE UNIQUE INDEX i ON big (v)": {"big"}, "ALTER TABLE small ENCRYPTION = 'Y'": {"small"}, "DROP DATABASE a": {"small", "big"},
		"DROP TEMPORARY TABLE big": nil, "SET PASSWORD FOR u = 'secret'": nil, "SET DEFAULT ROLE r TO u": nil, "SAVEPOINT s": nil,
		"CREATE DEFINER = event @ h EVENT e ON SCHEDULE AT NOW() DO TRUNCATE big":                         nil,
		"CREATE DEFINER=`u`@`%` TRIGGER pt_osc_del AFTER DELETE ON small FOR EACH ROW DELETE FROM _small": nil,
		"XA COMMIT X'61',X'',1": {"*"}, "UPDATE small SET v = 1": {"*"}, "ROLLBACK TO s": {"*"},
	} {
		_, want := answers(statement)
		for _, sql := range sqltest.Commented(statement, sqltest.Comments) {
			tables, others := answers(sql)
			assert.ElementsMatch(t, whole, tables, sql)
			assert.Equal(t, want, others, sql)
		}
	}
}

func TestUnparsableStatementIsAssumedToAffectAllTables(t *testing.T) {
	scope := binlog.Scope{Tables: []snapshot.TableID{{Database: "a", Name: "big"}}}
	for _, sql := range []string{"/* TRUNCATE t", "/*!1 DROP USER */ u", "TRUNCATE\xa0big", "DROP TABLE t,\xa0big",
		"ALTER TABLE t COMMENT '\x95\\', RENAME big -- '"} {
		q := event.Query{Text: sql, Mode: sqltext.Mode{OtherCharset: true}}
		assert.Equal(t, reachUnknown, reachOf(q), sql)
		assert.True(t, mayChangeSchema(q, scope), sql)
	}
}

func TestTableWithUnparsableForeignKeysIsAffectedByEveryCascade(t *testing.T) {
	tables := []snapshot.Table{{Name: "child", Create: "CREATE TABLE `child` (FOREIGN KEY (`a`) REFERENCES `p` (`i`) ON DELETE LATER)"},
		{Name: "grandchild", Create: "CREATE TABLE `grandchild` (FOREIGN KEY (`a`) REFERENCES `child` (`i`) ON DELETE CASCADE)"}}
	c := newCascades(tables)
	assert.Empty(t, c.affectedTables())
	c.noteDelete(snapshot.TableID{Name: "p"})
	assert.Len(t, c.affectedTables(), 2)
}

func TestBinlogStatementsAreMappedToAffectedTables(t *testing.T) {
	s := mysqld(t, "a")
	exec(t, s, "CREATE TABLE work.small (id INT PRIMARY KEY)", "CREATE TABLE work.big (id INT PRIMARY KEY)")
	for _, c := range []struct {
		fact              string
		statements, whole []string
	}{
		{"gh-ost", []string{"create /* gh-ost */ table _small_gho like small", "alter /* gh-ost */ table _small_gho add c int",
			"rename /* gh-ost */ table small to _small_del, _small_gho to small", "drop /* gh-ost */ table _small_del"}, []string{"small"}},
		{"a version comment that was not executed", []string{"DROP /*!99999 USER big */ /*!80026 TABLE */ IF EXISTS _x, _y"}, nil},
		{"the same, prepared", []string{"PREPARE p FROM '/*!99999 DROP USER */ TRUNCATE big'", "EXECUTE p"}, []string{"big"}},
		{"ANSI_QUOTES", []string{"SET sql_mode = 'ANSI_QUOTES'", `TRUNCATE "big"`}, []string{"big"}},
		{"NO_BACKSLASH_ESCAPES", []string{"SET sql_mode = 'NO_BACKSLASH_ESCAPES'", `ALTER TABLE small COMMENT 'big\'`}, []string{"small"}},
		{"sjis", []string{"SET NAMES sjis", "ALTER TABLE small COMMENT '\x95\\'"}, []string{"*"}},
		{"latin1", []string{"SET NAMES latin1", "ALTER TABLE small COMMENT 'gr\xf6\xdfe'"}, []string{"small"}},
		{"CREATE TABLE ... SELECT", []string{"SET binlog_transaction_compression = ON", "CREATE TABLE c SELECT * FROM big"}, []string{"c"}},
		{"undone rows", []string{"BEGIN", "INSERT INTO big VALUES (1)", "SAVEPOINT s", "DELETE FROM big", "ROLLBACK TO s", "COMMIT"}, nil},
		{"compressed XA", []string{"SET binlog_transaction_compression = ON", "XA START 'x'", "INSERT INTO big VALUES (3)", "XA END 'x'",
			"XA PREPARE 'x'", "XA COMMIT 'x'"}, []string{"*"}},
	} {
		t.Run(c.fact, func(t *testing.T) {
			from := executed(t, s)
			inSession(t, s, c.statements...)
			changed, err := NewReader(configOf(s)).Since(t.Context(), from, executed(t, s), schemaOf(t, s), ample)
			require.NoError(t, err)
			assert.ElementsMatch(t, c.whole, readWhole(changed), changed.Whole)
		})
	}
}

// inSession runs statements on a connection that ends with them.
func inSession(t *testing.T, s *testenv.Server, statements ...string) {
	t.Helper()
	cn, err := s.DB().Conn(t.Context())
	require.NoError(t, err)
	defer func() { _ = cn.Raw(func(any) error { return driver.ErrBadConn }) }()
	for _, statement := range append([]string{"USE work"}, statements...) {
		_, err := cn.ExecContext(t.Context(), statement)
		require.NoError(t, err, statement)
	}
}
