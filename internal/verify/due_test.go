package verify

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestFirstDataComparisonWaitsUntilNewServerHasJoined(t *testing.T) {
	p := &journal.Product{Chain: topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(), Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.Out}}}}
	state, now := &journal.State{Products: map[string]*journal.Product{"shop": p}}, time.Now()
	assert.Nil(t, nextDueProduct(state, nil, now), "b waits for its clone")

	p.Verification = &journal.Verification{Ended: now.Add(-8 * 24 * time.Hour)}
	assert.NotNil(t, nextDueProduct(state, nil, now), "a later comparison does not wait")

	p.Verification, p.Chain.Servers[1].Standing = nil, topology.In
	assert.NotNil(t, nextDueProduct(state, nil, now), "b is in rotation")
}

func TestYoungComparisonStartsOverForTheCandidateAndTheDumpSlave(t *testing.T) {
	now := time.Now()
	r := &run{chain: topology.Chain{Servers: []topology.Server{{Name: "a"}, {Name: "b"}}}, began: now, request: Request{Actor: scheduler}}
	dump := []topology.Server{{Name: "d", Seat: topology.Dump}}
	assert.True(t, r.startsOver(dump, now))
	assert.False(t, r.startsOver(dump, now.Add(2*time.Hour)))
	assert.False(t, r.startsOver([]topology.Server{{Name: "b", Seat: topology.Candidate}, {Name: "c", Seat: topology.Slave}}, now))
	r.request.Actor = "ann"
	assert.False(t, r.startsOver(dump, now))
}
