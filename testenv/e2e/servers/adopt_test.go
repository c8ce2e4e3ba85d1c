package servers

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// docs/manual-setup.md: four servers that failoverd did not set up.
func TestExistingReplicationChainIsAdopted(t *testing.T) {
	s := e2e.NewStage(t, stage.Options{Observe: true, Webs: -1, NoInventory: true})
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
