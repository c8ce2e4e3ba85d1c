package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestMasterMadeByHandIsDoubtedOnlyForAnotherReplicasErrantTransactions(t *testing.T) {
	for origin, doubted := range map[string]bool{"b": false, "c": true} {
		c := caseOf(t, "master-moved/candidate-and-all-follow-it")
		writer, _ := c.Assess().Facts(origin)
		written := gtidset.Span(writer.UUID, 1, 50)
		for _, view := range c.Views {
			if f := view.Sightings["b"].Facts; f != nil {
				f.Executed = f.Executed.Union(written)
			}
		}
		plan := For(c, topology.Judge(c))
		require.Equal(t, RecordsMove, plan.Purpose)
		opens, _ := stepWith(plan, Writable)
		assert.Equal(t, doubted, opens.Doubt != nil, "written at %s", origin)
	}
}
