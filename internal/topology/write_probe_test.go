package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRefusedWriteProbesRaiseAnAlert(t *testing.T) {
	probed := func(c *Case) { c.Chain.Policy = c.Chain.Policy.Recommended() }
	refused := sighted("a", func(s *Sighting) { s.BeatRefused = ErrWriteProbeUnusable.Error() })
	v := changed(t, probed, refused).Judge()
	assert.Equal(t, RuleAccountRefused, v.Rule)
	assert.Contains(t, v.Detail, "write probes")
	assert.Equal(t, RuleHealthy, changed(t, refused).Judge().Rule, "the policy has none any more")
}
