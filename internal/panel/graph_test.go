package panel

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
)

func TestAGraphHasGapsWhereNothingIsKnown(t *testing.T) {
	series := api.Series{StepMs: 60_000, Current: new(2.5), Peaks: []*float64{nil, new(0.0), new(0.0), new(1950.0), nil, new(1000.0)}}
	assert.Equal(t, graph{Title: "Commits", Now: "2.5/s", Highest: "1\u202f950/s", HighestAgo: "2 min ago", Top: "2\u202f000/s", Width: 6,
		Line: "M1 60H3V1H4M5 30H6", Area: "M1 60H3V1H4V60H1zM5 30H6V60H5z", Gaps: "M0 0H1V60H0zM4 0H5V60H4z"},
		graphOf("Commits", series, perSecond))

	assert.Equal(t, graph{Now: "unknown", Highest: "unknown", Top: "5 s", Width: 2, Gaps: "M0 0H2V60H0z"},
		graphOf("", api.Series{Peaks: make([]*float64, 2)}, inSeconds))

	old := graphsOf(api.Trends{LagSeconds: series, CommitsPerSecond: series}, "", "", "They are old.")
	assert.Equal(t, "unknown", old.Graphs[0].Now)
}
