package restore

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

const asRestorer = "FAILOVERD_RESTORE_PASSWORD=secret"

// A restore from a released store becomes the master and keeps the store. The next restore has that master's history.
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

// backUp runs a dump service until it has taken a snapshot on a new timeline, and has shipped a write after that.
func backUp(t *testing.T, s *testenv.Server, dir, store string) {
	t.Helper()
	config := filepath.Join(dir, "dump.yaml")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `product: shop
server: {name: a, addr: %q}
mysql: {user: restorer, password: {env: FAILOVERD_RESTORE_PASSWORD}}
stores: [{name: one, url: %q}]
retention: {all: 87600h, hourly: 87600h, daily: 87600h}
ship: {every: 1s}
`, s.Addr(), "file://"+store), 0o600))
	service := exec.CommandContext(t.Context(), e2e.RaceProgram(t), "backup", "run", "-c", config)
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
