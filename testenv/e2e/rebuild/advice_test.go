package rebuild

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The slave was away while the binary logs were purged, and the master dies. Only the slave's rebuild gives the new master an acker.
// That rebuild gives way to the repair that frees its clone, and the command follows it to its end.
func TestSuggestedRebuildUnblocksWritesAfterFailover(t *testing.T) {
	testenv.Long(t)
	s := e2e.NewStage(t, stage.Options{Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}})
	ctx := t.Context()
	e2e.AwaitWrites(t, s, 1)
	master, candidate, slave := s.Chain.At(testenv.Master), s.Chain.At(testenv.Candidate), s.Chain.At(testenv.Slave)
	slave.Kill()
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.meanwhile (id INT PRIMARY KEY)"))
	missed := e2e.Executed(t, master)
	require.Eventually(t, func() bool {
		var text string
		var purged gtidset.Set
		return candidate.Exec(ctx, "FLUSH LOCAL BINARY LOGS") == nil &&
			candidate.Exec(ctx, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY") == nil &&
			candidate.DB().QueryRowContext(ctx, "SELECT @@gtid_purged").Scan(&text) == nil &&
			purged.UnmarshalText([]byte(text)) == nil && purged.Contains(missed)
	}, e2e.Timeout, e2e.Timeout/200)
	master.Kill()
	require.NoError(t, slave.Start(ctx))

	var command string
	require.NoError(t, s.Await(ctx, "advice", func(p api.Product) bool {
		if r := p.Summary.Do.Request; r != nil && p.Epoch == 2 && p.WritesStalled {
			command = r.Command()
		}
		return command != ""
	}))
	require.Equal(t, "failoverd server rebuild shop "+slave.Name+" --accept-data-loss --reason TEXT", command)
	code, out, errs := e2e.Command(t, s, append(strings.Fields(command)[1:], "--yes")...)
	t.Log(out)
	require.Zero(t, code, out+errs)
	assert.NotContains(t, out+errs, "given up")
	e2e.AwaitWrites(t, s, 2)
	e2e.AssertNothingLost(t, s)
}
