package loadtest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/horrors"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// realServers are two mysqlds shared by the tests of one package, which do not run
// in parallel: what is copied, and what is filled.
var realServers mysqltest.Shared

// Loader is an account that may do everything.
var Loader = mysql.Account{User: "loader", Password: `load'\er`}

// Run runs the tests of a package, stops the servers, and returns the exit code.
func Run(m *testing.M) int { return realServers.Run(m) }

// Servers returns the two servers: empty, the source writable, the target closed.
func Servers(t *testing.T) (source, target *testenv.Server) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	chain, err := realServers.Chain(testenv.Options{Bare: true, Relaxed: true, Config: horrors.Config, Servers: []testenv.ServerSpec{
		{Name: "source", Seat: testenv.Master}, {Name: "target", Seat: testenv.Candidate},
	}}, nil)
	require.NoError(t, err)
	source, target = chain.Servers[0], chain.Servers[1]
	for _, s := range []*testenv.Server{source, target} {
		Empty(t, s)
	}
	Do(t, source, "SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF")
	return source, target
}

// Empty removes everything from a server but root and the loader.
func Empty(t *testing.T, s *testenv.Server) {
	t.Helper()
	Do(t, s, "STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL super_read_only = OFF", "SET GLOBAL foreign_key_checks = OFF")
	const databases = `SELECT SCHEMA_NAME FROM information_schema.SCHEMATA
 WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY SCHEMA_NAME`
	for _, name := range Words(t, s, databases) {
		Do(t, s, "DROP DATABASE IF EXISTS "+sqltext.Identifier(name))
	}
	accounts, err := conn.Column[string](t.Context(), s.DB(),
		"SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM mysql.user WHERE User NOT LIKE 'mysql.%' AND User <> 'root'")
	require.NoError(t, err)
	for _, name := range accounts {
		Do(t, s, "DROP USER "+name)
	}
	Do(t, s, "CREATE USER "+conn.Grantee(Loader)+` IDENTIFIED BY 'load''\\er'`,
		"GRANT ALL ON *.* TO "+conn.Grantee(Loader)+" WITH GRANT OPTION",
		"GRANT PROXY ON ''@'' TO "+conn.Grantee(Loader)+" WITH GRANT OPTION",
		"RESET BINARY LOGS AND GTIDS", "SET GLOBAL local_infile = OFF", "SET GLOBAL super_read_only = ON")
}

// Do runs statements as root.
func Do(t *testing.T, s *testenv.Server, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		require.NoError(t, s.Exec(t.Context(), statement), statement)
	}
}

// Words returns the one column that a query selects.
func Words(t *testing.T, s *testenv.Server, query string) []string {
	t.Helper()
	all, err := conn.Column[string](t.Context(), s.DB(), query)
	require.NoError(t, err)
	return all
}

// Created returns what SHOW CREATE TABLE prints.
func Created(t *testing.T, s *testenv.Server, table string) (text string) {
	t.Helper()
	var name string
	require.NoError(t, s.DB().QueryRowContext(t.Context(), "SHOW CREATE TABLE "+table).Scan(&name, &text))
	return text
}

// Checksum returns what CHECKSUM TABLE prints.
func Checksum(t *testing.T, s *testenv.Server, table string) (sum *string) {
	t.Helper()
	var name string
	require.NoError(t, s.DB().QueryRowContext(t.Context(), "CHECKSUM TABLE "+table+" EXTENDED").Scan(&name, &sum), table)
	return sum
}

// TakeSnapshot takes a snapshot of a server.
func TakeSnapshot(t *testing.T, s *testenv.Server, store object.Store, codec *snapshot.Codec) (snapshot.Manifest, snapshot.Schema) {
	t.Helper()
	source := dump.New(mysql.Config{Addr: s.Addr(), Account: Loader})
	m, err := take.Logical(t.Context(), take.Request{Source: source, Store: store, Codec: codec, Product: "shop",
		Epoch: 1, Server: s.Name, Workers: 2})
	require.NoError(t, err)
	point, err := source.Open(t.Context(), 1)
	require.NoError(t, err)
	defer point.Close()
	schema, err := point.Schema(t.Context())
	require.NoError(t, err)
	return m, schema
}

// Chosen returns the newest snapshot in a store, ready to be restored.
func Chosen(t *testing.T, store object.Store, codec *snapshot.Codec) restore.Choice {
	t.Helper()
	repository := &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Name: "one", Store: store}}}
	choice, err := restore.Choose(t.Context(), repository, restore.Wanted{SnapshotOnly: true})
	require.NoError(t, err)
	return choice
}
