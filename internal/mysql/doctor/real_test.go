package doctor

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

var credentials = mysql.Credentials{Probe: mysqltest.Accounts.Probe, Control: mysqltest.Accounts.Control,
	Replication: mysql.Replication{Account: mysqltest.Accounts.Replication}}

func TestMain(m *testing.M) { os.Exit(mysqltest.Servers.Run(m)) }

// node is a real server, and the adapter for it.
type node struct {
	mysqld *testenv.Server
	server *mysql.Server
}

// replicating arranges a ← b ← c, where a is writable and waits for b.
func replicating(t *testing.T) (a, b, c node) {
	t.Helper()
	var nodes []node
	verifying := credentials.Replication
	verifying.OwnCA = true // the test's servers have one CA
	for _, s := range mysqltest.Chain(t).Servers {
		server, err := mysql.Open(mysql.Config{Addr: s.Addr(), Account: credentials.Control, Replication: verifying})
		require.NoError(t, err)
		t.Cleanup(func() { server.Close() })
		nodes = append(nodes, node{s, server})
	}
	a, b, c = nodes[0], nodes[1], nodes[2]
	ctx := t.Context()
	require.NoError(t, b.server.SetReplicaSemiSync(ctx, true))
	require.NoError(t, b.server.Follow(ctx, mysqltest.ServerOf(a.mysqld), topology.LinkTLS{}))
	require.NoError(t, c.server.Follow(ctx, mysqltest.ServerOf(b.mysqld), topology.LinkTLS{}))
	require.NoError(t, b.mysqld.AwaitReplicating(ctx))
	require.NoError(t, c.mysqld.AwaitReplicating(ctx))
	require.NoError(t, a.server.SetSourceSemiSync(ctx, 1))
	mysqltest.AwaitFacts(t, a.server, "b acknowledges", func(f topology.Facts) bool { return f.Source.Clients == 1 })
	require.NoError(t, a.server.SetSuperReadOnly(ctx, false))
	return a, b, c
}

// awaitReplicas returns when b and c have executed what a has.
func awaitReplicas(t *testing.T) {
	t.Helper()
	c := mysqltest.Servers.Started()
	executed, err := c.Server("a").Executed(t.Context())
	require.NoError(t, err)
	for _, s := range c.Servers {
		require.NoError(t, s.AwaitApplied(t.Context(), executed))
	}
}

// has says whether the server shows a row of shop.facts.
func (n node) has(t *testing.T, value string) (there bool) {
	t.Helper()
	require.NoError(t, n.mysqld.DB().QueryRowContext(t.Context(), "SELECT COUNT(*) FROM shop.facts WHERE v = ?", value).Scan(&there))
	return there
}
