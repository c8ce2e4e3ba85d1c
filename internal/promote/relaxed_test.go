package promote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestRelaxedServerGetsItsCommitsToDiskBeforeAPersonCanRestartIt(t *testing.T) {
	for name, planFor := range map[string]func(topology.Case) (*Plan, error){
		"maintenance": func(c topology.Case) (*Plan, error) { return ForMaintenance(c, "c", "dba", "work", time.Time{}) },
		"a stop":      func(c topology.Case) (*Plan, error) { return ForHandOver(c, "c", "dba") },
		"its removal": func(c topology.Case) (*Plan, error) { return ForRelease(c, []string{"c"}, "dba"), nil },
	} {
		s := siteOf(t, "healthy/all-well")
		s.Chain.UpdateServers(func(server *topology.Server) {
			if server.Name == "c" {
				server.Relaxed = "first"
			}
		})
		plan, err := planFor(s.Case)
		require.NoError(t, err, name)
		require.NotNil(t, plan, name)
		assert.True(t, plan.has(Durable, "c"), name)
	}
}
