package restore

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

const asRestorer = "FAILOVERD_RESTORE_PASSWORD=secret"

// A restore from a released store becomes the master and keeps the store. The next restore has that master's history.
//
//test:newest
func TestBackupsContinueOnANewTimelineInAnEarlierReleasesStore(t *testing.T) {
	e2e.MySQLForBackupOf(t, 9, 7)
	for name, c := range map[string]struct {
		unpack func(dir string) error
		point  []string
	}{
		"after a point-in-time restore":       {released.First.Unpack, []string{"--to-gtid", "77286d8f-fa74-11f1-a1f8-02fc00000001:1-262"}},
		"after a total loss in a later epoch": {released.Second.Unpack, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			require.NoError(t, c.unpack(dir))
			store := filepath.Join(dir, "copies", "store")
			master, second := emptyServers(t)
			restoreInto := func(s *testenv.Server, more ...string) string {
				code, out, errs := e2e.CLI{Env: []string{asRestorer}}.Run(t, append([]string{"backup", "restore", "shop", "--store", "file://" + store,
					"--into", s.Addr(), "--user", "restorer"}, more...)...)
				require.Zero(t, code, errs)
				return out
			}
			assert.Contains(t, restoreInto(master, c.point...), "following timeline 1")
			run(t, master, "SET GLOBAL read_only = OFF", "CREATE DATABASE reborn", "CREATE TABLE reborn.t (id INT PRIMARY KEY)")
			backUp(t, master, dir, store)

			assert.Contains(t, restoreInto(second), "forks from timeline 1")
			const state = "SELECT CONCAT(@@GLOBAL.gtid_executed, ' ', COUNT(*)) FROM reborn.t"
			var want, got string
			require.NoError(t, master.DB().QueryRowContext(t.Context(), state).Scan(&want))
			require.NoError(t, second.DB().QueryRowContext(t.Context(), state).Scan(&got))
			assert.Equal(t, want, got)
		})
	}
}

// The server is restored from the release's store, and stands for the dump slave that wrote it.
//
//test:newest
func TestSnapshotBuildsOnTheSharedDataOfTheSixthRelease(t *testing.T) {
	e2e.MySQLForBackupOf(t, 9, 7)
	dir := t.TempDir()
	require.NoError(t, released.Sixth.Unpack(dir))
	store, cli := filepath.Join(dir, "copies", "shared"), e2e.CLI{Env: []string{asRestorer}}
	must := func(args ...string) string {
		code, out, errs := cli.Run(t, args...)
		require.Zero(t, code, errs)
		return out
	}
	source, second := emptyServers(t)
	uuid := "[auto]\nserver-uuid=7f5cf058-0835-11f2-9f0d-ebdc8f396c75\n" // a snapshot builds only on one of the same server
	require.NoError(t, os.WriteFile(filepath.Join(source.Dir, "data", "auto.cnf"), []byte(uuid), 0o600))
	require.NoError(t, source.Restart(t.Context()))
	run(t, source, "SET GLOBAL read_only = OFF")
	must("backup", "restore", "shop", "--store", "file://"+store, "--into", source.Addr(), "--user", "restorer")
	var table string
	require.NoError(t, source.DB().QueryRowContext(t.Context(), `SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES
		WHERE TABLE_SCHEMA = 'shop' ORDER BY DATA_LENGTH DESC, TABLE_ROWS DESC LIMIT 1`).Scan(&table))
	run(t, source, "SET GLOBAL read_only = OFF", "DELETE FROM "+table+" LIMIT 3")
	must("backup", "run", "--once", "-c", dumpConfig(t, source, dir, store, "scrub: {every: 87600h, copyEvery: 87600h}"))

	var all []snapshot.Manifest
	files, _ := filepath.Glob(filepath.Join(store, "copies", "shop", "snapshots", "2*.json"))
	for _, file := range files {
		all = append(all, snapshot.Manifest{})
		require.NoError(t, json.Unmarshal(e2e.Must(os.ReadFile(file)), &all[len(all)-1]))
	}
	require.Len(t, all, 5)
	at := slices.IndexFunc(all, func(m snapshot.Manifest) bool { return m.Server == "a" })
	assert.Equal(t, "20270104T115406Z-e1-0c79bb", all[at].Parent)
	assert.Less(t, all[at].Totals.StoredBytes, all[0].Totals.StoredBytes/2)

	must("backup", "restore", "shop", "--store", "file://"+store, "--into", second.Addr(), "--user", "restorer", "--snapshot", all[at].ID)
	var name string
	var want, got int64
	require.NoError(t, source.DB().QueryRowContext(t.Context(), "CHECKSUM TABLE "+table).Scan(&name, &want))
	require.NoError(t, second.DB().QueryRowContext(t.Context(), "CHECKSUM TABLE "+table).Scan(&name, &got))
	assert.Equal(t, want, got)
}

func emptyServers(t *testing.T) (a, b *testenv.Server) {
	t.Helper()
	chain := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true, Config: []string{"partial_revokes = ON"},
		Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}, {Name: "b", Seat: testenv.Spare}}})
	for _, s := range chain.Servers {
		run(t, s, "SET GLOBAL read_only = OFF", "SET sql_log_bin = 0", "DROP DATABASE "+testenv.Database,
			"CREATE USER restorer IDENTIFIED BY 'secret'", "GRANT ALL ON *.* TO restorer WITH GRANT OPTION",
			"GRANT PROXY ON ''@'' TO restorer WITH GRANT OPTION", "SET sql_log_bin = 1")
	}
	return chain.Servers[0], chain.Servers[1]
}

// run runs statements in one session.
func run(t *testing.T, s *testenv.Server, statements ...string) {
	t.Helper()
	session, err := s.DB().Conn(t.Context())
	require.NoError(t, err)
	defer session.Close()
	for _, statement := range statements {
		_, err := session.ExecContext(t.Context(), statement)
		require.NoError(t, err, statement)
	}
}

// dumpConfig writes the configuration of a dump service that removes nothing, with a further line. It returns the path.
func dumpConfig(t *testing.T, s *testenv.Server, dir, store, further string) string {
	t.Helper()
	config := filepath.Join(dir, "dump.yaml")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `product: shop
server: {name: a, addr: %q}
mysql: {user: restorer, password: {env: FAILOVERD_RESTORE_PASSWORD}}
stores: [{name: one, url: %q}]
encryption: {plain: true}
retention: {all: 87600h, hourly: 87600h, daily: 87600h}
ship: {every: 1s}
%s
`, s.Addr(), "file://"+store, further), 0o600))
	return config
}

// backUp runs a dump service until it has taken a snapshot on a new timeline, and has shipped a write after that.
func backUp(t *testing.T, s *testenv.Server, dir, store string) {
	t.Helper()
	service := exec.CommandContext(t.Context(), e2e.RaceProgram(t), "backup", "run", "-c", dumpConfig(t, s, dir, store, ""))
	service.Env, service.Stderr = append(os.Environ(), asRestorer), t.Output()
	require.NoError(t, service.Start())
	defer func() {
		assert.NoError(t, service.Process.Signal(os.Interrupt))
		assert.NoError(t, service.Wait())
	}()
	await := func(pattern string, atLeast int) (found []string) {
		require.Eventually(t, func() bool {
			found, _ = filepath.Glob(filepath.Join(store, "copies", "shop", pattern))
			return len(found) >= atLeast
		}, time.Minute, 100*time.Millisecond, pattern)
		return found
	}
	await("snapshots/2*.json", 3)
	segments := await("binlog/t000002-*/0*", 1)
	run(t, s, "INSERT INTO reborn.t VALUES (1)")
	await("binlog/t000002-*/0*", len(segments)+1)
}
