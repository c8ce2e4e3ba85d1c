package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// The relay log of a new master goes with its link to the old one, so what is only in there would be lost.
func TestManuallyPromotedMasterMustHaveAllAcknowledgedWrites(t *testing.T) {
	c := caseOf(t, "master-moved/candidate-and-all-follow-it")
	v := Judge(c)
	require.EqualValues(t, "master-moved", v.Rule)
	for _, view := range c.Views {
		if f := view.Sightings[v.Server].Facts; f != nil {
			received := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9_000)
			f.Link = &Link{IO: Off, SQL: On, Received: received.Minus(f.Executed)}
		}
	}
	assert.NotEqualValues(t, "master-moved", Judge(c).Rule)
}
