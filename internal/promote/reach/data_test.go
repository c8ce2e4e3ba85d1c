package reach

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// listed is a server that counts who asks it, and answers when it is up.
type listed struct {
	Server
	facts topology.Facts
	down  bool
	looks int
}

func (l *listed) Status(context.Context) (topology.Facts, error) {
	if l.looks++; l.down {
		return topology.Facts{}, errors.New("no answer")
	}
	return l.facts, nil
}

type listing struct {
	unheard
	servers map[string]*listed
}

func (l listing) Server(s topology.Server) Server { return l.servers[s.Name] }

func (l listing) Each(ctx context.Context, servers []topology.Server, f func(context.Context, topology.Server) error) map[string]error {
	return replaced{}.Each(ctx, servers, f)
}

// TestFailoverDoesNotWaitForAHostKnownToBeLost: each question costs a second in which no client can write. The host is
// asked only when the others are not enough.
func TestFailoverDoesNotWaitForAHostKnownToBeLost(t *testing.T) {
	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9)
	chain := topology.Chain{Ackers: []string{"b", "c", "d"}, Servers: []topology.Server{{Name: "a", Seat: topology.Master},
		{Name: "b", Seat: topology.Candidate}, {Name: "c", Seat: topology.Slave}, {Name: "d", Seat: topology.Dump}}}
	for _, goal := range []promote.Goal{promote.Revoked, promote.Fed} {
		step := promote.Step{Goal: goal, Server: "c", Ackers: chain.Ackers, Need: 2, Silent: []string{"b"}, Floor: set}
		if goal == promote.Revoked {
			step.Floor = gtidset.Set{}
		}
		facts := topology.Facts{Executed: set, Link: &topology.Link{IO: topology.Off, SQL: topology.On, Received: set}}
		world := listing{servers: map[string]*listed{"b": {facts: facts}, "c": {facts: facts}, "d": {facts: facts}}}
		_, err := Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "c"}, step)
		require.NoError(t, err, goal)
		assert.Zero(t, world.servers["b"].looks, goal)

		world.servers["d"].down = true
		_, err = Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "c"}, step)
		require.NoError(t, err, goal)
		assert.NotZero(t, world.servers["b"].looks, "%s: it is back, and needed", goal)

		world.servers["b"].down = true
		_, err = Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "c"}, step)
		assert.Error(t, err, goal)
	}
}

// TestPromotionRecordsTheTargetsGTIDsAsHighWaterMark where it was acknowledged: the next one must hold it too.
func TestPromotionRecordsTheTargetsGTIDsAsHighWaterMark(t *testing.T) {
	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9)
	for _, x := range []struct {
		kind       promote.Kind
		durability topology.Durability
		want       string
	}{{promote.Failover, topology.SemiSync, set.String()}, {promote.Failover, topology.Async, ""}, {promote.Reform, topology.SemiSync, ""}} {
		s := stepContext{chain: topology.Chain{Policy: topology.Policy{Durability: x.durability}}, plan: promote.Plan{Kind: x.kind},
			note: &promote.Note{}}
		s.noteHighWater(set)
		assert.Equal(t, x.want, s.note.HighWater.String(), "%s, %s", x.kind, x.durability)
	}
}

// crawling executes one transaction in each wait, up to a limit.
type crawling struct {
	Server
	executed, limit int64
}

func (c *crawling) StartApplier(context.Context) error { return nil }

func (c *crawling) Status(context.Context) (topology.Facts, error) {
	return topology.Facts{Executed: gtidset.Span(fillingUUID, 1, c.executed)}, nil
}

func (c *crawling) WaitExecuted(_ context.Context, set gtidset.Set, _ time.Duration) error {
	if c.executed = min(c.executed+1, c.limit); c.executed < set.Count() {
		return topology.ErrNotYet
	}
	return nil
}

func TestFailoverTargetKeepsFetchingWhileItMakesProgress(t *testing.T) {
	feed := func(limit, wanted int64) error {
		return awaitFetched(t.Context(), &crawling{limit: limit}, gtidset.Span(fillingUUID, 1, wanted), blockedTimeout)
	}
	assert.NoError(t, feed(9, 9))
	assert.ErrorIs(t, feed(5, 9), topology.ErrNotYet, "it stands still")
	assert.ErrorIs(t, feed(999, 999), topology.ErrNotYet, "writes wait for it")
}

// filling receives one transaction at every few looks.
type filling struct {
	Server
	every int
	looks int
}

func (f *filling) Status(context.Context) (topology.Facts, error) {
	f.looks++
	facts := topology.Facts{Link: &topology.Link{}}
	if f.every > 0 {
		facts.Link.Received = gtidset.Span(fillingUUID, 1, int64(f.looks/f.every))
	}
	return facts, nil
}

const fillingUUID = "0a000000-0000-4000-8000-00000000000a"

type pair struct {
	World
	source  *listed
	replica *filling
}

func (p pair) Pause(ctx context.Context, _ time.Duration) error { return ctx.Err() }
func (p pair) Server(s topology.Server) Server {
	if s.Name == "a" {
		return p.source
	}
	return p.replica
}

// TestStepWaitsForAReplicaWhileItKeepsReceiving: a rehearsal was given up on its way back, because the old master needed a little
// longer than a second to receive what was written while it changed its source.
func TestStepWaitsForAReplicaWhileItKeepsReceiving(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Slave}}, Acks: 1}
	for name, c := range map[string]struct {
		plan  promote.Plan
		every int
		fails bool
	}{
		"all comes, slowly":          {every: 10},
		"nothing comes":              {fails: true},
		"it would take far too long": {every: 40, fails: true},
		"commits wait for it, and it is far": {every: 10,
			plan: promote.Plan{Steps: []promote.Step{{Goal: promote.Acks, Server: "a", Need: 2}}}, fails: true},
		"commits wait for it, and it is near": {every: 2, plan: promote.Plan{Steps: []promote.Step{{Goal: promote.Acks, Server: "a", Need: 2}}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := pair{source: &listed{facts: topology.Facts{Executed: gtidset.Span(fillingUUID, 1, 20)}}, replica: &filling{every: c.every}}
			_, err := Step(t.Context(), w, chain, c.plan, promote.Step{Goal: promote.Received, Server: "b", Source: "a"})
			if c.fails {
				require.ErrorIs(t, err, topology.ErrNotYet)
			} else {
				require.NoError(t, err)
			}
			assert.LessOrEqual(t, w.replica.looks, maxReceiveProbes+1)
		})
	}
}
