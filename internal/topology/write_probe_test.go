package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRefusedWriteProbesRaiseAnAlert(t *testing.T) {
	refused := sighted("a", func(s *Sighting) { s.BeatRefused = ErrWriteProbeUnusable.Error() })
	v := changed(t, refused).Judge()
	assert.Equal(t, RuleAccountRefused, v.Rule)
	assert.Equal(t, Alert, v.Action, "no failover")
	assert.Contains(t, v.Why, "cannot use the table failoverd.heartbeat at a", "no login is at fault")
	assert.True(t, changed(t, refused).LacksWriteProbes("a"))
	assert.Contains(t, v.Detail, "write probes")
	assert.Equal(t, RuleHealthy, changed(t, unprobed, refused).Judge().Rule, "the policy has none any more")
}

func unprobed(c *Case) { c.Chain.Policy.WriteProbe = 0 }
