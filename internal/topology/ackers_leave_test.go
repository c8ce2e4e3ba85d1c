package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// A complete server replaces an acker that leaves. A server that does not keep up is not counted.
func TestLeavingSemiSyncReplicaIsReplacedByOneThatKeepsUp(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Ackers, c.Chain.Acks = []string{"b", "c"}, 2
	for _, v := range c.Views {
		if f := v.Sightings["b"].Facts; f != nil && f.Link != nil {
			f.Link.IO = Off
		}
	}
	change, ok := c.Assess().DropAcker("c")
	assert.True(t, ok)
	assert.Equal(t, []string{"d"}, change.Grow)
	assert.Equal(t, 1, change.Acks, "b receives nothing")
}
