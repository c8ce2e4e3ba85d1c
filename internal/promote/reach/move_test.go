package reach

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func (h *held) StartApplier(context.Context) error {
	if h.facts.Link != nil && h.facts.Link.SQLError == "" {
		h.facts.Link.SQL = topology.On
	}
	return nil
}

func (h *held) EmptyRelayLog(context.Context) error {
	h.facts.Link.Received = gtidset.Set{}
	return nil
}

func (h *held) SetDelay(_ context.Context, delay time.Duration) error {
	h.facts.Link.Delay = topology.Duration(delay)
	return nil
}

func TestReplicaKeepsItsRelayLogWhenItsSourceChanges(t *testing.T) {
	const old = "0a000000-0000-4000-8000-00000000000a"
	const hour = topology.Duration(time.Hour)
	atMaster := gtidset.Span(old, 1, 9)
	failed, torn := topology.Link{SQL: topology.Off, SQLError: "1064"}, topology.Link{SQL: topology.Off, SQLError: "13121", Torn: true}
	for name, c := range map[string]struct {
		kind     promote.Kind
		acker    bool
		link     topology.Link
		received int64
		// What becomes of it:
		stays, emptied, started bool
		err                     error
	}{
		"lagging or locked":         {kind: promote.Mend, link: topology.Link{SQL: topology.On}, received: 9},
		"lagging or locked acker":   {kind: promote.Reform, acker: true, link: topology.Link{SQL: topology.On}, received: 9},
		"delayed":                   {kind: promote.Switchover, link: topology.Link{SQL: topology.On, Delay: hour}, received: 9},
		"delayed acker":             {kind: promote.Reform, acker: true, link: topology.Link{SQL: topology.On, Delay: hour}, received: 9},
		"stopped":                   {kind: promote.Switchover, link: topology.Link{SQL: topology.Off}, received: 9, stays: true},
		"stopped acker":             {kind: promote.Reform, acker: true, link: topology.Link{SQL: topology.Off}, received: 9},
		"stopped, and to be mended": {kind: promote.Mend, link: topology.Link{SQL: topology.Off}, received: 9, started: true},
		"locked, with a surplus": {kind: promote.Mend, link: topology.Link{SQL: topology.On}, received: 10, stays: true,
			err: topology.ErrNotYet},
		"delayed, with a surplus": {kind: promote.Reform, acker: true, link: topology.Link{SQL: topology.On, Delay: hour}, received: 10,
			emptied: true},
		"stopped, with a surplus": {kind: promote.Reform, acker: true, link: topology.Link{SQL: topology.Off}, received: 10, emptied: true},
		"failed":                  {kind: promote.Reform, acker: true, link: failed, received: 9},
		"failed, with a surplus":  {kind: promote.Reform, acker: true, link: failed, received: 10, stays: true, err: errApplierStuck},
		"unreadable":              {kind: promote.Reform, acker: true, link: torn, received: 9, stays: true, err: errApplierStuck},
	} {
		t.Run(name, func(t *testing.T) {
			chain := topology.Chain{Policy: topology.DefaultPolicy(), Servers: []topology.Server{
				{Name: "c", Host: "c", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Slave, Standing: topology.In}}}
			plan := promote.Plan{Kind: c.kind, Steps: []promote.Step{{Goal: promote.Following, Server: "b", Source: "c"}}}
			if c.acker {
				chain.Ackers, plan.Steps = []string{"b"}, append(plan.Steps, promote.Step{Goal: promote.Armed, Server: "b", Source: "c"})
			}
			link := c.link
			link.SourceAddr, link.AutoPosition, link.Received = "old:0", true, gtidset.Span(old, 1, c.received)
			replica := &held{facts: topology.Facts{SuperReadOnly: true, Link: &link}}
			w := pausing{holding{server: replica, feeds: &held{facts: topology.Facts{Executed: atMaster}}}}
			_, err := Step(t.Context(), w, chain, plan, plan.Steps[0])
			require.ErrorIs(t, err, c.err)
			assert.Equal(t, c.stays, replica.facts.Link.SourceAddr == "old:0")
			assert.Equal(t, c.emptied, link.Received.Empty())
			assert.Equal(t, c.started, link.SQL != c.link.SQL)
			assert.False(t, replica.unblocked, "no backup is ended, and no delay lifted")
		})
	}
}

func TestSemiSyncReplicaWithoutAutoPositionGetsItsSourceDelayBack(t *testing.T) {
	const hour = topology.Duration(time.Hour)
	c := healthy(t)
	for _, v := range c.Views {
		if f := v.Sightings["b"].Facts; f != nil {
			f.Link.Delay, f.Link.AutoPosition = hour, false
		}
	}
	plan := promote.For(c, topology.Verdict{Action: topology.Mend, Server: "b"})
	assert.Contains(t, plan.Why, "its delay of 1h0m0s is lifted, and put back afterwards")

	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9)
	found := topology.Facts{SuperReadOnly: true, Link: &topology.Link{SQL: topology.On, Delay: hour, Received: set}}
	replica := &held{facts: found}
	w := pausing{holding{server: replica, feeds: &held{facts: topology.Facts{Executed: set}}}}
	chain := topology.Chain{Ackers: []string{"b"}, Servers: []topology.Server{{Name: "c", Seat: topology.Master}, {Name: "b"}}}
	_, err := endLink(t.Context(), stepContext{World: w, chain: chain, step: promote.Step{Server: "b", Source: "c"}}, replica, found)
	require.NoError(t, err)
	assert.True(t, replica.unblocked)
	assert.Equal(t, hour, replica.facts.Link.Delay)
}

type pausing struct{ holding }

func (pausing) Pause(ctx context.Context, _ time.Duration) error { return ctx.Err() }

func TestFailoverLeavesApplierStoppedAtReplicaWithoutAcknowledgedWrites(t *testing.T) {
	set := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate},
		{Name: "c", Seat: topology.Dump}}}
	link := &topology.Link{SQL: topology.Off, IO: topology.Off, Received: set}
	world := holding{server: &held{}, feeds: &held{facts: topology.Facts{Link: link}}}
	_, err := Step(t.Context(), world, chain, promote.Plan{Kind: promote.Failover, From: "a", Target: "b"},
		promote.Step{Goal: promote.Fed, Server: "b", Others: []string{"c"}, Ackers: []string{"b"}, Need: 1})
	require.NoError(t, err)
	assert.True(t, link.ApplierStopped())
}

func TestLiftedSourceDelayIsRestored(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "b", Seat: topology.Slave}}}
	for has, want := range map[time.Duration]time.Duration{0: time.Hour, time.Minute: time.Minute} {
		server := &held{facts: topology.Facts{Link: &topology.Link{Delay: topology.Duration(has)}}}
		_, err := Step(t.Context(), holding{server: server}, chain, promote.Plan{Kind: promote.Failover},
			promote.Step{Goal: promote.Delayed, Server: "b", Need: 3600})
		require.NoError(t, err)
		assert.Equal(t, want, server.facts.Link.Delay.Std())
	}
}

// idle is a replica whose applier says that it has nothing to do. wait is how a wait for its relay log ends.
type idle struct {
	*torn
	wait error
}

func (i idle) WaitExecuted(context.Context, gtidset.Set, time.Duration) error { return i.wait }

// TestChangeOfSourceDiscardsRelayLogThatTheApplierSkipped: the new source would not send what the relay log seems to hold.
func TestChangeOfSourceDiscardsRelayLogThatTheApplierSkipped(t *testing.T) {
	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In},
		{Name: "b", Seat: topology.Candidate, Standing: topology.In}, {Name: "d", Seat: topology.Dump, Standing: topology.In}}}
	for _, c := range []struct {
		name    string
		kind    promote.Kind
		wait    error
		atDump  gtidset.Set
		dropped bool
	}{
		{name: "two others have it", kind: promote.Mend, wait: topology.ErrNotYet, atDump: set, dropped: true},
		{name: "only the master has it", kind: promote.Mend, wait: topology.ErrNotYet},
		{name: "the applier executes it after all", kind: promote.Mend, atDump: set},
		{name: "a promotion is under way", kind: promote.Switchover, wait: topology.ErrNotYet, atDump: set},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := &torn{facts: topology.Facts{Link: &topology.Link{SQL: topology.On, Idle: true, AutoPosition: true, Received: set}}}
			w := fleet{servers: map[string]*torn{"a": {facts: topology.Facts{Executed: set}}, "b": b,
				"d": {facts: topology.Facts{Executed: c.atDump}}}}
			s := stepContext{World: w, chain: chain, plan: promote.Plan{Kind: c.kind}, step: promote.Step{Server: "b", Source: "a"}}
			_, err := endLink(t.Context(), s, idle{b, c.wait}, b.facts)
			assert.Equal(t, c.dropped, b.facts.Link == nil)
			if c.dropped {
				assert.ErrorContains(t, err, "its relay log was discarded")
			} else {
				assert.NoError(t, err)
			}
		})
	}
}
