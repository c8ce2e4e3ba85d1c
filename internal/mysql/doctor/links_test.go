package doctor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestDoctorReportsMixedMySQLVersions(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	assert.Empty(t, checkVersions(chain, map[string]topology.Facts{"a": {Version: "8.4.3"}, "b": {Version: "8.4.4"}}))
	found := checkVersions(chain, map[string]topology.Facts{"a": {Version: "8.0.41"}, "b": {Version: "8.4.4"}})
	require.Len(t, found, 1)
	assert.Contains(t, found[0].Found, "MySQL 8.0 at a; MySQL 8.4 at b")
}
