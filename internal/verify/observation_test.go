package verify

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// The comparison can begin a moment before the journal forgets that the crashed run of mysqld was relaxed.
func TestCrashOfARelaxedServerBeforeTheComparisonDoesNotSpoilIt(t *testing.T) {
	crashed := topology.Server{Name: "b", Seat: topology.Candidate, Standing: topology.In, Relaxed: "first"}
	crashed.Doubt = crashed.RelaxedDoubt("second")
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In}, crashed}}
	sightings := map[string]topology.Sighting{"b": {Contact: topology.Answered, Facts: &topology.Facts{UUID: "b", Process: "second"}}}
	seen := observations{}

	seen.add(chain, topology.Case{Chain: chain, Watchers: 1, Views: []topology.View{{Sightings: sightings}}})

	assert.NoError(t, seen["b"].whyIncomplete())
}
