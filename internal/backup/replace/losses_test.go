package replace

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// snapshotAfter runs statements on an empty server, and takes a snapshot of it.
func snapshotAfter(t *testing.T, statements ...string) undoing {
	t.Helper()
	s, _ := loadtest.Servers(t)
	loadtest.Do(t, s, statements...)
	return snapshotOf(t, s)
}

func snapshotOf(t *testing.T, s *testenv.Server) undoing {
	t.Helper()
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	loadtest.TakeSnapshot(t, s, store, codec)
	return undoing{Server: s, choice: loadtest.Chosen(t, store, codec), told: make(chan snapshot.Note, 100)}
}

// forewarned restores a part, and returns the notes that were told while the server was still unchanged.
func (u undoing) forewarned(t *testing.T, part restore.Selection) (texts string, statements []string, err error) {
	t.Helper()
	unchanged := loadtest.Words(t, u.Server, executedSQL)[0]
	u.tell = func(n snapshot.Note) {
		if loadtest.Words(t, u.Server, executedSQL)[0] == unchanged {
			texts, statements = texts+n.Text+"\n", append(statements, n.SQL)
		}
	}
	_, err = u.restore(t.Context(), part)
	return texts, statements, err
}

func (u undoing) cell(t *testing.T, query string) (value string) {
	t.Helper()
	require.NoError(t, u.DB().QueryRowContext(t.Context(), query).Scan(new(string), &value))
	return value
}

func TestLiveRestoreReportsLossesBeforeChangingAnything(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE DATABASE b", "CREATE TABLE a.customer (id INT PRIMARY KEY)",
		"CREATE TABLE a.orders (id INT PRIMARY KEY, c INT, total INT, old INT, CONSTRAINT fk FOREIGN KEY (c) REFERENCES a.customer (id))",
		"CREATE TABLE a.item (id INT PRIMARY KEY, o INT, FOREIGN KEY (o) REFERENCES a.orders (id) ON DELETE CASCADE)",
		"CREATE TABLE a.parted (id INT PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN (9))",
		"CREATE TABLE a.rekeyed (id INT PRIMARY KEY, n INT NOT NULL)",
		"CREATE TABLE a.same (id INT AUTO_INCREMENT PRIMARY KEY, s VARCHAR(9), CHECK (s <> 'x')) COLLATE utf8mb4_bin")
	loadtest.Do(t, u.Server, "CREATE TABLE b.note (i INT, FOREIGN KEY (i) REFERENCES a.item (id) ON DELETE SET NULL)",
		"ALTER TABLE a.orders ADD invoice INT, ADD UNIQUE KEY one (invoice), ADD CONSTRAINT sane CHECK (total > 0), MODIFY total BIGINT, "+
			"DROP old, DROP FOREIGN KEY fk, COMMENT 'later'",
		"ALTER TABLE a.orders ADD CONSTRAINT fk FOREIGN KEY (c) REFERENCES a.customer (id) ON DELETE CASCADE",
		"ALTER TABLE a.parted ADD PARTITION (PARTITION p1 VALUES LESS THAN (99))", "ANALYZE TABLE a.orders UPDATE HISTOGRAM ON total",
		"ALTER TABLE a.rekeyed DROP PRIMARY KEY, ADD PRIMARY KEY (id, n)",
		"CREATE VIEW b.invoices AS SELECT invoice FROM a.orders", "CREATE VIEW b.totals AS SELECT total FROM a.orders",
		"CREATE TRIGGER a.later BEFORE DELETE ON a.orders FOR EACH ROW SET @x = 1",
		"INSERT INTO a.same (s) VALUES ('y')", "ALTER TABLE a.same MODIFY s VARCHAR(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")
	defer loadtest.Do(t, u.Server, "DROP DATABASE b")
	definitions := func() string {
		return u.cell(t, "SHOW CREATE TABLE a.orders") + u.cell(t, "SHOW CREATE TABLE a.parted") + u.cell(t, "SHOW CREATE TABLE a.rekeyed")
	}
	later, part := definitions(), orders(true)
	for _, name := range []string{"parted", "rekeyed", "same"} {
		part.Tables = append(part.Tables, snapshot.TableID{Database: "a", Name: name})
	}
	told, statements, err := u.forewarned(t, part)
	require.NoError(t, err)
	for _, want := range []string{"do not come back in a.item, b.note:", "restored point: column invoice, index one, check sane\n",
		"later changes of: column total\n", "dropped after the restored point: column old\n", "COMMENT='later'",
		"a.parted loses the later changes of its partitions", "histogram of column total", "has it again: view b.invoices\n",
		"a.rekeyed loses the later changes of: primary key\n",
		"later form of the foreign key fk", "trigger a.later is dropped", "without their parent: a.customer, a.item\n"} {
		assert.Contains(t, told, want)
	}
	assert.NotContains(t, told, "a.same loses")
	for _, statement := range statements {
		if strings.HasPrefix(statement, "ALTER TABLE") {
			loadtest.Do(t, u.Server, strings.Split(statement, "; ")...)
		}
	}
	assert.ElementsMatch(t, strings.Split(strings.ReplaceAll(later, ",\n", "\n"), "\n"),
		strings.Split(strings.ReplaceAll(definitions(), ",\n", "\n"), "\n"), "the notes' SQL makes the later definitions again")
}

func TestLiveRestoreDetectsIncompatibleForeignKeysBeforeLoading(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT PRIMARY KEY, code CHAR(3))",
		"CREATE TABLE a.item (o INT, code VARCHAR(5), CONSTRAINT fk FOREIGN KEY (o) REFERENCES a.orders (id))")
	loadtest.Do(t, u.Server, "ALTER TABLE a.orders ADD UNIQUE KEY (code)",
		"ALTER TABLE a.item ADD CONSTRAINT by_code FOREIGN KEY (code) REFERENCES a.orders (code)")
	before := loadtest.Words(t, u.Server, executedSQL)
	_, err := u.restore(t.Context(), orders(true))
	require.ErrorContains(t, err, "a.orders has no index on code")
	assert.Equal(t, before, loadtest.Words(t, u.Server, executedSQL))

	loadtest.Do(t, u.Server, "ALTER TABLE a.item DROP FOREIGN KEY fk, DROP FOREIGN KEY by_code, MODIFY o BIGINT",
		"ALTER TABLE a.orders MODIFY id BIGINT",
		"ALTER TABLE a.item ADD CONSTRAINT fk FOREIGN KEY (o) REFERENCES a.orders (id)")
	_, err = u.restore(t.Context(), orders(true))
	require.ErrorContains(t, err, "a.item.o is bigint and a.orders.id is int")
	told, _, err := u.forewarned(t, restore.Selection{Tables: []snapshot.TableID{{Database: "a", Name: "item"}}, Replace: true})
	require.ErrorIs(t, err, restore.ErrIncomplete)
	assert.Contains(t, told, "foreign key fk of a.item cannot be made")
}

func TestReplacedRoutineKeepsItsPrivileges(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE USER app", "CREATE PROCEDURE a.Pay() SELECT 1", "CREATE PROCEDURE a.gone() SELECT 1",
		"GRANT EXECUTE ON PROCEDURE a.gone TO app", "SET GLOBAL log_bin_trust_function_creators = ON",
		"CREATE FUNCTION a.f() RETURNS INT RETURN 1", "SET GLOBAL log_bin_trust_function_creators = OFF")
	loadtest.Do(t, u.Server, "DROP PROCEDURE a.gone", "DROP PROCEDURE a.Pay", "CREATE PROCEDURE a.Pay() SELECT 2", "DROP FUNCTION a.f",
		"CREATE FUNCTION a.f() RETURNS INT NO SQL RETURN 2", "GRANT EXECUTE, ALTER ROUTINE ON PROCEDURE a.Pay TO app WITH GRANT OPTION")
	grants := loadtest.Words(t, u.Server, "SHOW GRANTS FOR app")
	told, statements, err := u.forewarned(t, restore.Selection{Databases: []string{"a"}, Replace: true})
	require.ErrorIs(t, err, restore.ErrIncomplete)
	assert.Equal(t, grants, loadtest.Words(t, u.Server, "SHOW GRANTS FOR app"))
	assert.Equal(t, []string{"1"}, loadtest.Words(t, u.Server, "CALL a.Pay()"))
	assert.Contains(t, told, "procedure a.Pay is replaced")
	assert.Contains(t, statements, "GRANT EXECUTE ON PROCEDURE `a`.`gone` TO `app`@`%`")
	assert.Contains(t, told, "function a.f cannot be made")
	assert.Equal(t, []string{"2"}, loadtest.Words(t, u.Server, "SELECT a.f()"), "it is not dropped for one that the server refuses")
}

func TestLiveRestoreDisablesEventWhoseStateAtMasterIsUnknown(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a")
	h := loadtest.NewHandmade(t, loadtest.SomeGTIDs)
	h.Schema.Objects = []snapshot.Object{{Kind: "event", Database: "d", Name: "purge", Asleep: true, AtMaster: snapshot.EventUnknown,
		Create: u.Install().Words("CREATE DEFINER=`root`@`localhost` EVENT `purge` ON SCHEDULE EVERY 1 DAY " +
			"STARTS '2037-01-01 00:00:00' ON COMPLETION NOT PRESERVE DISABLE ON REPLICA DO DO 1")}}
	h.Seal(t)
	u.choice = loadtest.Chosen(t, h.Store, h.Codec)
	notes, err := u.restore(t.Context(), restore.Selection{Databases: []string{"d"}})
	require.NoError(t, err)
	assert.Contains(t, notes, "does not know whether event d.purge was enabled")
	assert.Equal(t, []string{"DISABLED"}, loadtest.Words(t, u.Server, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'd'"))
}

func TestDatabaseCopyCannotWriteToTheOriginal(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE DATABASE x", "CREATE TABLE a.t (id INT PRIMARY KEY)", "CREATE TABLE a.log (id INT)",
		"CREATE TABLE x.rates (rate INT)", "INSERT INTO a.log VALUES (1)", "CREATE PROCEDURE x.back() DELETE FROM a.log",
		"CREATE VIEW x.window_on_a AS SELECT id FROM a.log", "CREATE VIEW a.round_trip AS SELECT id FROM x.window_on_a WITH CHECK OPTION",
		"CREATE TRIGGER a.spaced AFTER INSERT ON a.t FOR EACH ROW INSERT INTO a /* its own */ . `log` VALUES (NEW.id)",
		"CREATE PROCEDURE a.dynamic() BEGIN PREPARE s FROM 'DELETE FROM a.log'; EXECUTE s; END",
		"CREATE PROCEDURE a.caller() CALL dynamic", "CREATE PROCEDURE a.detour() CALL x.back()",
		"CREATE TRIGGER a.calls AFTER INSERT ON a.t FOR EACH ROW CALL detour()",
		"CREATE PROCEDURE a.report() CREATE TABLE a.made AS SELECT 1 AS one",
		"CREATE PROCEDURE a.aliased() DELETE a FROM a.t a WHERE a.id < 0",
		"CREATE FUNCTION a.rate() RETURNS INT READS SQL DATA RETURN (SELECT MAX(rate) FROM x.rates)")
	told, _, err := u.forewarned(t, restore.Selection{Databases: []string{"a"}, As: snapshot.TableID{Database: "b"}})
	require.NoError(t, err, told)
	loadtest.Do(t, u.Server, "INSERT INTO b.t VALUES (5)")
	for _, statement := range []string{"CALL b.dynamic", "CALL b.caller", "CALL b.detour", "CALL b.report", "DELETE FROM b.round_trip"} {
		assert.Error(t, u.Exec(t.Context(), statement), statement)
		assert.Contains(t, told, statement[strings.Index(statement, "b."):])
	}
	assert.Equal(t, []string{"1"}, loadtest.Words(t, u.Server, "SELECT id FROM a.log"))
	assert.Equal(t, []string{"1", "5"}, loadtest.Words(t, u.Server, "SELECT id FROM b.log ORDER BY id"))
	assert.Equal(t, []string{"aliased", "rate"}, loadtest.Words(t, u.Server,
		"SELECT ROUTINE_NAME FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'b' ORDER BY 1"))
}

func TestLiveRestoreLoadsValuesUpToMaxAllowedPacket(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT PRIMARY KEY, b LONGBLOB, q LONGTEXT CHARACTER SET utf8mb4, "+
		"l LONGTEXT CHARACTER SET latin1, w LONGTEXT CHARACTER SET utf16, j JSON, g GEOMETRY, e ENUM('x', 'y'))",
		"INSERT INTO a.orders (id, b) VALUES (1, 'x'), (3, REPEAT(RANDOM_BYTES(1024), 1024))",
		`INSERT INTO a.orders VALUES (2, REPEAT(RANDOM_BYTES(1000), 900), REPEAT('''\\?😀', 130000), REPEAT('é', 900000), REPEAT('é', 400000), `+
			`JSON_OBJECT('s', REPEAT('é''', 300000), 'd', 2.50), ST_GeomFromText(CONCAT('LINESTRING(', REPEAT('0.1 0.7,', 50000), '1 1)')), 'y')`)
	want := u.cell(t, "CHECKSUM TABLE a.orders")
	loadtest.Do(t, u.Server, "DROP TABLE a.orders", "SET GLOBAL max_allowed_packet = 524288")
	defer loadtest.Do(t, u.Server, "SET GLOBAL max_allowed_packet = DEFAULT")
	_, err := u.restore(t.Context(), orders(false))
	require.ErrorContains(t, err, "SET GLOBAL max_allowed_packet = 1048576")
	loadtest.Do(t, u.Server, "SET GLOBAL max_allowed_packet = 1048576")
	_, err = u.restore(t.Context(), orders(false))
	require.NoError(t, err)
	assert.Equal(t, want, u.cell(t, "CHECKSUM TABLE a.orders"))
}

func TestLiveRestoreAcceptsServerOfOlderMySQLSeries(t *testing.T) {
	u := snapshotAfter(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT PRIMARY KEY)", "INSERT INTO a.orders VALUES (1)")
	loadtest.Do(t, u.Server, "DROP TABLE a.orders")
	u.choice.Manifest.Version = "99.7.0"
	told, _, err := u.forewarned(t, orders(false))
	require.NoError(t, err)
	assert.Contains(t, told, "the snapshot is of 99.7.0")
	assert.Equal(t, []string{"1"}, loadtest.Words(t, u.Server, "SELECT id FROM a.orders"))
}
