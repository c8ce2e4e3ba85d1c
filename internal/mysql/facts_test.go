package mysql

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// TestStatusQueryVariantsReturnTheSameResult: the variables' values are shown in two ways.
func TestStatusQueryVariantsReturnTheSameResult(t *testing.T) {
	w, ctx := world(t), t.Context()
	for _, node := range []*realNode{w.A.(*realNode), w.B.(*realNode)} {
		conn, err := node.server.sessions.Connect(ctx)
		require.NoError(t, err)
		defer conn.Close()
		byName, err := new(factsQuery).runVariant(ctx, conn.(querier), factsByName)
		require.NoError(t, err)
		byTable, err := new(factsQuery).runVariant(ctx, conn.(querier), factsByTable)
		require.NoError(t, err)
		assert.Equal(t, byTable.Settings, byName.Settings)
		assert.NotEmpty(t, byName.Settings)
	}
}

// TestStatusQuerySurvivesPluginUninstallAndReinstall: its variables do not exist, and do again when it is back.
func TestStatusQuerySurvivesPluginUninstallAndReinstall(t *testing.T) {
	w, ctx := world(t), t.Context()
	node := w.A.(*realNode)
	server := node.server
	require.NoError(t, node.mysqld.Exec(ctx, "UNINSTALL PLUGIN clone"))
	gone, err := server.Status(ctx)
	require.NoError(t, node.mysqld.Exec(ctx, "INSTALL PLUGIN clone SONAME 'mysql_clone.so'"))
	require.NoError(t, err)
	assert.NotContains(t, gone.Settings, "clone_valid_donor_list")
	assert.Contains(t, gone.Settings, "sync_binlog")
	assert.True(t, server.query.byTable.Load())
	for range 2 {
		back, err := server.Status(ctx)
		require.NoError(t, err)
		assert.Contains(t, back.Settings, "clone_valid_donor_list")
		assert.False(t, server.query.byTable.Load())
	}
}

// TestStatusQueryIsPreparedOnce: and each look shows what is true at that moment. A server that takes no prepared
// statements, as those of an application that forgets its own soon does, is looked at all the same.
//
//test:series
func TestStatusQueryIsPreparedOnce(t *testing.T) {
	a, ctx := mysqltest.Chain(t).Server("a"), t.Context()
	look := func(p *Probe) *topology.Facts {
		facts, err := p.Status(ctx)
		require.NoError(t, err)
		return facts
	}
	prepared := func() (n int) {
		require.NoError(t, a.DB().QueryRowContext(ctx,
			"SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Prepared_stmt_count'").Scan(&n))
		return n
	}
	before := prepared()
	p := newProbe(t, a.Addr(), credentials.Probe)
	look(p)
	first := look(p)
	assert.Equal(t, before+1, prepared())
	require.NoError(t, a.Exec(ctx, "SET GLOBAL super_read_only = OFF"))
	require.NoError(t, a.Exec(ctx, "FLUSH OPTIMIZER_COSTS")) // is written to the binary log
	require.NoError(t, a.Exec(ctx, "SET GLOBAL max_connect_errors = 12345"))
	second := look(p)
	assert.False(t, second.SuperReadOnly)
	assert.Equal(t, "12345", second.Settings["max_connect_errors"])
	assert.False(t, first.Executed.Contains(second.Executed))
	assert.Equal(t, before+1, prepared())

	require.NoError(t, a.Exec(ctx, "SET GLOBAL max_prepared_stmt_count = 0"))
	defer func() { require.NoError(t, a.Exec(ctx, "SET GLOBAL max_prepared_stmt_count = DEFAULT")) }()
	p = newProbe(t, a.Addr(), credentials.Probe)
	look(p)
	assert.Equal(t, second.Settings, look(p).Settings)
}

func TestDisabledScheduledEventsAreClassifiedByStatusAndOrigin(t *testing.T) {
	const three = `[["shop.a", "DISABLED", 1], ["shop.b", "REPLICA_SIDE_DISABLED", 0], ["shop.c", "SLAVESIDE_DISABLED", 1]]`
	for _, c := range []struct {
		name, text string
		visible    bool
		asleep     int
		disabled   []string
	}{
		{"none, and none can be seen", "", false, 0, nil},
		{"none", "", true, 0, []string{}},
		{"by a person, by replication, by a person on replica", three, true, 1, []string{"shop.a", "shop.c"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var f topology.Facts
			require.NoError(t, parseDisabledEvents(&f, []byte(c.text), c.visible))
			assert.Equal(t, c.asleep, f.AsleepEvents)
			assert.Equal(t, c.disabled, f.DisabledEvents)
		})
	}
	assert.ErrorContains(t, parseDisabledEvents(&topology.Facts{}, []byte(`[["shop.a"`), true), "events")
}
