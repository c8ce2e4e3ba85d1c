package replace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// followed returns a server that has run the statements, with a snapshot, and a replica of it that has applied them too.
func followed(t *testing.T, statements ...string) (undoing, *testenv.Server) {
	t.Helper()
	source, replica := loadtest.Servers(t)
	loadtest.Do(t, replica, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '"+strings.Replace(source.Addr(), ":", "', SOURCE_PORT = ", 1)+
		", SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_USER = 'loader', SOURCE_PASSWORD = "+
		sqltext.String(loadtest.Loader.Password),
		"START REPLICA")
	t.Cleanup(func() {
		for _, statement := range []string{"STOP REPLICA", "RESET REPLICA ALL", "CHANGE REPLICATION FILTER REPLICATE_DO_DB = (), " +
			"REPLICATE_IGNORE_DB = (), REPLICATE_DO_TABLE = (), REPLICATE_IGNORE_TABLE = (), REPLICATE_WILD_DO_TABLE = (), " +
			"REPLICATE_WILD_IGNORE_TABLE = ()"} {
			_, err := replica.DB().Exec(replica.Install().Words(statement))
			assert.NoError(t, err)
		}
		for _, id := range dumpThreads(t, source) { // it would stay until its next event, and a full restore refuses a server with replicas
			_, _ = source.DB().Exec("KILL " + id)
		}
	})
	loadtest.Do(t, source, statements...)
	requireApplied(t, source, replica)
	return snapshotOf(t, source), replica
}

func dumpThreads(t *testing.T, s *testenv.Server) (ids []string) {
	rows, err := s.DB().Query("SELECT ID FROM performance_schema.processlist WHERE COMMAND LIKE 'Binlog Dump%'")
	require.NoError(t, err)
	defer rows.Close()
	for id := ""; rows.Next(); ids = append(ids, id) {
		require.NoError(t, rows.Scan(&id))
	}
	require.NoError(t, rows.Err())
	return ids
}

// requireApplied waits until the replica has all that its source has, or has stopped at an error.
func requireApplied(t *testing.T, source, replica *testenv.Server) {
	t.Helper()
	wait := "SELECT WAIT_FOR_EXECUTED_GTID_SET('" + loadtest.Words(t, source, executedSQL)[0] + "', 1)"
	for range 120 {
		if loadtest.Words(t, replica, wait)[0] == "0" {
			return
		}
		require.Empty(t, loadtest.Words(t, replica, "SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_worker "+
			"WHERE LAST_ERROR_NUMBER <> 0"))
	}
	require.FailNow(t, "the replica does not catch up")
}

func TestUndoReachesReplicasWithFilters(t *testing.T) {
	testenv.Long(t)
	for filter, restored := range map[string]string{
		"REPLICATE_DO_DB = (a)":                          "orders item",
		"REPLICATE_IGNORE_DB = (b, mysql)":               "orders item",
		"REPLICATE_WILD_DO_TABLE = ('a.%')":              "orders item",
		"REPLICATE_WILD_IGNORE_TABLE = ('a.ord%')":       "item log",
		"REPLICATE_IGNORE_TABLE = (a.orders)":            "item log",
		"REPLICATE_DO_TABLE = (a.orders)":                "orders",
		"REPLICATE_DO_TABLE = (a.orders, a.item, b.log)": "orders item log",
		`REPLICATE_DO_TABLE = (a.orders), REPLICATE_WILD_DO_TABLE = ('a.orders\\_failoverd\\_undo\\_%')`: "orders",
	} {
		t.Run(filter, func(t *testing.T) {
			u, replica := followed(t, "CREATE DATABASE a", "CREATE DATABASE b", "CREATE TABLE a.customer (id INT PRIMARY KEY)",
				"CREATE TABLE a.orders (id INT AUTO_INCREMENT PRIMARY KEY, n INT, CONSTRAINT sane CHECK (n >= 0), CHECK (n < 99), "+
					"FOREIGN KEY (id) REFERENCES a.customer (id))",
				"CREATE TABLE a.item (id INT PRIMARY KEY, n INT, FOREIGN KEY (id) REFERENCES a.orders (id))",
				"CREATE TABLE b.log (id INT PRIMARY KEY, n INT)", "INSERT INTO a.customer VALUES (1), (7)", "INSERT INTO a.orders VALUES (1, 5)",
				"INSERT INTO a.item VALUES (1, 5)", "INSERT INTO b.log VALUES (1, 5)", "ANALYZE TABLE a.orders UPDATE HISTOGRAM ON n",
				"CREATE TRIGGER a.noted BEFORE DELETE ON a.orders FOR EACH ROW SET @x = 1")
			loadtest.Do(t, u.Server, "UPDATE a.orders SET n = 0", "UPDATE a.item SET n = 0", "UPDATE b.log SET n = 0",
				"INSERT INTO a.orders VALUES (7, 0)")
			requireApplied(t, u.Server, replica)
			loadtest.Do(t, replica, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION FILTER "+filter, "START REPLICA")
			ties := u.ties(t, "a")
			part := restore.Selection{Tables: []snapshot.TableID{ordersID, {Database: "a", Name: "item"}, {Database: "b", Name: "log"}},
				Replace: true}
			u.inPlace = strings.HasPrefix(filter, "REPLICATE_DO_TABLE") && !strings.Contains(filter, "WILD")
			notes, err := u.restore(t.Context(), part)
			require.NoError(t, err, notes)
			assert.Equal(t, !u.inPlace, strings.Contains(notes, "--in-place"), notes)
			requireApplied(t, u.Server, replica)
			for _, id := range part.Tables {
				want := []string{"0"}
				if strings.Contains(restored, id.Name) {
					want = []string{"5"}
					assert.Equal(t, u.cell(t, "SHOW CREATE TABLE "+id.String()), undoing{Server: replica}.cell(t, "SHOW CREATE TABLE "+id.String()))
				}
				assert.Equal(t, want, loadtest.Words(t, replica, "SELECT DISTINCT n FROM "+id.String()), id)
			}
			got := undoing{Server: replica}.ties(t, "a")
			if !strings.Contains(restored, "item") { // the key of a table that is not replicated follows the replaced table
				ties, got = ties[1:], got[1:]
			}
			assert.Equal(t, ties, got)
			assert.Empty(t, loadtest.Words(t, replica, "SELECT TABLE_NAME FROM information_schema.TABLES "+
				"WHERE CONCAT(TABLE_SCHEMA, TABLE_NAME) LIKE '%failoverd_undo%'"))
		})
	}
}

func TestUndoOfDroppedDatabaseReachesReplicaOfThatDatabase(t *testing.T) {
	u, replica := followed(t, "CREATE DATABASE a", "CREATE TABLE a.t (id INT PRIMARY KEY)", "INSERT INTO a.t VALUES (1)",
		"CREATE VIEW a.v AS SELECT id FROM a.t", "CREATE VIEW a.w AS SELECT l.id FROM a.v l", "CREATE PROCEDURE a.p() SELECT id FROM a.w")
	loadtest.Do(t, replica, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION FILTER REPLICATE_DO_DB = (a)", "START REPLICA")
	loadtest.Do(t, u.Server, "DROP DATABASE a")
	for _, as := range []string{"copy", ""} {
		notes, err := u.restore(t.Context(), restore.Selection{Databases: []string{"a"}, As: snapshot.TableID{Database: as}})
		require.NoError(t, err, notes)
		assert.Equal(t, []string{"1"}, loadtest.Words(t, u.Server, "CALL copy.p()"), "a view over a view under an alias is copied")
	}
	requireApplied(t, u.Server, replica)
	assert.Equal(t, []string{"1"}, loadtest.Words(t, replica, "CALL a.p()"))
	assert.Empty(t, loadtest.Words(t, replica, "SHOW DATABASES LIKE 'copy'"))
}

func TestUndoDoesNotRelaxSettingsThatReplicasKeep(t *testing.T) {
	u, replica := followed(t, "CREATE DATABASE a")
	h := loadtest.NewHandmade(t, loadtest.SomeGTIDs)
	wide := loadtest.Numbered("wide")
	var columns strings.Builder
	for i := range 40 {
		fmt.Fprintf(&columns, "  `c%d` char(250) DEFAULT NULL,\n", i)
	}
	wide.Create = strings.Replace(wide.Create, "  PRIMARY KEY", columns.String()+"  PRIMARY KEY", 1)
	h.Table(wide, 0, snapshot.TableData{})
	h.Seal(t)
	u.choice = loadtest.Chosen(t, h.Store, h.Codec)
	_, err := u.restore(t.Context(), restore.Selection{Databases: []string{"d"}})
	assert.ErrorContains(t, err, "innodb_strict_mode = OFF at each replica")
	requireApplied(t, u.Server, replica)
	assert.Empty(t, loadtest.Words(t, u.Server, "SHOW DATABASES LIKE 'd'"), "the database that was made for the work table is gone")

	for _, s := range []*testenv.Server{replica, u.Server} {
		loadtest.Do(t, s, "SET GLOBAL innodb_strict_mode = OFF")
		defer loadtest.Do(t, s, "SET GLOBAL innodb_strict_mode = ON")
	}
	loadtest.Do(t, replica, "STOP REPLICA SQL_THREAD", "START REPLICA")
	_, err = u.restore(t.Context(), restore.Selection{Databases: []string{"d"}})
	require.NoError(t, err)
	requireApplied(t, u.Server, replica)
}

// An applier takes such a key, whatever restrict_fk_on_non_standard_key is at its server.
func TestUndoKeepsAKeyToColumnsThatAreNotUnique(t *testing.T) {
	u, replica := followed(t, "CREATE DATABASE a", "CREATE TABLE a.orders (id INT PRIMARY KEY, n INT, KEY (n))",
		"INSERT INTO a.orders VALUES (1, 5)")
	for _, s := range []*testenv.Server{replica, u.Server} {
		loadtest.Do(t, s, "SET GLOBAL super_read_only = OFF")
		cn, err := s.DB().Conn(t.Context())
		require.NoError(t, err)
		for _, statement := range []string{"SET sql_log_bin = 0 /*!80400 , restrict_fk_on_non_standard_key = OFF */",
			"CREATE TABLE a.item (n INT, CONSTRAINT loose FOREIGN KEY (n) REFERENCES a.orders (n))",
			"SET sql_log_bin = 1 /*!80400 , restrict_fk_on_non_standard_key = ON */"} {
			require.NoError(t, conn.Exec(t.Context(), cn, statement))
		}
		require.NoError(t, cn.Close())
	}
	loadtest.Do(t, u.Server, "UPDATE a.orders SET id = 2")
	notes, err := u.restore(t.Context(), orders(true))
	require.NoError(t, err, notes)
	requireApplied(t, u.Server, replica)
	assert.Contains(t, loadtest.Created(t, replica, "a.item"), "CONSTRAINT `loose` FOREIGN KEY (`n`) REFERENCES `orders` (`n`)")
	assert.Equal(t, []string{"1"}, loadtest.Words(t, replica, "SELECT id FROM a.orders"))
}
