package reach

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// stubborn has no semi-sync plugin, and does not become read-only.
type stubborn struct {
	Server
	link *topology.Link
}

func (s stubborn) AwaitStatements(context.Context, ...uint64) error { return nil }
func (s stubborn) SetSuperReadOnly(context.Context, bool) error     { return errors.New("not closed") }
func (s stubborn) SetReplicaSemiSync(context.Context, bool) error   { return errors.New("no plugin") }
func (s stubborn) StopReceiver(context.Context) error               { s.link.IO = topology.Off; return nil }
func (s stubborn) StartReceiver(context.Context) error              { s.link.IO = topology.On; return nil }

func (s stubborn) Status(context.Context) (topology.Facts, error) {
	link := *s.link
	return topology.Facts{Link: &link}, nil
}

func TestFilterAddedAfterPlanningStopsThePromotion(t *testing.T) {
	chain := healthy(t).Chain
	world := listing{servers: map[string]*listed{"a": {Server: stubborn{}}, "b": {facts: topology.Facts{UUID: chain.Servers[1].UUID}}}}
	world.servers["b"].facts.Partial = []string{"replicate_ignore_db = log"}
	for _, step := range []promote.Step{{Goal: promote.Fed, Server: "b"}, {Goal: promote.Closed, Server: "a", Source: "b"}} {
		_, err := Step(t.Context(), world, chain, promote.Plan{Target: "b"}, step)
		assert.ErrorContains(t, err, "b may not be master (filters")
	}
}

func TestFailedStepLeavesTheIOThreadAsItWas(t *testing.T) {
	for _, found := range []topology.ThreadState{topology.On, topology.Off} {
		server := stubborn{link: &topology.Link{IO: found}}
		facts, _ := server.Status(t.Context())
		require.ErrorContains(t, setReplicaSemiSync(t.Context(), server, facts, true), "no plugin")
		assert.Equal(t, found, server.link.IO)
	}
}
