package backup

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func execAll(t *testing.T, server *testenv.Server, statements ...string) {
	t.Helper()
	require.NoError(t, server.ExecAll(t.Context(), statements...))
}

func column(t require.TestingT, q conn.Querier, query string) []string {
	values, err := conn.Column[string](context.Background(), q, query)
	require.NoError(t, err, query)
	return values
}

// runBook returns the commands in a section of docs/restore-table.md.
func runBook(t *testing.T, heading string) (commands []string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/restore-table.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "\n## "+heading+"\n")
	require.True(t, found, heading)
	section, _, _ = strings.Cut(section, "\n## ")
	for _, m := range regexp.MustCompile(`(?m)^ *failoverd (.*)$`).FindAllStringSubmatch(section, -1) {
		commands = append(commands, m[1])
	}
	return commands
}

// undone destroys a table of a chain under writes, and types the run book.
func undone(t *testing.T, s *stage.Stage) {
	master := s.Master(t.Context())
	execAll(t, master, "CREATE USER restorer IDENTIFIED BY 'Undo-it-1'", "GRANT ALL ON *.* TO restorer",
		"CREATE TABLE shop.customers (id INT PRIMARY KEY)", "INSERT INTO shop.customers VALUES (1), (2)",
		"CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, total INT, "+
			"CONSTRAINT of_customer FOREIGN KEY (customer) REFERENCES shop.customers (id) ON DELETE CASCADE)",
		"CREATE TABLE shop.positions (id INT PRIMARY KEY, o INT, CONSTRAINT of_order FOREIGN KEY (o) REFERENCES shop.orders (id))",
		"CREATE TRIGGER shop.surcharge BEFORE INSERT ON shop.orders FOR EACH ROW SET NEW.total = NEW.total + 1",
		"INSERT INTO shop.orders VALUES (1, 1, 10), (2, 2, 20)")
	require.Equal(t, []string{"0"}, column(t, e2e.ServerIn(t, s, topology.Dump).DB(),
		"SELECT WAIT_FOR_EXECUTED_GTID_SET('"+e2e.Executed(t, master).String()+"', 60)"))
	takeNow(t, s)
	execAll(t, master, "INSERT INTO shop.orders VALUES (3, 1, 30)", "DELETE FROM shop.customers WHERE id = 2",
		"CREATE TABLE shop.unrelated (id INT PRIMARY KEY)", "INSERT INTO shop.positions VALUES (1, 3)", "UPDATE shop.orders SET total = 0")
	accident := time.Now().UTC()
	e2e.AwaitBinlogShipped(t, s, accident)

	password := filepath.Join(t.TempDir(), "pw")
	require.NoError(t, os.WriteFile(password, []byte("Undo-it-1\n"), 0o600))
	commands := runBook(t, "Put an old table in place")
	require.Len(t, commands, 2)
	typed := func(command string, filled ...string) []string {
		return strings.Fields(strings.NewReplacer(filled...).Replace(command))
	}
	code, out, errs := onTheDumpMachine(t, s, typed(commands[0], "14:03", accident.Format(time.RFC3339))...)
	require.Equal(t, e2e.ExitDone, code, errs)
	suspects := regexp.MustCompile(`failoverd undo shop (\S+)`).FindAllStringSubmatch(out, -1)
	require.NotEmpty(t, suspects, out)
	gtid := suspects[len(suspects)-1][1]

	replica := e2e.ServerIn(t, s, topology.Candidate)
	code, _, errs = onTheDumpMachine(t, s, typed(commands[1], "GTID", gtid, "MASTER", replica.Addr(), " pw", " "+password)...)
	assert.Equal(t, e2e.ExitRefused, code, errs)
	assert.Contains(t, errs, master.Addr())
	code, out, errs = onTheDumpMachine(t, s, typed(commands[1], "GTID", gtid, "MASTER", master.Addr(), " pw", " "+password)...)
	require.Equal(t, e2e.ExitDone, code, "%s%s", out, errs)
	t.Log(out)

	execAll(t, master, "INSERT INTO shop.orders (customer, total) VALUES (1, 40)", "INSERT INTO shop.positions VALUES (2, 4)")
	for _, server := range s.Chain.Servers {
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			assert.Equal(c, []string{"1", "2"}, column(c, server.DB(), "SELECT id FROM shop.positions ORDER BY id"))
		}, e2e.Timeout, 50*time.Millisecond, server.Name)
		assert.Equal(t, []string{"1 11", "3 31", "4 41"}, column(t, server.DB(), "SELECT CONCAT(id, ' ', total) FROM shop.orders ORDER BY id"))
		assert.Equal(t, []string{"orders customers", "positions orders"}, column(t, server.DB(), "SELECT CONCAT(TABLE_NAME, ' ', "+
			"REFERENCED_TABLE_NAME) FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_NAME LIKE 'of\\_%' ORDER BY 1"))
		assert.Equal(t, []string{"orders"}, column(t, server.DB(),
			"SELECT EVENT_OBJECT_TABLE FROM information_schema.TRIGGERS WHERE TRIGGER_NAME = 'surcharge'"))
		assert.Empty(t, column(t, server.DB(), `SHOW DATABASES LIKE 'failoverd\_%'`))
		// The master commits after the acknowledgement, so a replica may have executed a write before it.
		executed := e2e.Executed(t, server).String()
		assert.Equal(t, []string{"0"}, column(t, master.DB(), "SELECT WAIT_FOR_EXECUTED_GTID_SET('"+executed+"', 30)"),
			"%s has an errant transaction: %s", server.Name, executed)
	}
}

// TestBackupRestoresSingleTablesAndIntoStagingServers has a log with an online schema change, accounts and events.
func TestBackupRestoresSingleTablesAndIntoStagingServers(t *testing.T) {
	testenv.Long(t)
	s := e2e.NewStage(t, stage.Options{})
	e2e.StartDump(t, s, "every: 24h")
	t.Run("the run book", func(t *testing.T) { undone(t, s) })
	master := s.Master(t.Context())
	execAll(t, master, "CREATE DATABASE a", "CREATE USER author", "GRANT ALL ON a.* TO author", "CREATE TABLE a.t (id INT PRIMARY KEY)",
		"INSERT INTO a.t VALUES (1)", "CREATE TABLE a._t_new (id INT PRIMARY KEY, n INT DEFAULT 5)", "INSERT INTO a._t_new (id) TABLE a.t",
		"RENAME TABLE a.t TO a._t_old, a._t_new TO a.t", "DROP TABLE a._t_old, shop.unrelated", "INSERT INTO a.t VALUES (2, 6)",
		"CREATE DEFINER = author VIEW a.below AS SELECT n FROM a.t", "CREATE DEFINER = author VIEW a.above AS SELECT n FROM a.below",
		"CREATE EVENT a.nightly ON SCHEDULE EVERY 1 DAY DO SET @x = 1", "ALTER USER restorer PASSWORD EXPIRE NEVER")
	point := e2e.Executed(t, master).String()
	execAll(t, master, "DROP DATABASE a")
	e2e.AwaitBinlogShipped(t, s, time.Now())
	restore := func(t *testing.T, args ...string) {
		code, out, errs := e2e.CLI{Env: []string{"FAILOVERD_RESTORE_PASSWORD=Undo-it-1"}}.Run(t,
			append([]string{"backup", "restore", s.Product, "--config", s.Dump.Config, "--to-gtid", point}, args...)...)
		require.Equal(t, e2e.ExitDone, code, "%s%s", out, errs)
	}
	t.Run("a dropped database", func(t *testing.T) {
		restore(t, "--database", "a", "--into", master.Addr(), "--user", "restorer")
		assert.Equal(t, []string{"5", "6"}, column(t, master.DB(), "SELECT n FROM a.above ORDER BY n"))
	})
	t.Run("a table in a new server", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "new")
		restore(t, "--table", "a.t", "--as", "shop.t", "--new", dir)
		db := started(t, dir)
		assert.Equal(t, []string{"t"}, column(t, db, "SHOW TABLES"))
		assert.Equal(t, []string{"5", "6"}, column(t, db, "SELECT n FROM t ORDER BY n"))
	})
	t.Run("staging", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "new")
		restore(t, "--new", dir, "--without-accounts", "--without-events")
		client, err := os.ReadFile(filepath.Join(dir, "root.cnf"))
		require.NoError(t, err)
		db := startedFor(t, dir, "root", string(regexp.MustCompile(`password="(.*)"`).FindSubmatch(client)[1]))
		assert.Equal(t, []string{"root"}, column(t, db, "SELECT DISTINCT User FROM mysql.user WHERE account_locked = 'N'"))
		assert.Empty(t, column(t, db, "SELECT EVENT_NAME FROM information_schema.EVENTS"))
		assert.Equal(t, []string{"5", "6"}, column(t, db, "SELECT n FROM a.above ORDER BY n"))
	})
}
