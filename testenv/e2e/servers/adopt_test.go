package servers

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// docs/manual-setup.md: four servers that failoverd did not set up, so no borrowed ones.
func TestExistingReplicationChainIsAdopted(t *testing.T) {
	s := e2e.NewStage(t, stage.Options{NoInventory: true})
	ctx := t.Context()
	slave := s.Chain.At(testenv.Slave)
	code, out, errs := e2e.Command(t, s, "adopt", slave.Addr(), "--product", "shop")
	require.Zero(t, code, errs)
	file := filepath.Join(t.TempDir(), "products.yaml")
	require.NoError(t, os.WriteFile(file, []byte(out), 0o600))
	code, out, errs = e2e.Command(t, s, "apply", "-f", file, "--dry-run", "--detailed-exitcode")
	require.Equal(t, 2, code, out+errs)
	assert.NotContains(t, out, "error ", "doctor has nothing against the chain")
	code, out, errs = e2e.Command(t, s, "apply", "-f", file, "--yes", "--detailed-exitcode")
	require.Equal(t, 2, code, out+errs)
	code, out, errs = e2e.Command(t, s, "apply", "-f", file, "--yes", "--detailed-exitcode")
	require.Equal(t, 0, code, "nothing changes the second time: %s", out+errs)
	p := e2e.Must(s.Status(ctx))
	assert.Equal(t, topology.Observe, p.Mode)
	seats := map[string]topology.Seat{}
	for _, server := range p.Servers {
		for _, real := range s.Chain.Servers {
			if real.Addr() == server.Addr() {
				seats[real.Name] = server.Seat
			}
		}
	}
	assert.Equal(t, map[string]topology.Seat{"db1": "master", "db2": "candidate", "db3": "slave", "db4": "dump"}, seats)

	// In observe mode it says what it would do, and does nothing.
	require.NoError(t, s.Await(ctx, "an acker that is seen to be level", func(p api.Product) bool { return p.Protected }))
	require.NoError(t, s.AwaitCompared(ctx))
	s.Chain.At(testenv.Master).Kill()
	require.NoError(t, s.Await(ctx, "what it would do", func(p api.Product) bool { return strings.HasPrefix(p.Would, "would fail over") }))
	var closed bool
	require.NoError(t, s.Chain.At(testenv.Candidate).DB().QueryRowContext(ctx, "SELECT @@super_read_only").Scan(&closed))
	assert.True(t, closed)
	e2e.Succeed(t, s, "mode", "shop", "auto")
	e2e.AwaitEpoch(t, s, 2)
	code, out, _ = e2e.Command(t, s, "history", "shop", "-o", "json")
	require.Zero(t, code)
	var entries []map[string]any
	require.NoError(t, json.Unmarshal([]byte(out), &entries))
	assert.NotEmpty(t, entries)
}

// An inventory names the servers and nothing else, as "adopt" prints it. At first the master lacks the heartbeat table.
func TestProductWithoutKeysHasWriteProbesAndNoFailoverWithoutTheirTable(t *testing.T) {
	b := borrowWithoutProduct(t, stage.Options{})
	s := b.Stage
	ctx, master := t.Context(), s.Chain.At(testenv.Master)
	require.NoError(t, master.Exec(ctx, "DROP DATABASE failoverd"))
	b.Eventually("the inventory is applied", s.Apply)
	require.NoError(t, s.AwaitCompared(ctx))
	require.NoError(t, s.Client.SetMode(ctx, s.Product, topology.Auto))
	require.NoError(t, s.Await(ctx, "a problem", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleAccountRefused }))
	_, out, _ := e2e.Command(t, s, "doctor", s.Product)
	assert.Contains(t, e2e.Unwrapped(out), "CREATE TABLE IF NOT EXISTS failoverd.heartbeat")
	hung := topology.DefaultPolicy().HangAfter.Std() + 2*time.Second
	assert.Never(t, func() bool { return e2e.Must(s.Status(ctx)).Epoch > 1 }, hung, time.Second)

	require.NoError(t, master.ExecAll(ctx, mysql.CreateHeartbeatSQL...))
	e2e.AwaitHealthy(t, s)
	assert.Equal(t, topology.DefaultPolicy(), e2e.Must(s.Status(ctx)).Policy)
	b.AwaitValue(master, "SELECT COUNT(*) FROM failoverd.heartbeat", strconv.Itoa(len(s.Watchers)))
}
