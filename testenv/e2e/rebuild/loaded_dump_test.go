package rebuild

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A mysqldump with default options adds to gtid_purged, and the master then refuses every replica that connects.
func TestWritesNeedNoCloneAfterADumpWasLoadedAndTheAckerReconnects(t *testing.T) {
	testenv.Long(t)
	s := e2e.NewStage(t, stage.Options{Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]},
		Policy: []string{"rebuild: ask"}}) // a clone would hide whether writes need one
	ctx := t.Context()
	e2e.AwaitWrites(t, s, 1)
	master, candidate := s.Master(ctx), e2e.ServerIn(t, s, topology.Candidate)
	require.NoError(t, master.Exec(ctx, "SET GLOBAL gtid_purged = '+11111111-2222-3333-4444-555555555555:1-5000'"))
	require.NoError(t, candidate.Exec(ctx, "STOP REPLICA IO_THREAD"))
	require.NoError(t, candidate.Exec(ctx, "START REPLICA IO_THREAD"))

	require.NoError(t, s.Await(ctx, "an acker that is doubted", func(p api.Product) bool {
		return p.Open == nil && slices.ContainsFunc(p.Servers, func(server api.Server) bool {
			return server.Standing == topology.Quarantined && server.Doubt != nil && slices.Contains(p.Ackers, server.Name)
		})
	}))
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.later (id INT PRIMARY KEY)"))
	assert.False(t, e2e.Must(s.Status(ctx)).Protected)
	e2e.AssertNothingLost(t, s)
}
