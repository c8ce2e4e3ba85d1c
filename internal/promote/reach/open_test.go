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

// oneServer tells what it was asked.
type oneServer struct {
	Server
	facts topology.Facts
	waits []int // what it was told to wait for
}

func (o *oneServer) Status(context.Context) (topology.Facts, error) { return o.facts, nil }

func (o *oneServer) SetSourceSemiSync(_ context.Context, acks int) error {
	o.waits = append(o.waits, acks)
	return nil
}

func (o *oneServer) SetSuperReadOnly(context.Context, bool) error { return nil }

// itsWorld has no other server.
type itsWorld struct {
	World
	one *oneServer
}

func (w itsWorld) Server(topology.Server) Server { return w.one }

func TestOnlyTheAcksStepLowersAWritableMastersAckCount(t *testing.T) {
	chain := topology.Chain{Product: "shop", Acks: 1, Policy: topology.DefaultPolicy(),
		Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In}}}
	on := func(acks int) topology.SourceSemiSync {
		return topology.SourceSemiSync{Installed: true, Enabled: true, On: true, Acks: acks}
	}
	for _, c := range []struct {
		name   string
		goal   promote.Goal
		closed bool
		source topology.SourceSemiSync
		want   []int
	}{
		{"an old order to open finds it waiting for more", promote.Writable, false, on(2), nil},
		{"it is not open yet: nobody counts on more", promote.Writable, true, on(2), []int{1}},
		{"it waits for nobody", promote.Writable, false, topology.SourceSemiSync{Installed: true}, []int{1}},
		{"it fell back", promote.Writable, false, topology.SourceSemiSync{Installed: true, Enabled: true, Acks: 2}, []int{1}},
		{"the goal that is about it", promote.Acks, false, on(2), []int{1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := &oneServer{facts: topology.Facts{ReadOnly: c.closed, SuperReadOnly: c.closed, Source: c.source}}
			_, err := Step(t.Context(), itsWorld{one: server}, chain, promote.Plan{Kind: promote.Protect, Product: "shop"},
				promote.Step{Goal: c.goal, Server: "a", Need: 1})
			require.NoError(t, err)
			assert.Equal(t, c.want, server.waits)
		})
	}
}

func TestNewMastersGTIDsAreRecordedWhenItBecomesWritable(t *testing.T) {
	executed := gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-9")
	chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(),
		Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	server := &oneServer{facts: topology.Facts{ReadOnly: true, SuperReadOnly: true, Executed: executed,
		Source: topology.SourceSemiSync{Installed: true, Enabled: true, On: true, Acks: 1}}}
	note, err := Step(t.Context(), itsWorld{one: server}, chain, promote.Plan{Kind: promote.Failover, Product: "shop", Target: "b"},
		promote.Step{Goal: promote.Writable, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, executed, note.Cut)
	note, err = Step(t.Context(), itsWorld{one: server}, chain, promote.Plan{Kind: promote.Protect, Product: "shop"},
		promote.Step{Goal: promote.Writable, Server: "b"})
	require.NoError(t, err)
	assert.True(t, note.Cut.Empty(), "nothing ends here")
}

func TestSemiSyncIsSwitchedOffAtServerWithoutLink(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Slave}}}
	server := &held{facts: topology.Facts{ReplicaSemiSync: true}} // it panics at StartReceiver, which MySQL would refuse
	_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Reform},
		promote.Step{Goal: promote.Disarmed, Server: "b"})
	require.NoError(t, err)
	assert.False(t, server.facts.ReplicaSemiSync)
}

// lingering acknowledges until its receiver stops.
type lingering struct{ *held }

type lingeringWorld struct{ holding }

func (w lingeringWorld) Server(topology.Server) Server { return lingering{w.server} }

func (l lingering) StopReceiver(context.Context) error {
	l.facts.Link = &topology.Link{IO: topology.Off}
	return nil
}

func (l lingering) StartReceiver(context.Context) error {
	l.facts.Link.IO = topology.On
	return nil
}

func TestReplicaThatAcknowledgesWithSemiSyncOffIsReconnectedToDisarmIt(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Slave}}}
	server := &held{facts: topology.Facts{Link: &topology.Link{IO: topology.On, SemiSyncLingers: true}}}
	_, err := Step(t.Context(), lingeringWorld{holding{server: server}}, chain, promote.Plan{Kind: promote.Reform},
		promote.Step{Goal: promote.Disarmed, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, &topology.Link{IO: topology.On}, server.facts.Link)
}
