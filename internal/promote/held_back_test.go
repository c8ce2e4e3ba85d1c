package promote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestRebuildRestoresTheSourceDelay(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("c", func(f *topology.Facts) { f.Link.Delay = topology.Duration(time.Hour) })
	plan := For(s.Case, topology.Verdict{Action: topology.Rebuild, Rule: topology.RuleServerRebuild, Server: "c"})
	assert.Contains(t, plan.Steps, Step{Goal: Delayed, Server: "c", Need: 3600, Lenient: true})
}
