package watchers

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestFullWatcherOrMasterDiskIsReportedAndRecoverable(t *testing.T) {
	if err := testenv.DisksWork(); err != nil {
		t.Skip(err)
	}
	// The master ends with a full disk. With write probes failoverd would replace it, and leave nothing to a person.
	s := e2e.NewStage(t, stage.Options{Disks: true, Rewind: true, Webs: -1, Policy: []string{"writeProbe: 0s"},
		Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}})
	e2e.AwaitHealthy(t, s)
	t.Run("a watcher is named before the next entry", func(t *testing.T) { fillWatcher(t, s) })
	t.Run("a master without clients is failed over by a person", func(t *testing.T) { fillMaster(t, s) })
}

func awaitStatus(t *testing.T, s *stage.Stage, what string, wanted func(api.Status) bool) {
	t.Helper()
	require.Eventually(t, func() bool {
		status, err := s.Client.Status(t.Context(), false)
		return err == nil && status.Leads && wanted(status)
	}, e2e.Timeout, 200*time.Millisecond, what)
}

func fillWatcher(t *testing.T, s *stage.Stage) {
	full := s.Leader(t.Context())
	require.NotNil(t, full)
	awaitStatus(t, s, "another leader knows of the full disk", func(status api.Status) bool {
		assert.NoError(t, full.Disk.Fill()) // again, for a probe may have given blocks back
		unable := status.Answering().CannotStore
		return status.Watcher != full.Name && len(unable) == 1 && unable[0].ID == full.Name && len(status.Answering().Answer) == 3
	})
	for _, command := range [][]string{{"status"}, {"watchers"}, {"check", "quorum"}} {
		code, out, _ := e2e.Command(t, s, command...)
		assert.Contains(t, out, full.Name+" cannot store entries", command)
		if command[0] == "check" {
			assert.Equal(t, 1, code, out)
		}
	}
	require.NoError(t, full.Disk.Free())
	awaitStatus(t, s, "all store again", func(status api.Status) bool { return status.Answering().All() })
}

func fillMaster(t *testing.T, s *stage.Stage) {
	ctx, master := t.Context(), s.Master(t.Context())
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.counter (n INT PRIMARY KEY, v VARCHAR(2000))"))
	require.NoError(t, master.Exec(ctx, "INSERT INTO shop.counter VALUES (0, '')"))
	require.NoError(t, s.Await(ctx, "the free space of every server", func(p api.Product) bool {
		return !slices.ContainsFunc(p.Servers, func(server api.Server) bool {
			return len(server.Disks) < 2 || server.Seat != topology.Master && len(server.Disks) < 3
		})
	}))
	require.NoError(t, master.Disk.Fill())
	require.NoError(t, s.Await(ctx, "the warning", func(p api.Product) bool {
		return slices.ContainsFunc(p.Warnings, func(w topology.Warning) bool { return w.Check == "disk-space" && w.Server == master.Name })
	}))
	_, findings, _ := e2e.Command(t, s, "doctor", "shop")
	assert.Contains(t, findings, "disk-space")
	code, _, errs := e2e.Command(t, s, "failover", "shop", "--dry-run") // no commit hangs yet
	assert.Equal(t, e2e.ExitRefused, code, errs)
	assert.Regexp(t, `failoverd\s+switchover\s+shop`, errs)
	acked := 0
	for ; ; acked++ { // the only client gives up and disconnects
		limited, cancel := context.WithTimeout(ctx, 3*time.Second)
		err := master.Exec(limited, "UPDATE shop.counter SET n = n + 1, v = REPEAT(n % 10, 2000)")
		cancel()
		if err != nil {
			require.ErrorIs(t, err, context.DeadlineExceeded)
			break
		}
	}
	require.NoError(t, s.Await(ctx, "the verdict", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleCommitsHanging }))
	e2e.On(t, s).StatusPrints("failoverd failover shop")

	code, _, errs = e2e.Command(t, s, "switchover", "shop", "--yes")
	assert.Equal(t, e2e.ExitRefused, code, errs)
	assert.Regexp(t, `failoverd\s+failover\s+shop`, errs)
	e2e.Succeed(t, s, "failover", "shop", "--reason", "full", "--yes")
	e2e.AwaitEpoch(t, s, 2)
	next, n := s.Master(ctx), 0
	require.NoError(t, next.DB().QueryRowContext(ctx, "SELECT n FROM shop.counter").Scan(&n))
	assert.GreaterOrEqual(t, n, acked)
	require.NoError(t, next.Exec(ctx, "INSERT INTO shop.counter VALUES (-1, '')"))
}
