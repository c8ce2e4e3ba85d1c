package rewind

import (
	"database/sql"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// TestRecoveryRollsBackEveryAllowedStatementKind is generated from the allow list. Statements wait for an acknowledgement, the server is
// killed, and its log is cut. Then definitions, rows and files are as before, and each statement can be repeated.
func TestRecoveryRollsBackEveryAllowedStatementKind(t *testing.T) {
	s := startServer(t)
	on := testedSeriesOf(logOf(t, s).Version)
	require.NotZero(t, on, "to try a new series, add it to triedSeries")
	var together, last, never []attempt
	for i, k := range rewindableKinds {
		for j, x := range trials[k.name] {
			a := attempt{trial: x, kind: k.name, database: fmt.Sprintf("try_%d_%d", i, j)}
			switch {
			case x.not&on != 0, j > 0 && !testenv.IsLong():
			case k.on&on == 0:
				never = append(never, a)
			case x.last:
				last = append(last, a)
			default:
				together = append(together, a)
			}
		}
	}
	for i, x := range refused {
		never = append(never, attempt{trial: x, database: fmt.Sprintf("never_%d", i)})
	}
	rounds := [][]attempt{nil}
	if testenv.IsLong() {
		rounds = make([][]attempt, len(last))
	}
	for i, a := range together {
		rounds[i%len(rounds)] = append(rounds[i%len(rounds)], a)
	}
	for i, round := range rounds {
		rollBack(t, s, append(round, last[i]))
	}
	for _, a := range never {
		a.prepare(t, s)
		before := executed(t, s)
		require.NoError(t, a.run(t, s, a.sql))
		_, err := logOf(t, s).End(executed(t, s).Minus(before))
		assert.ErrorIs(t, err, ErrCannotRewind, a.sql)
		assert.NoError(t, datadir.CheckOnlyInnoDB(dataOf(s)), a.sql)
	}
	t.Logf("MySQL %s: %d statements cut off in %d kills, %d refused", logOf(t, s).Version, len(together)+len(rounds), len(rounds), len(never))
}

func rollBack(t *testing.T, s *testenv.Server, round []attempt) {
	t.Helper()
	ctx := t.Context()
	for _, a := range round {
		a.prepare(t, s)
	}
	acknowledged, before := executed(t, s), contents(t, s)
	require.NoError(t, s.Exec(ctx, "SET GLOBAL rpl_semi_sync_source_enabled = ON")) // without a replica, every commit waits
	answers := make(chan error, len(round))
	for _, a := range round {
		held := logOf(t, s).Held
		go func() { answers <- a.run(t, s, a.sql) }()
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			log := logOf(c, s)
			end, err := log.End(log.Held.Minus(held))
			require.NoError(c, err)
			assert.Contains(c, end.Kinds, a.kind)
		}, 30*time.Second, 20*time.Millisecond, a.sql)
	}
	require.Empty(t, answers, "all wait")
	s.Kill()
	for range round {
		require.Error(t, <-answers)
	}
	log := logOf(t, s)
	end, err := log.End(log.Held.Minus(acknowledged))
	require.NoError(t, err)
	require.NoError(t, end.Cut())

	require.NoError(t, s.Start(ctx))
	require.NoError(t, s.Exec(ctx, "SET GLOBAL read_only = OFF"))
	assert.Equal(t, acknowledged.String(), executed(t, s).String())
	after := contents(t, s)
	assert.Empty(t, without(before, after), "lost")
	assert.Empty(t, without(after, before), "left behind")
	for _, a := range round {
		assert.NoError(t, a.run(t, s, a.sql), "its client had no answer, and repeats it")
		require.NoError(t, s.Exec(ctx, "DROP DATABASE "+a.database))
	}
}

// attempt is a trial in its database.
type attempt struct {
	trial
	kind, database string
}

func (a attempt) prepare(t *testing.T, s *testenv.Server) {
	t.Helper()
	require.NoError(t, s.Exec(t.Context(), "CREATE DATABASE "+a.database))
	require.NoError(t, a.run(t, s, strings.TrimSuffix(table+"; "+a.given, "; ")))
}

func (a attempt) run(t *testing.T, s *testenv.Server, statements string) error {
	conn, err := s.DB().Conn(t.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	for statement := range strings.SplitSeq("USE DB; "+statements, "; ") {
		if _, err := conn.ExecContext(t.Context(), strings.ReplaceAll(statement, " DB", " "+a.database)); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// contents is all that the trials could change: definitions, accounts, rows, and the names of files.
func contents(t *testing.T, s *testenv.Server) (all []string) {
	t.Helper()
	const ours = " REGEXP '^(try_|shop)'"
	for _, from := range []string{"SCHEMATA WHERE SCHEMA_NAME", "VIEWS WHERE TABLE_SCHEMA", "TRIGGERS WHERE TRIGGER_SCHEMA",
		"ROUTINES WHERE ROUTINE_SCHEMA", "EVENTS WHERE EVENT_SCHEMA", "INNODB_TABLES WHERE NAME"} {
		all = append(all, lines(t, s, "SELECT * FROM information_schema."+from+ours)...)
	}
	all = append(all, lines(t, s, "CHECKSUM TABLE mysql.user, mysql.db, mysql.tables_priv, mysql.global_grants")...)
	for _, name := range lines(t, s, "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES "+
		"WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA"+ours) {
		for _, query := range []string{"SHOW CREATE TABLE ", "CHECKSUM TABLE ", "CHECK TABLE "} {
			all = append(all, fmt.Sprint(name, lines(t, s, query+name)))
		}
	}
	for _, query := range lines(t, s, "SELECT CONCAT('SELECT COUNT(*) FROM ', TABLE_SCHEMA, '.t WHERE MATCH (s) AGAINST (''one three'')') "+
		"FROM information_schema.STATISTICS WHERE INDEX_TYPE = 'FULLTEXT' AND TABLE_SCHEMA"+ours) {
		all = append(all, fmt.Sprint(query, lines(t, s, query)))
	}
	require.NoError(t, filepath.WalkDir(dataOf(s), func(path string, _ fs.DirEntry, err error) error {
		if strings.Contains(path, "try_") || strings.HasSuffix(path, ".ibd") {
			all = append(all, path)
		}
		return err
	}))
	return all
}

// lines are the rows of a query.
func lines(t *testing.T, s *testenv.Server, query string) (all []string) {
	t.Helper()
	rows, err := s.DB().QueryContext(t.Context(), query)
	require.NoError(t, err, query)
	defer rows.Close()
	columns, err := rows.Columns()
	require.NoError(t, err)
	values, into := make([]sql.NullString, len(columns)), make([]any, len(columns))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		require.NoError(t, rows.Scan(into...))
		var line []string
		for _, value := range values {
			line = append(line, value.String)
		}
		all = append(all, strings.Join(line, " "))
	}
	require.NoError(t, rows.Err())
	return all
}

func without(all, these []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(one string) bool { return slices.Contains(these, one) })
}

// startServer starts one writable server. Each statement gets a new session.
func startServer(t *testing.T) *testenv.Server {
	t.Helper()
	c := mysqltest.NewChain(t, testenv.Options{Bare: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	s := c.Server("a")
	s.DB().SetMaxIdleConns(0)
	require.NoError(t, s.Exec(t.Context(), "SET GLOBAL read_only = OFF"))
	return s
}

func dataOf(s *testenv.Server) string { return filepath.Join(s.Dir, "data") }

func logOf(t require.TestingT, s *testenv.Server) *Log {
	log, err := Open(dataOf(s), "binlog")
	require.NoError(t, err)
	return log
}
