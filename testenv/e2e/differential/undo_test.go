package differential

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
)

func TestUndoTakesBackOnlyTheMistake(t *testing.T) {
	e2e.SkipIfShort(t)
	l := newLab(t, inherited.Site{})
	run := func(name string, story func(shop)) {
		t.Run(name, func(t *testing.T) {
			l.empty(t, l.source)
			s := shop{l.newBackups(t, plan{workers: 2}), openSession(t, l.source)}
			s.take("")
			defer start(t, s.command(t, "run")).stop(os.Interrupt)
			story(s)
		})
	}
	run("later writes", laterWritesStay)
	run("log does not suffice", insufficientLogIsRefused)
	for seed := *first; seed < *first+*seeds; seed++ {
		run(fmt.Sprint("seed-", seed), func(s shop) { randomMistakes(s, dice{rand.New(rand.NewPCG(uint64(seed), 2))}) })
	}
}

// logged returns the GTIDs of what do commits.
func (s shop) logged(do func()) gtidset.Set {
	before := e2e.Executed(s.t, s.source)
	do()
	return e2e.Executed(s.t, s.source).Minus(before)
}

func (s shop) mistake(statements string) gtidset.Set {
	return s.logged(func() { s.must(strings.Split(statements, "; ")...) })
}

func (s shop) undo(gtids gtidset.Set, more ...string) (code int, said string) {
	cmd := s.command(s.t, append([]string{"undo", product, gtids.String(), "--into", s.source.Addr(), "--user", "restorer", "--yes"},
		more...)...)
	cmd.Args = slices.Delete(cmd.Args, 1, 2) // it is not below "backup"
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	_ = cmd.Run() // the exit code tells
	return cmd.ProcessState.ExitCode(), out.String()
}

// tool runs one of MySQL's programs at a server.
func (s shop) tool(name string, server *testenv.Server, input []byte, args ...string) []byte {
	host, port, _ := strings.Cut(server.Addr(), ":")
	cmd := exec.CommandContext(s.t.Context(), filepath.Join(filepath.Dir(s.install.Mysqldump), name), append([]string{"--no-defaults",
		"-urestorer", "-p" + password, "-h" + host, "-P" + port, "--get-server-public-key"}, args...)...)
	var said bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &said
	out, err := cmd.Output()
	require.NoError(s.t, err, "%s: %.2000s", name, &said)
	return out
}

// randomMistakes compares the source with a server that mysqlbinlog has given everything but the mistakes and their undos.
func randomMistakes(s shop, d dice) {
	s.must("SET NAMES utf8mb4", "SET sql_mode = '', cte_max_recursion_depth = 100000")
	without, undone := e2e.Executed(s.t, s.source), 0
	w := newSite(d, s.session, []string{"InnoDB"})
	for round := range 10 {
		tables := w.where(func(t *table) bool { return t.engine == "InnoDB" })
		t := tables[round%len(tables)]
		w.must(fmt.Sprint("SET binlog_transaction_compression = ", w.IntN(2)))
		wrong := s.logged(func() {
			for w.insert(t, 2); !w.oneIn(8); {
				w.write(t)
			}
		})
		if w.must("SET binlog_transaction_compression = OFF"); t.parent == nil {
			w.insert(t, 3)
		}
		var code int
		var said string
		script := filepath.Join(s.t.TempDir(), "undo.sql")
		undo := s.logged(func() {
			if w.oneIn(2) {
				if code, said = s.undo(wrong, "--sql", script); code == e2e.ExitDone {
					s.tool("mysql", s.source, e2e.Must(os.ReadFile(script)))
					return
				}
			}
			code, said = s.undo(wrong)
		})
		if code == e2e.ExitRefused && strings.Contains(said, "does not log those") && undo.Empty() || wrong.Empty() {
			continue
		}
		require.Equal(s.t, e2e.ExitDone, code, said)
		assert.True(s.t, s.logged(func() { code, said = s.undo(wrong) }).Empty() && code == e2e.ExitDone, "repeated: %s", said)
		without, undone = without.Union(wrong).Union(undo), undone+1
	}
	require.Greater(s.t, undone, 4)
	s.empty(s.t, s.target)
	oldest := e2e.Must(conn.QueryStrings(s.t.Context(), s.conn, "SHOW BINARY LOGS"))[0][0]
	s.tool("mysql", s.target, s.tool("mysqlbinlog", s.source, nil, "-R", "--to-last-log", "--skip-gtids", "--exclude-gtids="+without.String(),
		oldest), "--binary-mode")
	rows := func(server *testenv.Server) []string {
		return slices.Sorted(strings.Lines(string(s.tool("mysqldump", server, nil, "--compact", "--no-create-info", "--skip-triggers",
			"--set-gtid-purged=OFF", "--column-statistics=0", "--hex-blob", "--skip-extended-insert", "--databases", "shop", "blog"))))
	}
	require.True(s.t, slices.Equal(rows(s.target), rows(s.source)), "mysqldump prints other rows")
}

func (s shop) has(query, want string) {
	s.t.Helper()
	assert.Equal(s.t, want, fmt.Sprint(e2e.Must(conn.QueryStrings(s.t.Context(), s.conn, query))), query)
}

func laterWritesStay(s shop) {
	s.must("CREATE DATABASE shop", "USE shop", "CREATE TABLE audit (n INT)", "CREATE TABLE users (id INT PRIMARY KEY, mail CHAR(9) UNIQUE)",
		"CREATE TABLE posts (id INT PRIMARY KEY, user INT, FOREIGN KEY (user) REFERENCES users (id))",
		"INSERT INTO users SELECT n, CONCAT('m', n)"+counting(5), "INSERT INTO posts VALUES (1, 1), (2, 2), (3, 3)",
		"CREATE TRIGGER audited AFTER UPDATE ON users FOR EACH ROW INSERT INTO audit VALUES (NEW.id)")
	wrong := s.mistake("DELETE FROM posts; DELETE FROM users WHERE id < 3; UPDATE users SET mail = NULL WHERE id > 3; " +
		"INSERT INTO users (id) VALUES (6), (7), (8)")
	s.must("INSERT INTO users VALUES (9, 'M1')", "DELETE FROM users WHERE id = 3", "REPLACE INTO users VALUES (4, 'new'), (7, 'mine')",
		"INSERT INTO posts VALUES (6, 6)", "ALTER TABLE posts ADD KEY (user, id)")
	code, said := s.undo(wrong, "--sql", filepath.Join(s.t.TempDir(), "undo.sql"))
	assert.Equal(s.t, e2e.ExitRefused, code, said)
	assert.True(s.t, s.logged(func() { s.undo(wrong, "--dry-run") }).Empty())
	for range 2 {
		code, said = s.undo(wrong)
		assert.Equal(s.t, e2e.ExitFailed, code)
		for _, left := range []string{"`id` = 1: another row has its unique key", "`id` = 4: it has changed", "`id` = 7: it has changed",
			"`id` = 6: a row of shop.posts refers", "`id` = 1: its row of shop.users is gone", "`id` = 3: its row of", "left alone: 6 rows",
			"--as users_before"} {
			assert.Contains(s.t, said, left)
		}
		s.has("SELECT id, IFNULL(mail, '-') FROM users ORDER BY id", "[[2 m2] [4 new] [5 m5] [6 -] [7 mine] [9 M1]]")
		s.has("SELECT id FROM posts ORDER BY id", "[[2] [6]]")
		s.has("TABLE audit", "[]")
	}

	s.must("CREATE TABLE ranks (id INT PRIMARY KEY, place INT UNIQUE, v TEXT) SELECT n id, n place, REPEAT('x', 300) v" + counting(3000))
	want := s.rowsAt(s.source, "ranks")
	code, said = s.undo(s.mistake("UPDATE ranks SET place = place + 1 ORDER BY place DESC"))
	require.Equal(s.t, e2e.ExitDone, code, said)
	assert.True(s.t, want == s.rowsAt(s.source, "ranks"), "several batches and events")
}

func insufficientLogIsRefused(s shop) {
	s.must("CREATE DATABASE `a.b`", "USE `a.b`", "CREATE TABLE t (id INT PRIMARY KEY, v INT) SELECT n id, n v"+counting(9))
	for _, c := range [][3]string{
		{"SET binlog_row_image = MINIMAL; UPDATE t SET v = 0", "SET binlog_row_image = FULL", "only parts of the rows"},
		{"DELETE FROM t WHERE id = 1", "ALTER TABLE t MODIFY v INT UNSIGNED", "has run ALTER on it"},
		{"DELETE FROM t WHERE id = 2", "ALTER TABLE t ADD g INT AS (id + 1) AFTER id", "its columns have changed"},
		{"TRUNCATE t", "DO 0", "as a statement"},
	} {
		wrong := s.mistake(c[0])
		s.undo(wrong, "--dry-run") // it waits until that is shipped
		s.must(c[1])
		var said string
		var code int
		assert.True(s.t, s.logged(func() { code, said = s.undo(wrong) }).Empty())
		assert.Equal(s.t, e2e.ExitRefused, code, said)
		assert.Contains(s.t, e2e.Unwrapped(said), c[2])
		assert.Contains(s.t, said, "--table '`a.b`.`t`' --before "+wrong.String())
	}
}
