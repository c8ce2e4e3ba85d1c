package restore

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The servers allow plain text, and nothing in the configuration names TLS. The test itself writes at their Unix sockets.
func TestNetworkTrafficHasNoPlaintextPasswordsOrRows(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the proxies need Linux")
	}
	const row = "jane.doe@example.net"
	traffic, ctx := &testenv.Recording{}, t.Context()
	// The recording must begin with the deployment. A web server would write in plain text.
	s := e2e.NewStage(t, stage.Options{Webs: -1, Chain: testenv.Options{Network: testenv.Proxied, Recording: traffic}})
	run := func(args ...string) {
		e2e.Succeed(t, s, args...)
	}
	master, candidate, slave := e2e.ServerIn(t, s, topology.Master), e2e.ServerIn(t, s, topology.Candidate), e2e.ServerIn(t, s, topology.Slave)
	await := func(server *testenv.Server, query string) {
		require.NoError(t, testenv.Poll(ctx, 2*time.Minute, func(ctx context.Context) error {
			return server.DB().QueryRowContext(ctx, query).Scan(new(int))
		}), query)
	}

	// The acker's link is plain, as an earlier release made it on MySQL 8.
	e2e.On(t, s).Pause("test")
	require.NoError(t, candidate.ExecAll(ctx, "STOP REPLICA IO_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0",
		"START REPLICA IO_THREAD"))
	run("resume", s.Product)
	await(candidate, "SELECT 1 FROM performance_schema.replication_connection_configuration WHERE SSL_ALLOWED = 'YES'")
	// The master goes on sending to the closed connection for a moment.
	await(master, "SELECT 1 FROM performance_schema.threads WHERE CONNECTION_TYPE = 'TCP/IP' HAVING COUNT(*) = 0")
	e2e.AwaitHealthy(t, s)
	require.EqualValues(t, 1, e2e.Must(s.Status(ctx)).Epoch)
	ofPlainLink := traffic.Count("SELECT")
	probesOfPlainLink := traffic.Count("failoverd") // the binary log names their table

	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.people (id INT PRIMARY KEY, mail TEXT)"))
	require.NoError(t, master.Exec(ctx, "INSERT INTO shop.people VALUES (1, '"+row+"')"))
	await(e2e.ServerIn(t, s, topology.Dump), "SELECT id FROM shop.people")
	e2e.StartDump(t, s, "every: 24h")
	e2e.AwaitBinlogShipped(t, s, time.Now())
	require.NoError(t, master.Exec(ctx, "INSERT INTO shop.people VALUES (2, '"+row+"')"))
	require.NoError(t, slave.Renew(ctx))
	await(slave, "SELECT 1 FROM performance_schema.clone_status WHERE STATE = 'Completed'")
	e2e.AwaitHealthy(t, s)
	run("switchover", s.Product, "--yes", "--accept-differences") // the first server may have inherited settings of its own
	e2e.AwaitHealthy(t, s)
	e2e.AwaitBinlogShipped(t, s, time.Now())

	password := filepath.Join(t.TempDir(), "pw")
	require.NoError(t, os.WriteFile(password, []byte("fill-secret"), 0o600))
	run("server", "maintenance", s.Product, slave.Name, "--reason", "new disk", "--yes")
	awaitHealthyBut(t, s, slave.Name)
	onANewDisk(t, slave)
	code, out, errs := e2e.Run(t, "backup", "restore", s.Product, "--config", s.Dump.Config, "--into", slave.Addr(), "--user", "filler",
		"--password-file", password)
	require.Zero(t, code, out+errs)
	await(slave, "SELECT id FROM shop.people WHERE id = 2")

	for _, text := range []string{row, "-secret", "people"} { // each password ends with -secret
		assert.Zero(t, traffic.Count(text), text)
	}
	assert.Equal(t, probesOfPlainLink, traffic.Count("failoverd"), "no name of ours since the link has TLS")
	assert.Equal(t, ofPlainLink, traffic.Count("SELECT"), "no query since the link has TLS")
	app := testenv.Accounts.App
	plain := e2e.Must(sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/", app.User, app.Password, candidate.Addr())))
	defer plain.Close()
	require.NoError(t, plain.QueryRowContext(ctx, "SELECT mail FROM shop.people LIMIT 1").Scan(new(string)))
	assert.Equal(t, 1, traffic.Count(row), "the recording shows what a client reads without TLS")
}
