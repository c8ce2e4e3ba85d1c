package doctor

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// TestDiscoverIgnoresDumpServiceConnection: it reads the binary log as a replica does.
func TestDiscoverIgnoresDumpServiceConnection(t *testing.T) {
	replicating(t)
	source := mysqltest.Servers.Started().Server("a")
	reader := mysql.Config{Addr: source.Addr(), Account: credentials.Replication.Account}
	var executed string
	require.NoError(t, source.DB().QueryRowContext(t.Context(), "SELECT @@gtid_executed").Scan(&executed))
	require.NoError(t, reader.ReadBinlog(t.Context(), gtidset.Must(executed), func([]byte) (bool, error) {
		_, findings, err := Discover(t.Context(), source.Addr(), credentials)
		for _, f := range findings {
			assert.False(t, f.Requirement == "reachable" && f.Level != OK, "%+v", f)
		}
		return false, err
	}, func() (bool, error) { return true, nil }))
}

// TestDiscoverReportsDuplicateServerUUID: a replica that was made from its source's files, auto.cnf included, does not replicate. A walk
// that starts there would see only this server.
func TestDiscoverReportsDuplicateServerUUID(t *testing.T) {
	replicating(t)
	c, ctx := mysqltest.Servers.Started(), t.Context()
	source, twin := c.Server("a"), c.Server("b")
	file := filepath.Join(twin.Dir, "data", "auto.cnf")
	own, err := os.ReadFile(file)
	require.NoError(t, err)
	theirs, err := os.ReadFile(filepath.Join(source.Dir, "data", "auto.cnf"))
	require.NoError(t, err)
	as := func(uuid []byte) {
		twin.Kill()
		require.NoError(t, os.WriteFile(file, uuid, 0o600))
		require.NoError(t, twin.Start(ctx))
	}
	as(theirs)
	defer as(own)
	_, findings, err := Discover(ctx, twin.Addr(), credentials)
	require.NoError(t, err)
	found := finding(t, findings, source.Addr(), "server-uuid")
	assert.Equal(t, Fail, found.Level)
	assert.Contains(t, found.Found, twin.Addr())
	assert.Contains(t, found.Mend, "auto.cnf")
	for _, f := range findings {
		assert.NotContains(t, f.Mend, "RESET REPLICA", "%+v", f)
	}
}

func TestDiscoverWarnsOfServersNamedByIPAddress(t *testing.T) {
	found := ipNameFindings(topology.Chain{Servers: []topology.Server{{Name: "10.0.0.1", Host: "10.0.0.1"},
		{Name: "db2", Host: "db2.example.org"}}})
	require.Len(t, found, 1)
	assert.Equal(t, "named after their IP address: 10.0.0.1", found[0].Found)
	assert.Empty(t, ipNameFindings(topology.Chain{Servers: []topology.Server{{Name: "db2", Host: "db2.example.org"}}}))
}
