package e2e

import (
	"context"
	"database/sql"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BootRestored starts the server that "backup restore --new" made in dir, and logs in as root. It runs until stop is called or
// the test ends.
func BootRestored(t *testing.T, mysqld, dir string, options ...string) (db *sql.DB, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	socket := filepath.Join(dir, "s")
	server := exec.CommandContext(ctx, mysqld,
		append([]string{"--defaults-file=" + filepath.Join(dir, "my.cnf"), "--socket=" + socket, "--skip-networking"}, options...)...)
	require.NoError(t, server.Start())
	db = Must(sql.Open("mysql", "root@unix("+socket+")/"))
	stop = func() {
		_ = db.Close()
		cancel()
		_ = server.Wait() // it was killed
	}
	t.Cleanup(stop)
	require.Eventually(t, func() bool { return db.PingContext(ctx) == nil }, 2*time.Minute, 50*time.Millisecond, "the server in %s", dir)
	return db, stop
}
