// Package export tests the commands that read a backup without a server: "backup log" and "backup export". It must not be imported: shared
// helpers belong in testenv/e2e.
package export

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot/search"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/horrors"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// lab is a server with backups, and an empty one.
type lab struct {
	source, target *testenv.Server
	install        testenv.Install
	dir, config    string
}

func TestMain(m *testing.M) { os.Exit(loadtest.Run(m)) }

// newLab borrows the package's two servers, empty and writable.
func newLab(t *testing.T) *lab {
	e2e.SkipIfShort(t)
	l := &lab{install: e2e.Must(testenv.FindServer(t.Context(), nil)), dir: t.TempDir()}
	if l.install.Mysql == "" || l.install.Mysqlbinlog == "" || l.install.Mysqldump == "" {
		t.Skip("needs MySQL's client programs")
	}
	l.source, l.target = loadtest.Servers(t)
	l.config = filepath.Join(l.dir, "dump.yaml")
	for _, s := range []*testenv.Server{l.source, l.target} {
		s.DB().SetMaxIdleConns(0) // a session's settings end with it
		run(t, s, "SET GLOBAL read_only = OFF", "DROP USER "+conn.Grantee(loadtest.Loader), l.install.Words("RESET BINARY LOGS AND GTIDS"))
	}
	run(t, l.source, "CREATE USER copier IDENTIFIED BY 'copier'", "GRANT ALL ON *.* TO copier")
	password := filepath.Join(l.dir, "password")
	require.NoError(t, os.WriteFile(password, []byte("copier"), 0o600))
	require.NoError(t, os.WriteFile(l.config, fmt.Appendf(nil, `product: shop
server: {name: source, addr: %q}
mysql: {user: copier, password: {file: %q}}
stores: [{name: one, url: "file://%s/store"}]
encryption: {plain: true}
every: 24h
ship: {every: 1s}
`, l.source.Addr(), password, l.dir), 0o600))
	return l
}

// run sends statements in one session, which is not used again.
func run(t *testing.T, s *testenv.Server, statements ...string) {
	t.Helper()
	s.DB().SetMaxIdleConns(0)
	session := e2e.Must(s.DB().Conn(t.Context()))
	defer session.Close()
	for _, statement := range statements {
		_, err := session.ExecContext(t.Context(), statement)
		require.NoError(t, err, statement)
	}
}

func column(t *testing.T, s *testenv.Server, query string) []string {
	t.Helper()
	values, err := conn.Column[string](t.Context(), s.DB(), query)
	require.NoError(t, err, query)
	return values
}

// backup runs a subcommand of "backup" that must succeed.
func (l *lab) backup(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := e2e.Run(t, append(append([]string{"backup"}, args...), "--config", l.config)...)
	require.Zero(t, code, errs)
	return out
}

// ship runs the dump service until the stored log has the creation of a last database.
func (l *lab) ship(t *testing.T) {
	run(t, l.source, "CREATE DATABASE shipped")
	ctx, stop := context.WithCancel(t.Context())
	service := exec.CommandContext(ctx, e2e.Program(t), "backup", "run", "--config", l.config)
	service.Cancel = func() error { return service.Process.Signal(os.Interrupt) }
	require.NoError(t, service.Start())
	defer func() { stop(); _ = service.Wait() }()
	require.Eventually(t, func() bool {
		_, out, _ := e2e.Run(t, "backup", "log", "shop", "--config", l.config, "--database", "shipped")
		return strings.Contains(out, "CREATE DATABASE shipped")
	}, 2*time.Minute, 300*time.Millisecond)
}

// shell runs a printed command in a directory, with clients that reach the target.
func (l *lab) shell(t *testing.T, dir, command string) (string, error) {
	clients := fmt.Sprintf(`set -o pipefail; mysql() { %q --no-defaults -uroot -S %q "$@"; }; mysqlbinlog() { %q --no-defaults "$@"; }; `,
		l.install.Mysql, l.target.Socket, l.install.Mysqlbinlog)
	cmd := exec.CommandContext(t.Context(), "bash", "-c", clients+command)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// export exports into a new directory, and returns it with the commands that load it.
func (l *lab) export(t *testing.T, args ...string) (dir string, commands []string) {
	dir = filepath.Join(t.TempDir(), "out")
	var done struct{ Commands []string }
	require.NoError(t, json.Unmarshal([]byte(l.backup(t, append([]string{"export", "shop", "--to", dir, "-o", "json"}, args...)...)), &done))
	return dir, done.Commands
}

func (l *lab) load(t *testing.T, dir string, commands ...string) {
	t.Helper()
	for _, command := range commands {
		out, err := l.shell(t, dir, command)
		require.NoError(t, err, "%s: %.2000s", command, out)
		assert.NotContains(t, out, "could not be made")
		assert.NotContains(t, out, "WARNING")
	}
}

// picture is what MySQL's own means say of a server: definitions, checksums of the rows, accounts, GTIDs and settings.
func (l *lab) picture(t *testing.T, s *testenv.Server) []string {
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), l.install.Mysqldump, append([]string{"--no-defaults", "-uroot", "-S", s.Socket, "--no-data",
		"--routines", "--events", "--set-gtid-purged=OFF", "--skip-lock-tables", "--skip-comments", "--force", "--column-statistics=0",
		"--databases", "shop"}, horrors.Databases...)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	_ = cmd.Run() // it fails at the broken view, and must do so in the copy too
	lines := strings.Split(out.String(), "\n")
	for _, table := range column(t, s, "SELECT CONCAT(TABLE_SCHEMA, '/', TABLE_NAME) FROM information_schema.TABLES "+
		"WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema') ORDER BY 1") {
		query := "CHECKSUM TABLE " + sqltext.Identifier(strings.SplitN(table, "/", 2)...) + " EXTENDED"
		if table == "horrors/json" { // a document's bytes depend on how it was made
			query = "SELECT '', GROUP_CONCAT(CRC32(j) ORDER BY id) FROM horrors.json"
		}
		if table == "horrors/in_archive" { // CHECKSUM TABLE gave 0 for one that was just filled
			query = "SELECT '', CONCAT(COUNT(*), ' ', COALESCE(GROUP_CONCAT(id, QUOTE(v) ORDER BY id), '')) FROM horrors.in_archive"
		}
		var name, sum string
		require.NoError(t, s.DB().QueryRowContext(t.Context(), query).Scan(&name, &sum), table)
		lines = append(lines, table+" "+sum)
	}
	for _, account := range column(t, s, "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM mysql.user ORDER BY 1") {
		lines = append(append(lines, column(t, s, "SHOW CREATE USER "+account)...), column(t, s, "SHOW GRANTS FOR "+account)...)
	}
	lines = append(lines, column(t, s, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA ORDER BY 1")...)
	return append(lines, column(t, s, "SELECT CONCAT_WS(' ', @@gtid_executed, @@GLOBAL.max_allowed_packet, @@event_scheduler)")...)
}

const fill = "INSERT INTO orders WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 900) " +
	"SELECT i, JSON_OBJECT('n', i, 'pad', REPEAT('x', 200)), 'new' FROM n"

func TestBackupCanBeExportedWithoutAMySQLServer(t *testing.T) {
	l := newLab(t)
	setGlobal(t, l.source, "time_zone", "+09:00")
	run(t, l.source, "CREATE DATABASE shop")
	require.NoError(t, horrors.Load(t.Context(), l.source))
	run(t, l.source, "USE shop", "CREATE TABLE orders (id INT PRIMARY KEY, j JSON, state VARCHAR(9))", fill,
		"CREATE TRIGGER stamp BEFORE INSERT ON orders FOR EACH ROW SET NEW.state = 'stamped'",
		"CREATE PROCEDURE older() SELECT 1", "ALTER DATABASE shop CHARACTER SET latin1",
		"CREATE TABLESPACE space ADD DATAFILE 'space.ibd'", "CREATE TABLE placed (a INT) TABLESPACE space",
		"CREATE TABLE gone (a INT)", "GRANT SELECT (a) ON gone TO fred", "DROP TABLE gone")
	l.backup(t, "run", "--once")
	run(t, l.source, "DELETE FROM shop.orders WHERE id IN (5, 6)", "UPDATE shop.orders SET state = 'paid' WHERE id = 7")
	l.backup(t, "run", "--once")
	run(t, l.source, "USE shop", "UPDATE horrors.times SET id = id + 100", "INSERT INTO horrors.no_key VALUES (9, 'later')",
		"CREATE TABLE copied AS SELECT id FROM orders",
		"CREATE TABLE parted (id INT) COMMENT 'x' PARTITION BY KEY (id) PARTITIONS 2 AS SELECT id FROM orders",
		"CREATE PROCEDURE remarked() BEGIN /* one; */\n# at 2\nSTART TRANSACTION\n; -- it's three\n# four\nCOMMIT; END",
		"CREATE TABLE parent (id INT PRIMARY KEY, n INT)", "INSERT INTO parent VALUES (1, 1)",
		"CREATE TABLE child (p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE)", "INSERT INTO child VALUES (1)",
		"REPLACE INTO parent VALUES (1, 2)", "XA START 'x'", "INSERT INTO parent VALUES (2, 2)", "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'",
		// A TIMESTAMP in a procedure makes each of its statements log explicit_defaults_for_timestamp.
		"CREATE PROCEDURE timed()\nBEGIN\nDECLARE t TIMESTAMP; XA START 't'; INSERT INTO parent VALUES (3, 3); XA END 't'; XA PREPARE 't'; "+
			"XA COMMIT 't'; END", "CALL timed()", "CREATE TABLE dated (t TIMESTAMP NULL) SELECT NOW() AS t",
		"SET binlog_transaction_compression = ON", "CREATE TABLE packed (t TIMESTAMP NULL) SELECT NOW() AS t",
		"DELETE FROM orders WHERE id > 500", "SET binlog_transaction_compression = OFF",
		"SET binlog_row_value_options = PARTIAL_JSON, binlog_row_image = MINIMAL", "UPDATE orders SET j = JSON_SET(j, '$.n', 0) WHERE id > 480",
		"FLUSH BINARY LOGS", "SET binlog_format = STATEMENT", "UPDATE orders SET state = 'SECRET' WHERE id = 1",
		"CREATE USER late IDENTIFIED BY 'SECRET'", "CREATE TABLE `e\x1b[2J\u009b` (a INT)",
		"SET innodb_strict_mode = OFF", "CREATE TABLE lenient (a INT) ROW_FORMAT = COMPACT KEY_BLOCK_SIZE = 4")
	want := l.picture(t, l.source)
	run(t, l.source, "DROP TABLE shop.orders")
	l.ship(t)

	var before string
	t.Run("the log leads to the mistake", func(t *testing.T) {
		out := l.backup(t, "log", "shop", "--around", time.Now().Format(time.RFC3339))
		t.Log(out)
		assert.Contains(t, out, "CREATE USER 'late'@'%' IDENTIFIED …")
		assert.Contains(t, out, `shop.e\x1b[2J\u009b`)
		for _, text := range []string{out, l.backup(t, "log", "shop", "-o", "json"), l.backup(t, "log", "shop", "-o", "yaml")} {
			assert.NotRegexp(t, "SECRET|\\$A\\$|\x1b|\u009b", text)
		}
		undo := regexp.MustCompile(`DROP of shop.orders .*\n  failoverd undo shop (\S+) `)
		require.Regexp(t, undo, out)
		before = undo.FindStringSubmatch(out)[1]
	})
	t.Run("rows are counted in every format", func(t *testing.T) {
		var found struct{ Transactions []search.Transaction }
		require.NoError(t, json.Unmarshal([]byte(l.backup(t, "log", "shop", "--table", "shop.orders", "--min-rows", "3", "-o", "json")), &found))
		var got []string
		for _, transaction := range found.Transactions {
			got = append(got, fmt.Sprint(transaction.Changes[0].Kind, " ", transaction.Changes[0].Rows))
		}
		assert.Equal(t, []string{"delete 400", "update 20", "update 0", "drop 0"}, got)
	})
	t.Run("one table is exported with its trigger", func(t *testing.T) {
		dir, commands := l.export(t, "--table", "shop.orders")
		l.load(t, dir, commands...)
		assert.Equal(t, []string{"orders 898 stamp"}, column(t, l.target, "SELECT CONCAT_WS(' ', (SELECT GROUP_CONCAT(TABLE_NAME) FROM "+
			"information_schema.TABLES WHERE TABLE_SCHEMA = 'shop'), COUNT(*), (SELECT TRIGGER_NAME FROM information_schema.TRIGGERS "+
			"WHERE TRIGGER_SCHEMA = 'shop')) FROM shop.orders"))
		out, err := l.shell(t, dir, commands[0])
		require.Error(t, err)
		assert.Contains(t, out, "it has a table shop.orders already")
	})
	t.Run("the loaded export equals the source", func(t *testing.T) {
		dir, commands := l.export(t, "--before", before)
		require.Len(t, commands, 4)
		for _, entry := range e2e.Must(os.ReadDir(dir)) {
			assert.Equal(t, os.FileMode(0o600), e2e.Must(entry.Info()).Mode())
		}
		assert.True(t, bytes.Contains(e2e.Must(os.ReadFile(filepath.Join(dir, "2-snapshot.sql"))), []byte("REPLACE INTO `shop`.`orders`")),
			"the snapshot is an incremental one")
		code, _, errs := e2e.Run(t, "backup", "export", "shop", "--to", dir, "--config", l.config)
		assert.Equal(t, e2e.ExitRefused, code, errs)

		run(t, l.target, "CREATE DATABASE IF NOT EXISTS shop")
		out, err := l.shell(t, dir, commands[0])
		require.Error(t, err)
		assert.Contains(t, out, "it is not empty")
		run(t, l.target, "DROP DATABASE shop")
		_, err = l.shell(t, dir, "mysql -e 'RESET BINARY LOGS AND GTIDS' || mysql -e 'RESET MASTER'")
		require.NoError(t, err)
		l.load(t, dir, commands[:2]...)
		out, err = l.shell(t, dir, commands[3])
		require.Error(t, err)
		assert.Contains(t, out, "the binary log was not applied to its end")
		l.load(t, dir, commands[2:]...)
		assert.Equal(t, strings.Join(want, "\n"), strings.Join(l.picture(t, l.target), "\n"))
	})
	t.Run("a failed export leaves no file", func(t *testing.T) {
		for _, pack := range e2e.Must(filepath.Glob(filepath.Join(l.dir, "store/copies/shop/data/*/p*"))) {
			require.NoError(t, os.Truncate(pack, 10))
		}
		dir := t.TempDir()
		code, _, errs := e2e.Run(t, "backup", "export", "shop", "--to", dir, "--config", l.config)
		assert.Equal(t, e2e.ExitFailed, code)
		assert.Contains(t, errs, "nothing was exported")
		assert.Empty(t, e2e.Must(os.ReadDir(dir)))
	})
}

// setGlobal changes a variable until the test ends.
func setGlobal[T any](t *testing.T, s *testenv.Server, name string, value T) {
	var before T
	require.NoError(t, s.DB().QueryRowContext(t.Context(), "SELECT @@GLOBAL."+name).Scan(&before))
	require.NoError(t, s.Exec(t.Context(), "SET GLOBAL "+name+" = ?", value))
	t.Cleanup(func() { assert.NoError(t, s.Exec(context.Background(), "SET GLOBAL "+name+" = ?", before)) })
}
