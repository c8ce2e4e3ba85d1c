package servers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/mysqltest"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Problems of a chain are reported together with their repair, before anything depends on it.
func TestDoctorReportsProblemsWithTheirFixes(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Observe: true}) // else failoverd repairs it all
	ctx := t.Context()
	slave, dump := s.Chain.At(testenv.Slave), s.Chain.At(testenv.Dump)
	master := s.Chain.At(testenv.Master)
	require.NoError(t, slave.Follow(ctx, master, false)) // a replica on the wrong source
	require.NoError(t, dump.Exec(ctx, "SET GLOBAL super_read_only=0"))
	require.NoError(t, dump.Exec(ctx, "CREATE DATABASE errant")) // an errant transaction
	require.NoError(t, dump.Exec(ctx, "SET GLOBAL super_read_only=1"))
	require.Eventually(t, func() bool {
		_, out, _ := e2e.Command(t, s, "doctor", "shop")
		return strings.Contains(out, "errant") && strings.Contains(strings.ToLower(out), "source")
	}, e2e.Timeout, 300*time.Millisecond)
	code, out, _ := e2e.Command(t, s, "doctor", "shop")
	assert.Equal(t, e2e.ExitFailed, code)
	t.Log(out)

	// "apply" reports the same before anything depends on the product.
	file := filepath.Join(t.TempDir(), "products.yaml")
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(s.Inventory(), "servers:", "holdDown: 7m\n    servers:", 1)), 0o600))
	out = e2e.Succeed(t, s, "apply", "-f", file, "--dry-run")
	assert.Contains(t, out, "errant")
	assert.Contains(t, out, "repair:")
}

// Before there is any watcher, one server is examined from where the operator is.
func TestDoctorExaminesOneServerWithoutWatchers(t *testing.T) {
	chain := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true,
		Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}},
		Config:  []string{"gtid_mode=OFF", "enforce_gtid_consistency=OFF"}})
	doctor := func(password string) (code int, out string) {
		return doctorAt(t, chain.Servers[0], password, "")
	}

	code, out := doctor(testenv.Accounts.Probe.Password)
	assert.Equal(t, e2e.ExitFailed, code)
	assert.Contains(t, out, "gtid", "GTIDs are off")
	assert.Contains(t, strings.ToLower(out), "gtid_mode")
	t.Log(out)

	code, out = doctor("wrong-password")
	assert.Equal(t, e2e.ExitFailed, code)
	assert.Contains(t, out, "probe-account")
	assert.Contains(t, out, "repair:")
	assert.NotContains(t, out, "wrong-password", "no secret is shown")
}

// doctorAt runs "doctor --addr" with further arguments, and answers at the terminal, if any.
func doctorAt(t *testing.T, server *testenv.Server, probePassword, answer string, args ...string) (code int, out string) {
	t.Helper()
	dir := t.TempDir()
	for name, secret := range map[string]string{"probe": probePassword, "control": testenv.Accounts.Control.Password,
		"replication": testenv.Accounts.Replication.Password} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(secret), 0o600))
	}
	file := filepath.Join(dir, "watcher.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `id: w1
data: data
raft: {bind: 127.0.0.1:7481}
api: {bind: 127.0.0.1:7480}
watchers: [{id: w1, raft: 127.0.0.1:7481, api: "https://127.0.0.1:7480"}]
tls: {ca: ca, cert: cert, key: key}
mysql:
  probe: {user: %s, password: {file: probe}}
  control: {user: %s, password: {file: control}}
  replication: {user: %s, password: {file: replication}}
store: file:///tmp/none
signing: {key: key}
`, testenv.Accounts.Probe.User, testenv.Accounts.Control.User, testenv.Accounts.Replication.User), 0o600))
	var cli e2e.CLI
	if answer != "" {
		keyboard, terminal, err := pty.Open()
		require.NoError(t, err)
		defer keyboard.Close()
		defer terminal.Close()
		_, err = keyboard.WriteString(answer)
		require.NoError(t, err)
		cli.Stdin = terminal
	}
	code, out, errs := cli.Run(t, append([]string{"doctor", "--addr", server.Addr(), "--config", file}, args...)...)
	return code, out + errs
}

func TestDoctorFixAsksFirstAndAppliesOnlyAllowedFixes(t *testing.T) {
	e2e.SkipIfShort(t)
	chain, err := testenv.NewChain(t.Context(), testenv.Options{Bare: true, Relaxed: true, // fsync is given up
		Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}},
		Config:  []string{"max_connect_errors=100", "binlog_row_metadata=MINIMAL"}})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, chain.Close()) })
	server, probe := chain.Servers[0], testenv.Accounts.Probe.Password
	a := testenv.Accounts
	statements := conn.Grants(conn.Accounts{Probe: conn.Account{User: a.Probe.User, Password: probe},
		Control: conn.Account{User: a.Control.User, Password: a.Control.Password}, Replication: conn.Account{User: a.Replication.User,
			Password: a.Replication.Password}})
	require.NoError(t, server.ExecAll(t.Context(), append(append([]string{"SET GLOBAL super_read_only = OFF"}, statements...),
		"SET GLOBAL super_read_only = ON")...))
	value := func(name string) (text string) {
		require.NoError(t, server.DB().QueryRowContext(t.Context(), "SELECT @@GLOBAL."+name).Scan(&text))
		return text
	}

	code, out := doctorAt(t, server, probe, "", "--fix")
	assert.Equal(t, e2e.ExitUsage, code, "nobody to ask: %s", out)
	code, out = doctorAt(t, server, probe, "", "--fix", "--dry-run")
	assert.Equal(t, e2e.ExitFailed, code)
	assert.Contains(t, out, "run: SET PERSIST sync_binlog = 1\n")
	code, out = doctorAt(t, server, probe, "n\n", "--fix")
	assert.Equal(t, e2e.ExitRefused, code, out)
	assert.Equal(t, "0", value("sync_binlog"), "nothing was changed so far")

	code, out = doctorAt(t, server, probe, "y\n", "--fix")
	assert.Equal(t, e2e.ExitDone, code, out)
	assert.Contains(t, out, "sync-binlog: sync_binlog = 0 → sync_binlog = 1\n")
	assert.Contains(t, out, "4 settings changed: 0 errors, 0 warnings left\n")
	t.Log(out)
	assert.Equal(t, "1", value("innodb_flush_log_at_trx_commit"))
	require.NoError(t, server.Restart(t.Context()))
	assert.Equal(t, "1", value("sync_binlog"), "it lasts")
	code, out = doctorAt(t, server, probe, "", "--fix", "--yes")
	assert.Equal(t, e2e.ExitDone, code)
	assert.Equal(t, "0 settings to change: 0 errors, 0 warnings left\n", out)

	require.NoError(t, server.Exec(t.Context(), "SET GLOBAL max_connect_errors = 50"))
	code, out = doctorAt(t, server, "wrong-password", "", "--fix", "--yes")
	assert.Equal(t, e2e.ExitFailed, code)
	assert.Contains(t, out, "left to you: only root can grant")
	assert.NotContains(t, out, "wrong-password")
}
