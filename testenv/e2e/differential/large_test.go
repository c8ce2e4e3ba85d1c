package differential

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
)

// shop is a source whose tables are large beside their changes.
type shop struct {
	*backups
	*session
}

func TestCostOfBackupsFollowsTheChange(t *testing.T) {
	e2e.SkipIfShort(t)
	l := newLab(t, inherited.Site{})
	for name, story := range map[string]func(shop){"unchanged rows are shared": unchangedRowsAreShared, "crashed table": crashedTable,
		"untouched tables are spared": untouchedTablesAreSpared, "undo after DDL": undoAfterDDL} {
		t.Run(name, func(t *testing.T) {
			l.empty(t, l.source)
			s := shop{l.newBackups(t, plan{workers: 2}), openSession(t, l.source)}
			s.must("CREATE DATABASE shop", "USE shop")
			story(s)
		})
	}
}

func counting(rows int) string {
	return fmt.Sprintf(" FROM JSON_TABLE(CONCAT('[', REPEAT('0,', %d), '0]'), '$[*]' COLUMNS (n FOR ORDINALITY)) j", rows-1)
}

// take takes a snapshot with these keys of the section scrub, and checks all its stored rows.
func (s shop) take(scrub string) snapshot.Manifest {
	s.t.Helper()
	config := strings.Replace(string(e2e.Must(os.ReadFile(filepath.Join(s.dir, "dump.yaml")))), "every: 0s", scrub, 1)
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, "once.yaml"), []byte(config), 0o600))
	s.run(s.t, "run", "--once", "--config", "once.yaml")
	all, bad := snapshot.List(s.t.Context(), s.store, s.codec, product)
	require.Empty(s.t, bad)
	_, err := snapshot.Verify(s.t.Context(), s.store, s.codec, all[len(all)-1], true)
	require.NoError(s.t, err)
	return all[len(all)-1]
}

// rowsAt returns what mysqldump prints of the rows of some tables, or of all.
func (s shop) rowsAt(server *testenv.Server, tables ...string) string {
	host, port, _ := strings.Cut(server.Addr(), ":")
	return string(e2e.Must(exec.CommandContext(s.t.Context(), s.install.Mysqldump, append([]string{"--no-defaults", "-urestorer",
		"-p" + password, "-h" + host, "-P" + port, "--get-server-public-key", "--compact", "--no-create-info", "--skip-triggers",
		"--set-gtid-purged=OFF", "--order-by-primary", "--column-statistics=0", "--hex-blob", "shop"}, tables...)...).Output()))
}

func (s shop) restoresEqual(tables ...string) {
	s.t.Helper()
	s.empty(s.t, s.target)
	said := s.run(s.t, "restore", product, "--into", s.target.Addr(), "--user", "restorer")
	assert.NotContains(s.t, said, "Other such changes", "the stored rows have the manifest's hash")
	require.True(s.t, s.rowsAt(s.source, tables...) == s.rowsAt(s.target, tables...), "mysqldump prints other rows")
}

func unchangedRowsAreShared(s shop) {
	const body, little, aTable = "CONCAT(SHA2(n, 512), MD5(n))", 100_000, 600_000
	s.must("CREATE TABLE customers (id INT PRIMARY KEY) SELECT n - 1 AS id"+counting(1000),
		"CREATE TABLE orders (id CHAR(36) PRIMARY KEY, c INT, v TEXT, FOREIGN KEY (c) REFERENCES customers (id) ON DELETE CASCADE)",
		"CREATE TABLE notes (id INT PRIMARY KEY, c INT, v TEXT, FOREIGN KEY (c) REFERENCES customers (id) ON DELETE SET NULL)",
		"CREATE TABLE history (id INT PRIMARY KEY, c INT, v TEXT) PARTITION BY RANGE (id) (PARTITION p1 VALUES LESS THAN (100000))",
		"INSERT INTO orders SELECT MD5(n), n % 1000, "+body+counting(12_000), "INSERT INTO orders VALUES ('cafe', 3, '')",
		"INSERT INTO notes SELECT n, n % 1000, "+body+counting(12_000), "INSERT INTO history SELECT n, n, "+body+counting(12_000),
		"INSERT INTO history VALUES (0, 1, 'a second 1')", "CREATE TABLE keyless AS SELECT v FROM notes")
	first := s.take("")
	for _, change := range []string{
		"UPDATE orders SET v = 1 WHERE c = 1; UPDATE notes SET v = 1 WHERE c = 1; DELETE FROM history WHERE id = 0",
		"DELETE FROM customers WHERE id IN (1, 2)",
		"DELETE FROM customers WHERE id = 3; INSERT INTO orders VALUES ('CAFÉ', 4, ''); UPDATE notes SET v = 2 WHERE id = 3",
		"UPDATE orders SET v = 3 WHERE c > 930; DELETE FROM customers WHERE id = 999", // more than the sketch has cells
		"ALTER TABLE history ADD PARTITION (PARTITION p2 VALUES LESS THAN (200000)); INSERT INTO history VALUES (150000, -1, '')",
		"SET binlog_row_image = MINIMAL; UPDATE orders SET id = REVERSE(id) WHERE c = 5; UPDATE notes SET v = 4 WHERE c = 5",
		"SET binlog_row_image = FULL; ALTER TABLE notes ADD KEY (v(3)); RENAME TABLE keyless TO archive",
	} {
		s.must(strings.Split(change, "; ")...)
		assert.Less(s.t, s.take("").Totals.StoredBytes, int64(little), change)
	}
	s.must("DELETE FROM notes WHERE c = 7", "DELETE FROM customers WHERE id = 7", "UPDATE orders SET v = 6 WHERE c = 8")
	assert.Less(s.t, s.take("").Totals.ReadBytes, first.Totals.Bytes*6/10, "two of the four tables are read, and only once")
	daily := s.take("every: 1ms")
	assert.Less(s.t, daily.Totals.StoredBytes, int64(little))
	assert.GreaterOrEqual(s.t, daily.Totals.ReadBytes, daily.Totals.Bytes)
	assert.Equal(s.t, first.Point, daily.FullAt)
	assert.Empty(s.t, daily.Drifted)
	s.restoresEqual()

	for _, change := range []string{"ALTER TABLE history ADD CHECK (id > 0)", "DELETE FROM customers WHERE id > 500"} {
		s.must(change)
		assert.Greater(s.t, s.take("").Totals.StoredBytes, int64(aTable), change)
	}
	s.must("SET sql_log_bin = 0", "UPDATE orders SET v = 5 WHERE c = 6", "SET sql_log_bin = 1")
	assert.Equal(s.t, []snapshot.TableID{{Database: "shop", Name: "orders"}}, s.take("every: 1ms").Drifted)
	s.restoresEqual()

	weekly := s.take("copyEvery: 1s")
	for _, e := range e2e.Must(s.store.List(s.t.Context(), snapshot.Prefix(product)+"data/")) {
		if !strings.Contains(e.Key, weekly.ID) {
			require.NoError(s.t, s.store.Delete(s.t.Context(), e.Key))
		}
	}
	_, err := snapshot.Verify(s.t.Context(), s.store, s.codec, weekly, true)
	assert.NoError(s.t, err, "it shares nothing")
}

func crashedTable(s shop) {
	s.must("CREATE TABLE orders (id INT PRIMARY KEY) SELECT 1 AS id", "CREATE TABLE log (id INT PRIMARY KEY, v TEXT) ENGINE = MyISAM",
		"INSERT INTO log SELECT n, REPEAT('x', n % 200)"+counting(3000), "FLUSH LOCAL TABLES")
	dir := e2e.Must(conn.Value[string](s.t.Context(), s.conn, "SELECT @@datadir"))
	require.NoError(s.t, os.Truncate(filepath.Join(dir, "shop", "log.MYD"), 100_001))
	for _, state := range []string{"damaged in the middle", "marked as crashed"} {
		assert.Contains(s.t, strings.Join(s.take("").Warnings, "\n"), "table shop.log cannot be read and is left out", state)
		s.must("CHECK TABLE log", "FLUSH LOCAL TABLES")
	}
	s.restoresEqual("orders")
}

func untouchedTablesAreSpared(s shop) {
	for i := range 200 {
		s.must(fmt.Sprintf("CREATE TABLE t%d (id INT AUTO_INCREMENT PRIMARY KEY, v INT, g INT AS (v) STORED UNIQUE) TABLESPACE innodb_system", i))
	}
	s.must("CREATE TABLE child (id INT PRIMARY KEY, g INT, FOREIGN KEY (id) REFERENCES t1 (id) ON DELETE CASCADE, "+
		"FOREIGN KEY (g) REFERENCES t2 (g))", "INSERT INTO t1 (id) VALUES (1), (2)", "INSERT INTO child (id) VALUES (1), (2)",
		"CREATE VIEW seen AS SELECT v FROM t9")
	described := func() int {
		const query = "SELECT COUNT_STAR FROM performance_schema.events_statements_summary_global_by_event_name " +
			"WHERE EVENT_NAME = 'statement/sql/show_create_table'"
		return e2e.Must(conn.Value[int](s.t.Context(), s.conn, query))
	}
	require.Eventually(s.t, func() bool { // the server tells only in whole seconds when it started
		return holds(s.t, s.source, "SELECT VARIABLE_VALUE > 3 FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime'")
	}, time.Minute, 100*time.Millisecond)
	last := s.take("")
	for _, change := range []string{"INSERT INTO t7 (v) VALUES (1)", "DELETE FROM t1 WHERE id = 1", "RENAME TABLE t1 TO parent",
		"ALTER TABLE t3 ADD CHECK (v > 0)", "DROP TABLE t4", "ANALYZE TABLE t7 UPDATE HISTOGRAM ON v"} {
		s.must(change)
		before := described()
		last = s.take("")
		assert.Less(s.t, described()-before, 10, change)
	}
	all := s.take("every: 1ms")
	assert.Empty(s.t, all.Drifted)
	assert.Equal(s.t, e2e.Must(snapshot.LoadSchema(s.t.Context(), s.store, s.codec, all)),
		e2e.Must(snapshot.LoadSchema(s.t.Context(), s.store, s.codec, last)))
}

func undoAfterDDL(s shop) {
	for _, name := range []string{"settings", "next", "owners", "orders"} {
		s.must("CREATE TABLE " + name + " (id INT PRIMARY KEY, v TEXT) SELECT n AS id, '" + name + "' AS v" + counting(3))
	}
	m := s.take("")
	tables := e2e.Must(snapshot.LoadCatalog(s.t.Context(), s.store, s.codec, m)).Tables
	unneeded := tables[slices.IndexFunc(tables, func(t snapshot.TableData) bool { return t.Name == "orders" })].Chunks[0]
	pack := e2e.Must(os.OpenFile(filepath.Join(s.dir, "store", unneeded.Key), os.O_WRONLY, 0))
	e2e.Must(pack.WriteAt([]byte("damaged"), unneeded.Offset))
	require.NoError(s.t, pack.Close())

	s.must("ALTER TABLE orders ADD w INT", "UPDATE next, orders SET next.v = 'a', orders.v = 'a' WHERE next.id = 1",
		"RENAME TABLE settings TO old, next TO settings", "ALTER TABLE settings ADD FOREIGN KEY (id) REFERENCES owners (id) ON DELETE CASCADE",
		"SET binlog_transaction_compression = ON", "DELETE owners, orders FROM owners JOIN orders USING (id) WHERE id = 2")
	want, upto := s.rowsAt(s.source, "settings"), e2e.Must(conn.Value[string](s.t.Context(), s.conn, "SELECT @@gtid_executed"))
	s.must("UPDATE settings SET v = 'wrong'")
	service := start(s.t, s.command(s.t, "run"))
	require.True(s.t, service.await(s.t, 100*time.Millisecond, func() bool {
		return len(e2e.Must(s.store.List(s.t.Context(), snapshot.Prefix(product)+"shipped/"))) > 0
	}))
	service.stop(os.Interrupt)
	s.run(s.t, "restore", product, "--table", "shop.settings", "--to-gtid", upto, "--replace", "--into", s.source.Addr(), "--user", "restorer")
	assert.Equal(s.t, want, s.rowsAt(s.source, "settings"))
	assert.Empty(s.t, e2e.Must(os.ReadDir(filepath.Join(s.dir, "drills"))), "the temporary server is gone")
}
