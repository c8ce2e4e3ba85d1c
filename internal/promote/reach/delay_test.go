package reach

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestOnlyAPlanThatStartsTheApplierSetsTheDelay(t *testing.T) {
	const hour = topology.Duration(time.Hour)
	chain := topology.Chain{Policy: topology.DefaultPolicy(), Servers: []topology.Server{
		{Name: "c", Host: "c", Seat: topology.Master, Standing: topology.In},
		topology.Server{Name: "b", Seat: topology.Slave, Standing: topology.In}.WithDelay(hour)}}
	for kind, want := range map[promote.Kind]topology.Duration{promote.Rejoin: hour, promote.Mend: hour, promote.Switchover: 0} {
		link := &topology.Link{SourceAddr: "c:0", AutoPosition: true, IO: topology.On, SQL: topology.Off,
			Heartbeat: topology.Duration(time.Second)}
		w := pausing{holding{server: &held{facts: topology.Facts{SuperReadOnly: true, Link: link}}, feeds: &held{}}}
		_, err := Step(t.Context(), w, chain, promote.Plan{Kind: kind}, promote.Step{Goal: promote.Following, Server: "b", Source: "c"})
		require.NoError(t, err)
		assert.Equal(t, want, link.Delay, kind)
	}
}
