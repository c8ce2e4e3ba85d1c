package reach

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func (h *held) StopReceiver(context.Context) error { return nil }

func (h *held) SetReplicaSemiSync(_ context.Context, on bool) error {
	h.facts.ReplicaSemiSync = on
	return nil
}

func (h *held) Follow(_ context.Context, source topology.Server, _ topology.LinkTLS) error {
	h.facts.Link = &topology.Link{SourceAddr: source.Addr()}
	return nil
}

func (c *copied) SetSuperReadOnly(context.Context, bool) error { return nil }

// TestQuarantinedServerCanBeAttachedAsSemiSyncReplica: its old link ended with a cancelled rebuild, and no other server can
// acknowledge. A server in rotation moves only after its GTIDs were checked.
func TestQuarantinedServerCanBeAttachedAsSemiSyncReplica(t *testing.T) {
	for standing, follows := range map[topology.Standing]string{topology.Quarantined: "a:0", topology.In: "old:0"} {
		chain := topology.Chain{Ackers: []string{"b"}, Servers: []topology.Server{{Name: "a", Host: "a", Seat: topology.Master,
			Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: standing}}}
		server := &held{facts: topology.Facts{SuperReadOnly: true, Link: &topology.Link{SourceAddr: "old:0"}}}
		_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Reform},
			promote.Step{Goal: promote.Armed, Server: "b", Source: "a"})
		assert.Equal(t, standing == topology.Quarantined, err == nil, err)
		assert.Equal(t, follows, server.facts.Link.SourceAddr)
	}
}

// TestErrantServerIsNotUsedAsSource: it would hold the same a moment later.
func TestErrantServerIsNotUsedAsSource(t *testing.T) {
	const a, b = "0a000000-0000-4000-8000-00000000000a", "0b000000-0000-4000-8000-00000000000b"
	chain := topology.Chain{Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In},
		{Name: "c", Seat: topology.Slave, Standing: topology.Quarantined}}}
	has := func(uuid string, set gtidset.Set) looked {
		return looked{facts: topology.Facts{UUID: uuid, Executed: set, SuperReadOnly: true}}
	}
	ours := gtidset.Span(a, 1, 9)
	w := lookedAt{servers: map[string]looked{"a": has(a, ours), "b": has(b, ours.Union(gtidset.Span(b, 1, 1))), "c": has("", ours)}}
	_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "c"},
		promote.Step{Goal: promote.Following, Server: "c", Source: "b"})
	require.ErrorContains(t, err, "c does not follow b, which holds 1 transaction")
	assert.NotErrorIs(t, err, ErrErrant, "it is not c that is errant")
}

// TestEmptiedMasterIsNotUsedToCheckReplicas: a power cut destroyed its disk during a plan. Having the same as such a master proves
// nothing about another server.
func TestEmptiedMasterIsNotUsedToCheckReplicas(t *testing.T) {
	const a, e = "0a000000-0000-4000-8000-00000000000a", "0e000000-0000-4000-8000-00000000000e"
	chain := topology.Chain{Policy: topology.DefaultPolicy(), Ackers: []string{"b"}, Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In, UUID: a}, {Name: "b", Seat: topology.Candidate, Standing: topology.In}}}
	emptied := gtidset.Span(e, 1, 3)
	w := replaced{servers: map[string]*copied{
		"a": {facts: topology.Facts{UUID: e, Executed: emptied}},
		"b": {facts: topology.Facts{Executed: emptied.Union(gtidset.Span(a, 1, 9))}}}}
	for _, c := range []struct {
		kind promote.Kind
		step promote.Step
	}{{promote.Switchover, promote.Step{Goal: promote.Closed, Server: "a", Source: "b"}},
		{promote.Reform, promote.Step{Goal: promote.Received, Server: "b", Source: "a"}}} {
		_, err := Step(t.Context(), w, chain, promote.Plan{Kind: c.kind, From: "a", Target: "b"}, c.step)
		assert.ErrorContains(t, err, "a lacks 9 transactions that it had committed", c.step)
	}
}

// hasty has a closing under way, and commits that it waits for.
type hasty struct {
	Server
	facts topology.Facts
	told  int // clients that heard OK
}

func (h *hasty) Status(context.Context) (topology.Facts, error) { return h.facts, nil }

func (h *hasty) SetOffline(_ context.Context, on bool) error {
	h.facts.Offline = on
	return nil
}

func (h *hasty) SetSuperReadOnly(context.Context, bool) error { return nil }

func (h *hasty) SetSourceSemiSync(context.Context, int) error {
	if !h.facts.Offline {
		h.told += h.facts.Source.Waiting
	}
	h.facts.Source = topology.SourceSemiSync{}
	return nil
}

func (h *hasty) Follow(context.Context, topology.Server, topology.LinkTLS) error { return nil }

// TestOldMasterDisconnectsClientsBeforeReleasingCommits: it thawed with a closing that had
// waited, and looks closed.
func TestOldMasterDisconnectsClientsBeforeReleasingCommits(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "b", Host: "b", Seat: topology.Master, Standing: topology.In},
		{Name: "a", Seat: topology.Slave, Standing: topology.Out}}}
	old := &hasty{facts: topology.Facts{SuperReadOnly: true, Source: topology.SourceSemiSync{Enabled: true, On: true, Waiting: 3}}}
	_, err := Step(t.Context(), rejoining{old: old}, chain, promote.Plan{Kind: promote.Rejoin},
		promote.Step{Goal: promote.Following, Server: "a", Source: "b"})
	require.NoError(t, err)
	assert.Zero(t, old.told)
	assert.False(t, old.facts.Source.Enabled || old.facts.Offline)
}

type rejoining struct {
	World
	old *hasty
}

func (r rejoining) Server(s topology.Server) Server {
	if s.Name == "a" {
		return r.old
	}
	return looked{}
}

// TestStoppedReplicaLosesSemiSyncOnlyIfAPromotionLeavesItBehind: a person may start it at any time.
func TestStoppedReplicaLosesSemiSyncOnlyIfAPromotionLeavesItBehind(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "c", Host: "c", Seat: topology.Master}, {Name: "b", Seat: topology.Slave}}}
	for _, c := range []struct {
		kind     promote.Kind
		source   string
		semiSync bool
	}{{promote.Failover, "old:0", false}, {promote.Switchover, "old:0", false}, {promote.Switchover, "c:0", true},
		{promote.Reform, "old:0", true}} {
		link := topology.Link{SourceAddr: c.source, IO: topology.Off, SQL: topology.Off}
		replica := &held{facts: topology.Facts{SuperReadOnly: true, ReplicaSemiSync: true, Link: new(link)}}
		_, err := Step(t.Context(), holding{server: replica}, chain, promote.Plan{Kind: c.kind, Target: "c"},
			promote.Step{Goal: promote.Following, Server: "b", Source: "c"})
		require.NoError(t, err)
		assert.Equal(t, c.semiSync, replica.facts.ReplicaSemiSync, c)
		assert.Equal(t, link, *replica.facts.Link, c)
	}
}

func TestRejoiningServerLeavesOfflineModeUnlessItIsErrant(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "b", Host: "b", Seat: topology.Master, Standing: topology.In},
		{Name: "a", Seat: topology.Slave, Standing: topology.Out}}}
	rejoin := func(executed gtidset.Set) (offline bool, err error) {
		old := &hasty{facts: topology.Facts{SuperReadOnly: true, Offline: true, Executed: executed}}
		_, err = Step(t.Context(), rejoining{old: old}, chain, promote.Plan{Kind: promote.Rejoin},
			promote.Step{Goal: promote.Following, Server: "a", Source: "b"})
		return old.facts.Offline, err
	}
	offline, err := rejoin(gtidset.Set{})
	require.NoError(t, err)
	assert.False(t, offline)
	offline, err = rejoin(gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 1))
	require.ErrorIs(t, err, ErrErrant)
	assert.True(t, offline)
}
