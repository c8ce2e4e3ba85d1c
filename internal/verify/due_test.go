package verify

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestFirstDataComparisonWaitsUntilNewServerHasJoined(t *testing.T) {
	p := &journal.Product{Chain: topology.Chain{Product: "shop", Policy: topology.DefaultPolicy().Recommended(), Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.Out}}}}
	state, now := &journal.State{Products: map[string]*journal.Product{"shop": p}}, time.Now()
	assert.Nil(t, nextDueProduct(state, now), "b waits for its clone")

	p.Verification = &journal.Verification{Ended: now.Add(-8 * 24 * time.Hour)}
	assert.NotNil(t, nextDueProduct(state, now), "a later comparison does not wait")

	p.Verification, p.Chain.Servers[1].Standing = nil, topology.In
	assert.NotNil(t, nextDueProduct(state, now), "b is in rotation")
}
