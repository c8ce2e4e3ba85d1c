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

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A server with a new disk is filled from the stores while all other servers are dead: by a person while it is in
// maintenance, else by the dump service. It rejoins after they are back and its GTIDs were checked.
//
//test:essential
func TestServerIsRebuiltFromBackupWhenAllOthersAreDead(t *testing.T) {
	password := filepath.Join(t.TempDir(), "pw")
	require.NoError(t, os.WriteFile(password, []byte("fill-secret"), 0o600))
	s := e2e.Borrow(t, stage.Options{})
	e2e.StartDump(t, s, "every: 24h", fmt.Sprintf("restore: {user: filler, password: {file: %q}}", password))
	ctx := t.Context()
	slave := e2e.ServerIn(t, s, topology.Slave)
	code, out, errs := e2e.Command(t, s, "server", "maintenance", s.Product, slave.Name, "--reason", "new disk", "--yes")
	require.Zero(t, code, out+errs)
	awaitHealthyBut(t, s, slave.Name)
	e2e.AwaitBinlogShipped(t, s, time.Now())
	for _, server := range s.Chain.Servers {
		server.Kill()
	}
	onANewDisk(t, slave)

	code, out, errs = e2e.Command(t, s, "server", "rebuild", s.Product, slave.Name, "--yes")
	require.Equal(t, e2e.ExitRefused, code, out+errs)
	assert.Contains(t, errs, "--snapshot newest", "older data is not what --yes is said to")
	filling := []string{"server", "rebuild", s.Product, slave.Name, "--yes", "--snapshot", "newest", "--config", s.Dump.Config, "--user",
		"filler", "--password-file", password}
	killedWhileItReplays(t, s, slave, filling)
	out = e2e.Succeed(t, s, filling...)
	t.Log(out)
	assert.Contains(t, out, "transactions up to", "the binary log was replayed too")
	e2e.AssertInherited(t, s, slave)
	require.NotEqual(t, topology.Standing(topology.Maintenance), e2e.Standing(e2e.Must(s.Status(ctx)), slave.Name))

	onANewDisk(t, slave)
	for _, wanted := range []topology.Standing{topology.Quarantined, topology.Out} {
		require.NoError(t, s.Await(ctx, string(wanted), func(p api.Product) bool { return e2e.Standing(p, slave.Name) == wanted }),
			"%s", s.Dump.Output())
	}
	out = e2e.Succeed(t, s, "history", s.Product)
	assert.Contains(t, out, "restore "+slave.Name)

	for _, server := range s.Chain.Servers {
		if server != slave {
			require.NoError(t, server.Start(ctx))
		}
	}
	e2e.AwaitHealthy(t, s)
	for _, server := range e2e.Must(s.Status(ctx)).Servers {
		if server.Name == slave.Name && server.Doubt != nil {
			assert.NotContains(t, server.Doubt.Why, "its restore", "what was broken at the source is no reason")
		}
	}
	e2e.AssertSameData(t, s)
}

// onANewDisk gives the server an empty data directory with an account that may fill it.
func onANewDisk(t *testing.T, server *testenv.Server) {
	t.Helper()
	require.NoError(t, server.Renew(t.Context()))
	grants := load.Grants(mysql.Account{User: "filler", Password: "fill-secret"})
	require.NoError(t, server.ExecAll(t.Context(), append(append([]string{"SET GLOBAL super_read_only = OFF"}, grants...),
		"SET GLOBAL super_read_only = ON")...))
}

// killedWhileItReplays runs a restore into the server as a process of its own and kills
// it when the snapshot is in and the server begins to execute the binary log.
func killedWhileItReplays(t *testing.T, s *stage.Stage, server *testenv.Server, args []string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), e2e.Program(t), append(args, s.Flags...)...)
	require.NoError(t, cmd.Start())
	defer func() { _ = cmd.Wait() }()
	require.Eventually(t, func() bool {
		var links int
		err := server.DB().QueryRowContext(t.Context(),
			"SELECT COUNT(*) FROM performance_schema.replication_connection_configuration WHERE USER = ?", binlog.ReplayUser).Scan(&links)
		return err == nil && links > 0
	}, 2*time.Minute, 2*time.Millisecond)
	require.NoError(t, cmd.Process.Kill())
}

// awaitHealthyBut waits until everything is well but for a server in maintenance.
func awaitHealthyBut(t *testing.T, s *stage.Stage, name string) {
	t.Helper()
	require.NoError(t, s.Await(t.Context(), "calm", func(p api.Product) bool {
		return p.Open == nil && p.Protected && e2e.Standing(p, name) == topology.Maintenance
	}))
}
