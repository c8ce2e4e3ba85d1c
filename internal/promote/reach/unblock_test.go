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

// held is a server whose applier executes nothing until it is unblocked, and that has
// a link until that is forgotten.
type held struct {
	Server
	facts     topology.Facts
	unblocked bool
	behind    bool // its relay log holds what is not executed
}

func (h *held) Status(context.Context) (topology.Facts, error) { return h.facts, nil }

func (h *held) WaitExecuted(_ context.Context, set gtidset.Set, _ time.Duration) error {
	if !h.unblocked {
		return topology.ErrNotYet
	}
	h.facts.Executed = set
	return nil
}

func (h *held) Unblock(context.Context) (string, error) {
	if h.unblocked = true; h.facts.Link != nil && h.facts.Link.Delay > 0 {
		link := *h.facts.Link
		link.Delay, h.facts.Link = 0, &link
	}
	return "ended session 7", nil
}

func (h *held) SetSourceSemiSync(_ context.Context, acks int) error {
	h.facts.Source.Enabled = acks > 0
	return nil
}

func (h *held) SetSuperReadOnly(_ context.Context, on bool) error {
	h.facts.SuperReadOnly = on
	return nil
}

func (h *held) ForgetSource(context.Context) error {
	if h.behind {
		return topology.ErrNotYet
	}
	h.facts.Link = nil
	return nil
}

type holding struct {
	World
	server *held
	feeds  *held // is c
}

func (w holding) Each(ctx context.Context, servers []topology.Server, f func(context.Context, topology.Server) error) map[string]error {
	return replaced{}.Each(ctx, servers, f)
}

func (w holding) Server(s topology.Server) Server {
	if s.Name == "c" {
		return w.feeds
	}
	return w.server
}

func TestRelayLogDrainRemovesWhatBlocksTheApplier(t *testing.T) {
	set := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	server := &held{facts: topology.Facts{Link: &topology.Link{SQL: topology.On, Received: set}}}
	note, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Failover, Target: "b"},
		promote.Step{Goal: promote.Drained, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, "ended session 7, applied its relay log", note.Text)

	server = &held{facts: topology.Facts{Link: &topology.Link{SQL: topology.On, Received: set}}}
	_, err = drain(t.Context(), server, time.Second)
	assert.True(t, errors.Is(err, topology.ErrNotYet) && !server.unblocked, "nobody's session is ended for a repair")
}

// A backup of the candidate holds up every write once that is the master, though it had nothing left to apply.
func TestPromotionEndsLocksThatBlockTheNewMastersWrites(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	server := &held{facts: topology.Facts{SuperReadOnly: true, WritesHeldBy: "session 7 of backup@shop (Sleep)"}}
	note, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Failover, Target: "b"},
		promote.Step{Goal: promote.Writable, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, "ended session 7", note.Text)
	assert.True(t, server.unblocked && !server.facts.SuperReadOnly)
}

// TestNewMasterExecutesItsDelayedRelayLog: it was promoted with its delay, and had received more.
func TestNewMasterExecutesItsDelayedRelayLog(t *testing.T) {
	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "b", Seat: topology.Master}}}
	server := &held{facts: topology.Facts{Link: &topology.Link{SQL: topology.On, Received: set, Delay: topology.Duration(time.Hour)}}}
	_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Mend},
		promote.Step{Goal: promote.Detached, Server: "b"})
	require.NoError(t, err)
	assert.True(t, server.facts.Executed.Contains(set))
}

// TestFailoverTargetDoesNotFetchFromAServerWithReplicationFilter: its GTIDs would come without their rows.
func TestFailoverTargetDoesNotFetchFromAServerWithReplicationFilter(t *testing.T) {
	set := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate},
		{Name: "c", Seat: topology.Slave}}}
	world := holding{server: &held{unblocked: true},
		feeds: &held{facts: topology.Facts{Executed: set, Partial: []string{"replicate_do_db=shop"}}}}
	step := promote.Step{Goal: promote.Fed, Server: "b", Ackers: []string{"c"}, Need: 1, Floor: set}
	_, err := Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"}, step)
	require.ErrorContains(t, err, "replicate_do_db=shop")

	world.server.facts.Executed = set // from another server
	_, err = Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"}, step)
	require.NoError(t, err)
}

// TestFailoverTargetFetchesFromAServerThatCameBack: the plan could not name a server that was away when it was made.
func TestFailoverTargetFetchesFromAServerThatCameBack(t *testing.T) {
	set := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In},
		{Name: "b", Seat: topology.Candidate, Standing: topology.In}, {Name: "c", Seat: topology.Slave, Standing: topology.Quarantined}}}
	world := holding{server: &held{unblocked: true}, feeds: &held{facts: topology.Facts{Executed: set}}}
	step := promote.Step{Goal: promote.Fed, Server: "b", Floor: set}
	_, err := Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"}, step)
	require.ErrorContains(t, err, "lacks 2 transactions below the high-water mark", "one in quarantine feeds nobody")
	chain.Servers[2].Standing = topology.In
	_, err = Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"}, step)
	require.NoError(t, err)
}

// TestServerIsNotMadeSemiSyncReplicaDuringItsClone: the copy takes the place of what it received.
func TestServerIsNotMadeSemiSyncReplicaDuringItsClone(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master},
		{Name: "b", Seat: topology.Candidate, Standing: topology.Quarantined}}}
	server := &held{facts: topology.Facts{SuperReadOnly: true, Clone: &topology.Clone{State: topology.CloneInProgress, Emptied: true}}}
	_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Reopen, Target: "a"},
		promote.Step{Goal: promote.Armed, Server: "b", Source: "a"})
	require.ErrorContains(t, err, "is being replaced")
	assert.False(t, server.facts.ReplicaSemiSync)
}

func TestClonedServerDropsItsDonorsReplicationLink(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master},
		{Name: "d", Seat: topology.Dump, Standing: topology.Quarantined, CloneMark: "none"}}}
	server := &held{facts: topology.Facts{Clone: &topology.Clone{State: topology.CloneCompleted, Begun: "now", Source: "a"},
		Link: &topology.Link{Delay: topology.Duration(time.Hour)}}}
	server.behind = true // it replicates since it restarted
	_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Rebuild, Target: "d"},
		promote.Step{Goal: promote.Cloned, Server: "d", Source: "a"})
	require.ErrorIs(t, err, topology.ErrUnderway)
	server.behind = false
	_, err = Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Rebuild, Target: "d"},
		promote.Step{Goal: promote.Cloned, Server: "d", Source: "a"})
	require.NoError(t, err)
	assert.Nil(t, server.facts.Link)
}

func TestFailoverTargetFetchesMissingTransactionsDespiteItsSourceDelay(t *testing.T) {
	set := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate},
		{Name: "c", Seat: topology.Slave}}}
	world := holding{server: &held{}, feeds: &held{facts: topology.Facts{Executed: set}}}
	_, err := Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"},
		promote.Step{Goal: promote.Fed, Server: "b", Ackers: []string{"b", "c"}, Need: 2, Floor: set})
	require.NoError(t, err)
	assert.True(t, world.server.unblocked)
	assert.False(t, world.feeds.unblocked)

	world.server = &held{facts: topology.Facts{SuperReadOnly: true, Source: topology.SourceSemiSync{Enabled: true}}}
	_, err = Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"},
		promote.Step{Goal: promote.Fed, Server: "b", Ackers: []string{"b", "c"}, Need: 2, Floor: set})
	require.NoError(t, err)
	assert.False(t, world.server.facts.Source.Enabled, "it handed over just now, and would wait for acknowledgements of what it is fed")
}

// A dump slave with a delay may be the only one that has the master's last writes.
func TestSourceDelayIsLiftedAtTheSoleHolderOfAcknowledgedWrites(t *testing.T) {
	set := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate},
		{Name: "c", Seat: topology.Dump}}}
	received := topology.Facts{Link: &topology.Link{SQL: topology.On, IO: topology.Off, Received: set}}
	world := holding{server: &held{}, feeds: &held{facts: received}}
	step := promote.Step{Goal: promote.Fed, Server: "b", Others: []string{"c"}, Ackers: []string{"b"}, Need: 1}
	_, err := Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"}, step)
	require.NoError(t, err)
	assert.False(t, world.feeds.unblocked, "nobody was told of these writes: a second is enough for it")

	step.Floor = set
	_, err = Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"}, step)
	require.NoError(t, err)
	assert.True(t, world.feeds.unblocked)
}

// TestFormerMastersApplierDoesNotWaitForAcks: a switchover made b ready to be the master, and
// ended before it was opened. As a replica it gets none.
func TestFormerMastersApplierDoesNotWaitForAcks(t *testing.T) {
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{{Name: "a", Seat: topology.Master},
		{Name: "b", Seat: topology.Candidate}}}
	server := &held{unblocked: true,
		facts: topology.Facts{SuperReadOnly: true, Source: topology.SourceSemiSync{Enabled: true, On: true, Acks: 1},
			Link: &topology.Link{SQL: topology.On, Received: gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9)}}}
	_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Failover, Target: "b"},
		promote.Step{Goal: promote.Drained, Server: "b"})
	require.NoError(t, err)
	assert.False(t, server.facts.Source.Enabled)
}
