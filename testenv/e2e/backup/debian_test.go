package backup

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// debianConfig loads the plugin with which Debian's root and maintenance account log in.
var debianConfig = []string{"plugin_load_add=auth_socket.so"}

// asDebianInstalls makes the chain what Debian's mysql-server leaves behind (its postinst), with
// time zones loaded and an event in one of them. Who runs the tests stands for the system's root.
func asDebianInstalls(t *testing.T, s *stage.Stage) {
	t.Helper()
	me, err := user.Current()
	require.NoError(t, err)
	master := s.Master(t.Context())
	zones := loadTimeZones(t, master)
	for _, statement := range []string{
		"ALTER USER root@localhost IDENTIFIED WITH auth_socket AS '" + me.Username + "'",
		"CREATE USER 'debian-sys-maint'@localhost IDENTIFIED WITH auth_socket AS 'root'",
		"GRANT ALL ON *.* TO 'debian-sys-maint'@localhost WITH GRANT OPTION",
		"CREATE DEFINER = 'debian-sys-maint'@localhost VIEW shop.newest AS SELECT MAX(id) AS newest FROM shop.ledger",
	} {
		require.NoError(t, master.Exec(t.Context(), statement), statement)
	}
	if !zones {
		return
	}
	conn, err := master.DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	for _, statement := range []string{"SET time_zone = 'Europe/Berlin'",
		"CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS '2036-01-01 03:00:00' DO DO 1", "SET time_zone = DEFAULT"} {
		_, err := conn.ExecContext(t.Context(), statement)
		require.NoError(t, err, statement)
	}
}

// loadTimeZones is "mysql_tzinfo_to_sql /usr/share/zoneinfo | mysql mysql", where there are both.
func loadTimeZones(t *testing.T, s *testenv.Server) bool {
	t.Helper()
	const zoneinfo = "/usr/share/zoneinfo"
	install, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	program := filepath.Join(install.BaseDir, "bin", "mysql_tzinfo_to_sql")
	for _, path := range []string{zoneinfo, program, install.Mysql} {
		if _, err := os.Stat(path); err != nil {
			t.Logf("without time zones: %s", err)
			return false
		}
	}
	args := []string{program, zoneinfo}
	// it needs the libraries that came with it
	if loaders, _ := filepath.Glob(filepath.Join(install.BaseDir, "lib/*-linux-gnu/ld-linux-*.so.*")); len(loaders) > 0 {
		libraries := filepath.Dir(loaders[0]) + ":" + filepath.Join(install.BaseDir, "lib/mysql/private")
		args = append([]string{loaders[0], "--library-path", libraries}, args...)
	}
	text, err := exec.CommandContext(t.Context(), args[0], args[1:]...).Output()
	require.NoError(t, err)
	load := exec.CommandContext(t.Context(), install.Mysql, "--no-defaults", "--user=root", "--socket="+s.Socket, "mysql")
	load.Stdin = bytes.NewReader(text)
	out, err := load.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return true
}

// rootOf logs in to the restored server of a directory as Debian's root does, once it runs.
func rootOf(t *testing.T, dir string) *sql.DB {
	t.Helper()
	config := driver.NewConfig()
	config.User, config.Net, config.Addr = "root", "unix", filepath.Join(dir, "mysqld.sock")
	connector, err := driver.NewConnector(config)
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// isDebians looks for what a copy of a stock server once lacked, or stopped at.
func isDebians(t *testing.T, root *sql.DB) {
	t.Helper()
	for query, want := range map[string]string{
		"SELECT CURRENT_USER()": "root@localhost",
		"SELECT plugin FROM mysql.user WHERE User = 'debian-sys-maint' AND account_locked = 'N'":                 "auth_socket",
		"SELECT COUNT(*) = (SELECT COUNT(*) FROM shop.ledger) FROM shop.ledger JOIN shop.newest ON id <= newest": "1",
	} {
		var got string
		require.NoError(t, root.QueryRowContext(t.Context(), query).Scan(&got), query)
		assert.Equal(t, want, got, query)
	}
	var zone sql.NullString
	err := root.QueryRowContext(t.Context(), "SELECT CONCAT(TIME_ZONE, ' ', CONVERT_TZ('2026-07-01 12:00:00', 'UTC', "+
		"TIME_ZONE)) FROM information_schema.EVENTS WHERE EVENT_NAME = 'nightly'").Scan(&zone)
	if !errors.Is(err, sql.ErrNoRows) { // which has no event where the time zones could not be loaded
		require.NoError(t, err)
		assert.Equal(t, "Europe/Berlin 2026-07-01 14:00:00", zone.String)
	}
}

// joins takes a restored server, which runs, into the chain, as the last line of a restore says.
func joins(t *testing.T, s *stage.Stage, root *sql.DB) {
	t.Helper()
	var port int
	require.NoError(t, root.QueryRowContext(t.Context(), "SELECT @@port").Scan(&port))
	file := filepath.Join(t.TempDir(), "products.yaml")
	inventory := s.Inventory() + fmt.Sprintf("      - {name: db5, host: 127.0.0.1, port: %d, zone: c, seat: slave}\n", port)
	require.NoError(t, os.WriteFile(file, []byte(inventory), 0o600))
	require.EventuallyWithT(t, func(c *assert.CollectT) { // not while another server is rebuilt
		code, out, errs := e2e.Command(t, s, "apply", "-f", file, "--yes")
		assert.Equal(c, e2e.ExitDone, code, out+errs)
	}, 3*time.Minute, time.Second)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		p, err := s.Status(t.Context())
		if assert.NoError(c, err) {
			assert.Equal(c, topology.Standing(topology.In), e2e.Standing(p, "db5"), p.Verdict.Why)
		}
	}, 3*time.Minute, 100*time.Millisecond)
	id := "after the restore"
	require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "INSERT INTO shop.ledger (id, web, epoch) VALUES (?, 'restored', 0)", id))
	require.Eventually(t, func() bool {
		var there bool
		err := root.QueryRowContext(t.Context(), "SELECT COUNT(*) FROM shop.ledger WHERE id = ?", id).Scan(&there)
		return err == nil && there
	}, 3*time.Minute, 100*time.Millisecond, "it replicates")
	_, out, _ := e2e.Command(t, s, "doctor", s.Product)
	assert.NotRegexp(t, `(?m)^error .*\bdb5\b`, out, "it has all that a server of a chain needs")
}
