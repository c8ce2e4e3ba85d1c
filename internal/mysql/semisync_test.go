package mysql

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestOldSemiSyncVariablesAreReportedUnderNewNames(t *testing.T) {
	s, err := parseSettings([]byte(`{"rpl_semi_sync_master_enabled": "ON", "rpl_semi_sync_master_wait_for_slave_count": "2",
		"rpl_semi_sync_replica_enabled": "ON"}`))
	require.NoError(t, err)
	assert.Equal(t, map[string]string{"rpl_semi_sync_source_enabled": "ON", "rpl_semi_sync_source_wait_for_replica_count": "2",
		"rpl_semi_sync_replica_enabled": "ON"}, s.values)
	assert.Equal(t, map[string]string{"rpl_semi_sync_source_enabled": "rpl_semi_sync_master_enabled",
		"rpl_semi_sync_source_wait_for_replica_count": "rpl_semi_sync_master_wait_for_slave_count"}, s.aliases)
	assert.Equal(t, topology.SourceSemiSync{Installed: true, Enabled: true, Acks: 2}, s.source)
}

// TestSemiSyncWorksWithOldPlugins begins with three servers that have the old plugins in mysql.plugin. Its last parts change that.
func TestSemiSyncWorksWithOldPlugins(t *testing.T) {
	testenv.Long(t)
	var shared mysqltest.Shared
	mysqltest.OldChain(t, &shared)
	t.Cleanup(func() { assert.NoError(t, shared.Discard()) })
	oldWorld := func(t *testing.T) servertest.World { return worldOf(t, mysqltest.OldChain(t, &shared)) }

	servertest.Run(t, oldWorld, "a commit", "receipt", "the right to acknowledge", "a late acker", "a revoked acker", "offline",
		"a waiting CREATE USER")

	t.Run("a probe names the variables, and reads the same as from the table", func(t *testing.T) {
		server := oldWorld(t).A.(*realNode).server
		server.query.byTable.Store(true)
		byTable, err := server.Status(t.Context())
		require.NoError(t, err)
		require.False(t, server.query.byTable.Load())
		cn, err := server.sessions.Connect(t.Context())
		require.NoError(t, err)
		defer cn.Close()
		byName, err := server.query.runVariant(t.Context(), cn.(querier), factsByOldName)
		require.NoError(t, err)
		assert.Equal(t, byTable.Settings, byName.Settings)
		assert.Equal(t, byTable.Aliases, byName.Aliases)
		assert.Equal(t, topology.SourceSemiSync{Installed: true, Enabled: true, On: true, Clients: 1, Acks: 1}, byName.Source)
	})

	t.Run("the lines of my.cnf swap the plugins at a restart, and a clone does not bring the old ones back", func(t *testing.T) {
		w, ctx := oldWorld(t), t.Context()
		a, b, c := w.A.(*realNode), w.B.(*realNode), w.C.(*realNode)
		mysqltest.AwaitFacts(t, c.server, "the old plugins", func(f topology.Facts) bool { return len(f.Aliases) > 0 })
		var lines []string
		for line := range strings.Lines(deploy.MyCnf) {
			if strings.Contains(line, "rpl_semi_sync") {
				lines = append(lines, line)
			}
		}
		require.NoError(t, c.mysqld.Configure(lines...))
		require.NoError(t, c.mysqld.Restart(ctx))
		assertNewPlugins := func(f topology.Facts) {
			t.Helper()
			assert.Empty(t, f.Aliases)
			assert.Equal(t, "OFF", f.Settings["rpl_semi_sync_source_enabled"])
			assert.Equal(t, "OFF", f.Settings["rpl_semi_sync_replica_enabled"])
		}
		assertNewPlugins(mysqltest.AwaitFacts(t, c.server, "its start", func(topology.Facts) bool { return true }))

		require.Equal(t, servertest.Acked, <-a.Write("v"))
		require.NoError(t, c.server.Clone(ctx, b.Place()))
		assertNewPlugins(mysqltest.AwaitFacts(t, c.server, "the clone", func(f topology.Facts) bool {
			return f.Clone != nil && f.Clone.State == topology.CloneCompleted
		}))
	})

	t.Run("a server may have a plugin of each kind", func(t *testing.T) {
		b, ctx := shared.Started().Server("b"), t.Context()
		mysqltest.AsRoot(t, b, "STOP REPLICA", "SET GLOBAL super_read_only = OFF", "UNINSTALL PLUGIN rpl_semi_sync_slave",
			installReplicaPluginSQL)
		server := control(t, b)
		require.NoError(t, server.SetReplicaSemiSync(ctx, true))
		require.NoError(t, server.SetSourceSemiSync(ctx, 2))
		for range 2 {
			f, err := server.Status(ctx)
			require.NoError(t, err)
			assert.True(t, f.ReplicaSemiSync)
			assert.Equal(t, 2, f.Source.Acks)
			assert.Equal(t, "rpl_semi_sync_master_enabled rpl_semi_sync_replica_enabled",
				f.Spell("rpl_semi_sync_source_enabled rpl_semi_sync_replica_enabled"))
		}
	})
}
