package promote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestFailoverWarnsOfDelaysAndLocksThatItOverrides(t *testing.T) {
	plan := func(ackers ...string) *Plan {
		s := siteOf(t, "healthy/all-well")
		s.Chain.Ackers = ackers
		s.facts("b", func(f *topology.Facts) { f.Link.SQL = topology.Off })
		s.facts("d", func(f *topology.Facts) { f.Link.Delay = topology.Duration(time.Hour) })
		plan := For(s.Case, topology.Verdict{Action: topology.Failover, Rule: topology.RuleMasterDead})
		require.Equal(t, "b", plan.Target)
		return plan
	}
	assert.Contains(t, plan("b").Why, "b becomes the master: its stopped applier is started")
	assert.NotContains(t, plan("b").Why, "delay")

	both, back := plan("b", "d"), Step{Goal: Delayed, Server: "d", Need: 3600, Lenient: true}
	assert.Contains(t, both.Why, "If b needs acknowledged writes from d: its delay of 1h0m0s is lifted, and put back afterwards")
	assert.Contains(t, both.Steps[:both.Commit], back)
	assert.Contains(t, both.Undo, back)
}
