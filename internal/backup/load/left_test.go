package load

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// leftovers are what ordinary servers have and an empty one lacks, or would refuse.
var leftovers = []string{
	"CREATE DATABASE a", "CREATE TABLE a.t (id INT PRIMARY KEY, v INT)", "INSERT INTO a.t VALUES (1, 1)",
	"INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'", "CREATE USER backup@localhost IDENTIFIED WITH auth_socket",
	"CREATE TABLE a.person (id INT PRIMARY KEY, mail VARCHAR(50))", "CREATE USER report IDENTIFIED BY 'r'",
	"GRANT SELECT (id, mail) ON a.person TO report", "ALTER TABLE a.person RENAME COLUMN mail TO email",
	"CREATE USER auditor", "CREATE TABLE a.dropped (id INT)", "GRANT SELECT (id) ON a.dropped TO auditor", "DROP TABLE a.dropped",
	"CREATE DATABASE gone", "CREATE TABLE gone.t (id INT)", "GRANT SELECT ON gone.t TO auditor", "DROP DATABASE gone",
	"CREATE USER former", "GRANT ALL ON a.* TO former", "CREATE DEFINER = former VIEW a.base AS SELECT id, v FROM a.t",
	"CREATE VIEW a.atop AS SELECT id FROM a.base WHERE v > 0", "DROP USER former",
	"INSERT INTO mysql.time_zone VALUES (77, 'N')", "INSERT INTO mysql.time_zone_transition_type VALUES (77, 0, 3600, 0, 'CET')",
	"INSERT INTO mysql.time_zone_name VALUES ('Europe/Berlin', 77)",
	"SET time_zone = 'Europe/Berlin'",
	"CREATE EVENT a.nightly ON SCHEDULE EVERY 1 DAY STARTS '2036-12-18 03:00:00' DO DELETE FROM a.t WHERE id < 0", "SET time_zone = DEFAULT",
	"CREATE TABLESPACE archive_ts ADD DATAFILE 'archive_ts.ibd'", "CREATE TABLE a.archived (id INT PRIMARY KEY) TABLESPACE archive_ts",
	"INSERT INTO a.archived VALUES (1)",
	"CREATE TABLE a.half_imported (id INT PRIMARY KEY)", "ALTER TABLE a.half_imported DISCARD TABLESPACE",
	"CREATE USER rotated IDENTIFIED BY 'one'", "ALTER USER rotated IDENTIFIED BY 'two' RETAIN CURRENT PASSWORD",
	"CREATE ROLE everybody", "GRANT SELECT ON a.* TO everybody",
	"SET GLOBAL mandatory_roles = 'everybody', GLOBAL activate_all_roles_on_login = ON",
	"CREATE SERVER other FOREIGN DATA WRAPPER mysql OPTIONS (HOST 'h', USER 'u', PASSWORD 'hidden')",
	`CREATE SPATIAL REFERENCE SYSTEM 990001 NAME 'ours' DEFINITION 'GEOGCS["ours",DATUM["d",SPHEROID["s",6378137,298.25]],` +
		`PRIMEM["Greenwich",0],UNIT["degree",0.017453292519943278],AXIS["Lat",NORTH],AXIS["Lon",EAST]]'`,
	"CREATE TABLE a.places (id INT PRIMARY KEY, p POINT NOT NULL SRID 990001)",
	"CREATE TABLE mysql.own_notes (id INT PRIMARY KEY)", "CREATE TABLE mysql.own_old (id INT PRIMARY KEY) ENGINE = MyISAM",
	"CREATE VIEW sys.own_view AS SELECT 1",
}

// bare is an account without a password that restores, as root of --initialize-insecure.
var bare = []string{"CREATE USER bare", "GRANT ALL ON *.* TO bare WITH GRANT OPTION", "GRANT PROXY ON ''@'' TO bare WITH GRANT OPTION"}

// undone takes from a server what empty leaves.
func undone(t *testing.T, s *testenv.Server) {
	loadtest.Do(t, s, "SET GLOBAL super_read_only = OFF", "SET GLOBAL mandatory_roles = '', GLOBAL activate_all_roles_on_login = OFF",
		"RESET PERSIST", "DROP SERVER IF EXISTS other",
		"DROP DATABASE IF EXISTS a", "DROP TABLE IF EXISTS mysql.own_notes, mysql.own_old", "DROP VIEW IF EXISTS sys.own_view",
		"DROP SPATIAL REFERENCE SYSTEM IF EXISTS 990001")
	for _, statement := range []string{"DROP TABLESPACE archive_ts", "DROP USER backup@localhost", "UNINSTALL PLUGIN auth_socket",
		"UNINSTALL COMPONENT 'file://component_validate_password'"} {
		_ = s.Exec(t.Context(), statement) // where it is
	}
	// A session that began with the role has only what that left it, once it is dropped.
	_ = s.Exec(t.Context(), "DROP ROLE everybody")
	s.DB().SetMaxIdleConns(0)
	s.DB().SetMaxIdleConns(2)
	loadtest.Do(t, s, "DELETE FROM mysql.time_zone_name", "DELETE FROM mysql.time_zone", "DELETE FROM mysql.time_zone_transition",
		"DELETE FROM mysql.time_zone_transition_type")
}

// older has what only another server could have given a snapshot.
type older struct{ *Server }

func (o older) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	job.Schema.Accounts = append(slices.Clone(job.Schema.Accounts),
		snapshot.Account{User: "dba", Host: "%",
			Create: "CREATE USER `dba`@`%` IDENTIFIED WITH 'authentication_gone' AS 0x7365637265 REQUIRE NONE ACCOUNT UNLOCK",
			Grants: []string{"GRANT SELECT ON *.* TO `dba`@`%`", "GRANT BACKUP_ADMIN,NO_SUCH_ADMIN,SET_USER_ID ON *.* TO `dba`@`%`"}})
	return o.Server.Begin(ctx, job)
}

// TestRestoreReportsObjectsItCannotCreate restores what once stopped a restore, all of it at once.
func TestRestoreReportsObjectsItCannotCreate(t *testing.T) {
	source, target := loadtest.Servers(t)
	defer func() { undone(t, source); undone(t, target) }()
	conn, err := source.DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	for _, statement := range append(slices.Clone(bare), leftovers...) {
		require.NoError(t, exec(t.Context(), conn, statement), statement)
	}
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, wanted := loadtest.TakeSnapshot(t, source, store, codec)
	assert.Contains(t, strings.Join(m.Warnings, "\n"), "table a.half_imported cannot be read and is left out")
	assert.Contains(t, strings.Join(m.Warnings, "\n"),
		"the server's own: table mysql.own_notes, table mysql.own_old, view sys.own_view. Move them")

	loadtest.Do(t, target, "SET GLOBAL super_read_only = OFF")
	loadtest.Do(t, target, bare...)
	loadtest.Do(t, target, "CREATE USER keeper") // of the target alone, and a definer in the snapshot
	loadtest.Do(t, target, "INSTALL COMPONENT 'file://component_validate_password'", "SET GLOBAL super_read_only = ON")
	var told []string
	into, err := New(mysql.Config{Addr: target.Addr(), Account: mysql.Account{User: "bare"}},
		Options{Workers: 2, PersistSettings: true, Tell: func(n snapshot.Note) { told = append(told, n.Text) }})
	require.NoError(t, err)
	report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: older{into}, Workers: 2})
	require.NoError(t, err)
	require.NoError(t, into.Close())

	notes := map[string]string{}
	for _, n := range report.Notes {
		assert.False(t, n.Differs, n.Text)
		notes[n.SQL] = n.Text
	}
	assert.Contains(t, strings.Join(told, "\n"), "authentication plugin authentication_gone is at the source and not here",
		"before the first row")
	assert.Contains(t, notes["ALTER USER `dba`@`%` IDENTIFIED BY '…' ACCOUNT UNLOCK"], "account dba@% is locked")
	assert.Contains(t, notes["GRANT NO_SUCH_ADMIN ON *.* TO `dba`@`%`"], "account dba@%")
	assert.Contains(t, notes["GRANT SELECT (`mail`) ON `a`.`person` TO `report`@`%`"], "recorded why: a.person has no column mail")

	copied, got := loadtest.TakeSnapshot(t, target, store, codec)
	assert.NotContains(t, strings.Join(copied.Warnings, "\n"), "the server's own", "what every server has is not named")
	assert.Equal(t, []string{"keeper"}, loadtest.Words(t, target, "SELECT User FROM mysql.user WHERE User IN ('keeper', 'former')"))
	for _, difference := range restore.CompareSchemas(wanted, got) {
		assert.Regexp(t, "^account (report|dba|keeper)@%$", difference.Of, "everything else is as at the source")
	}
	assert.Equal(t, []string{"1"}, loadtest.Words(t, target, "SELECT COUNT(*) FROM a.archived"))
	assert.Len(t, loadtest.Words(t, target, "SHOW GRANTS FOR auditor"), 3, "grants outlast their tables")
	assert.Equal(t, []string{"a"}, loadtest.Words(t, target, databasesSQL), "no stub is left")
	assert.Empty(t, loadtest.Words(t, target, "SHOW TABLES FROM a LIKE 'dropped'"))
	assert.Equal(t, []string{"Y"},
		loadtest.Words(t, target, "SELECT account_locked FROM mysql.user WHERE User = 'dba' AND authentication_string <> ''"))
	privileges := []string{"ALLOW_NONEXISTENT_DEFINER", "BACKUP_ADMIN", "SET_ANY_DEFINER"}
	if !target.Install().AtLeast(8, 4) {
		privileges = []string{"BACKUP_ADMIN", "SET_USER_ID"}
	}
	assert.Equal(t, privileges, loadtest.Words(t, target, "SELECT PRIV FROM mysql.global_grants WHERE USER = 'dba' ORDER BY PRIV"))
	assert.Equal(t, []string{"hidden"}, loadtest.Words(t, target, "SELECT Password FROM mysql.servers"))
	assert.Equal(t, []string{"2026-07-01 14:00:00"},
		loadtest.Words(t, target, "SELECT CONCAT(CONVERT_TZ('2026-07-01 12:00:00', '+00:00', 'Europe/Berlin'))"),
		"all of the zone, not only its name")
	assert.Equal(t, []string{"2026-12-01 13:00:00"},
		loadtest.Words(t, target, "SELECT CONCAT(CONVERT_TZ('2026-12-01 12:00:00', '+00:00', 'Europe/Berlin'))"))
	for _, password := range []string{"one", "two"} { // rotated has no grants: it reads by the mandatory role
		assert.Equal(t, 1, countAs(t, target, "rotated", password), password)
	}
	assert.Equal(t, 1, countAs(t, target, "bare", ""), "its empty password has not expired")

	for _, statement := range []string{"SET time_zone = 'Europe/Berlin'",
		"CREATE TABLE a.later (id INT PRIMARY KEY, c TIMESTAMP DEFAULT '2026-01-01 00:00:00')", "INSERT INTO a.later (id) VALUES (1)",
		"SET time_zone = DEFAULT"} {
		require.NoError(t, exec(t.Context(), conn, statement), statement)
	}
	replay(t, source, target, store, codec, m)
	assert.Equal(t, []string{"2025-12-31 23:00:00"},
		loadtest.Words(t, target, "SELECT CONCAT(CONVERT_TZ(c, @@time_zone, '+00:00')) FROM a.later"),
		"the binary log has the zone's name")
}

func TestRestoreMovesTableAndSkipsAccountThatServerRefuses(t *testing.T) {
	_, target := loadtest.Servers(t)
	h, table := loadtest.NewHandmade(t, loadtest.SomeGTIDs), loadtest.Numbered("t")
	atHome := table.Create
	table.Create = strings.Replace(atHome, ") ENGINE", ") /*!50100 TABLESPACE `no/file name` */ ENGINE", 1)
	h.Table(table, 1, snapshot.TableData{Chunks: []snapshot.Chunk{h.Chunk(t, loadtest.NumberedRow(table, 1, "one"))}})
	h.Schema.Accounts = []snapshot.Account{{User: "odd", Host: "%",
		Create: "CREATE USER `odd`@`%` IDENTIFIED WITH 'caching_sha2_password' AS 'secret' REQUIRE NONE LATER OPTION"}}
	h.Seal(t)
	report, err := h.Restore(t, newTarget(t, target, Options{}))
	require.NoError(t, err)
	assert.Equal(t, atHome, loadtest.Created(t, target, "d.t"))
	assert.Equal(t, []string{"one"}, loadtest.Words(t, target, "SELECT word FROM d.t"))
	notes := map[string]snapshot.Note{}
	for _, n := range report.Notes {
		notes[n.Of] = n
		assert.NotContains(t, n.Text+n.SQL, "secret")
	}
	assert.Contains(t, notes["table d.t"].Text, "is in the server's usual place")
	assert.Contains(t, notes["account odd@%"].Text, "could not be made")
	assert.True(t, notes["account odd@%"].Differs)
}

// replay plays what the source logged after the snapshot into the target.
func replay(t *testing.T, source, target *testenv.Server, store object.Store, codec *snapshot.Codec, m snapshot.Manifest) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	want, err := gtidset.Parse(loadtest.Words(t, source, executedSQL)[0])
	require.NoError(t, err)
	shipping, shipped := context.WithCancel(ctx)
	err = binlog.Ship(shipping, binlog.ShipRequest{Log: changes.NewReader(mysql.Config{Addr: source.Addr(), Account: loadtest.Loader}),
		Store: store, Codec: codec, Product: m.Product,
		Epoch: func() uint64 { return 1 }, Starts: []gtidset.Set{m.GTIDs}, Every: 100 * time.Millisecond, Bytes: 1 << 20,
		Report: func(now binlog.Shipped) {
			if now.GTIDs.Contains(want) && !now.Until.IsZero() {
				shipped()
			}
		}})
	require.ErrorIs(t, err, context.Canceled)
	history, err := binlog.FindHistory(ctx, binlog.HistoryRequest{From: m.GTIDs,
		Repository: &snapshot.Repository{Product: m.Product, Codec: codec, Stores: []snapshot.NamedStore{{Store: store}}}})
	require.NoError(t, err)
	_, err = changes.NewPlayer(mysql.Config{Addr: target.Addr(), Account: mysql.Account{User: "bare"}}).Play(ctx,
		binlog.Replay{From: m.GTIDs, History: history})
	require.NoError(t, err)
}

// countAs logs in and counts the rows of a.t.
func countAs(t *testing.T, s *testenv.Server, user, password string) (rows int) {
	t.Helper()
	c := driver.NewConfig()
	c.Net, c.Addr, c.User, c.Passwd = "tcp", s.Addr(), user, password
	connector, err := driver.NewConnector(c)
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	defer db.Close()
	require.NoError(t, db.QueryRowContext(t.Context(), "SELECT COUNT(*) FROM a.t").Scan(&rows), user)
	return rows
}
