package api

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestProtectionStopsWritesOnlyWithoutAReplicaThatCanAcknowledge(t *testing.T) {
	e := Explanation{Plan: &promote.Plan{Kind: promote.Protect, Steps: []promote.Step{{Goal: promote.Writable}}}}
	assert.True(t, e.StopsWrites())

	receiving := topology.Sighting{Contact: topology.Answered, Facts: &topology.Facts{Link: &topology.Link{IO: topology.On}}}
	e.Views = []topology.View{{Sightings: map[string]topology.Sighting{"db2": receiving}}}
	assert.False(t, e.StopsWrites())

	e.Views, e.Plan.Steps[0].Goal = nil, promote.Armed
	assert.False(t, e.StopsWrites())
	assert.False(t, Explanation{}.StopsWrites())
}
