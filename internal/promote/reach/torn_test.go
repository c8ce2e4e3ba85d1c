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

// torn is a server whose relay log cannot be read until it is dropped.
type torn struct {
	Server
	facts topology.Facts
}

func (s *torn) Status(context.Context) (topology.Facts, error) { return s.facts, nil }
func (s *torn) StartApplier(context.Context) error             { return nil }
func (s *torn) StartReceiver(context.Context) error            { return nil }
func (s *torn) StopReceiver(context.Context) error             { return nil }
func (s *torn) Follow(context.Context, topology.Server, topology.LinkTLS) error {
	s.facts.Link = &topology.Link{SQL: topology.On}
	return nil
}
func (s *torn) DropRelayLog(context.Context) error {
	s.facts.Link = nil
	return nil
}

type fleet struct {
	World
	servers map[string]*torn
}

func (f fleet) Server(s topology.Server) Server                  { return f.servers[s.Name] }
func (f fleet) Pause(ctx context.Context, _ time.Duration) error { return ctx.Err() }

func TestUnreadableRelayLogIsDroppedOnlyIfOthersHaveItsContent(t *testing.T) {
	const uuid = "0a000000-0000-4000-8000-00000000000a"
	for _, c := range []struct {
		name         string
		master, dump int64 // how many transactions they have, of 20 that b received
		without      int   // so many servers of the chain
		dropped      bool
	}{
		{name: "master and dump slave have it", master: 20, dump: 20, dropped: true},
		{name: "the master lacks some", master: 19, dump: 20},
		{name: "the master alone has it", master: 20, dump: 19},
		{name: "the master alone has it, and there is no third server", master: 20, without: 1, dropped: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := func(executed int64) *torn {
				return &torn{facts: topology.Facts{SuperReadOnly: true, Executed: gtidset.Span(uuid, 1, executed)}}
			}
			w := fleet{servers: map[string]*torn{"a": server(c.master), "b": server(10), "d": server(max(c.dump, 1))}}
			link := &topology.Link{SQL: topology.Off, SQLError: "error 13121: Relay log read failure", Torn: true,
				Received: gtidset.Span(uuid, 1, 20)}
			w.servers["b"].facts.Link = link
			chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In, UUID: uuid},
				{Name: "b", Seat: topology.Candidate, Standing: topology.In}, {Name: "d", Seat: topology.Dump, Standing: topology.In}}}
			chain.Servers = chain.Servers[:3-c.without]
			note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Mend}, promote.Step{Goal: promote.Applying, Server: "b"})
			if !c.dropped {
				require.ErrorIs(t, err, topology.ErrNotYet)
				assert.Same(t, link, w.servers["b"].facts.Link)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, "its relay log could not be read: a sends 10 transactions again", note.Text)
			assert.NotSame(t, link, w.servers["b"].facts.Link)
		})
	}
}

func TestSkippedRelayLogIsDroppedOnlyIfOthersHaveItsContent(t *testing.T) {
	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 9)
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	dropped := func(idle bool, atMaster gtidset.Set) bool {
		b := &torn{facts: topology.Facts{Link: &topology.Link{SQL: topology.On, Idle: idle, Received: set}}}
		world := fleet{servers: map[string]*torn{"a": {facts: topology.Facts{Executed: atMaster}}, "b": b}}
		assert.Error(t, dropSkippedRelayLog(t.Context(), stepContext{World: world, chain: chain, step: promote.Step{Server: "b"}}, b,
			topology.ErrNotYet))
		return b.facts.Link == nil
	}
	assert.True(t, dropped(true, set))
	assert.False(t, dropped(false, set), "it is at work")
	assert.False(t, dropped(true, gtidset.Set{}), "it is the only copy")
}

// loseRelayLog leaves a replica as it is after a start without its relay log files, once START REPLICA has failed.
func loseRelayLog(f *topology.Facts) {
	f.Link.IO, f.Link.SQL, f.Link.Received = topology.Off, topology.Off, gtidset.Set{}
	f.Link.SQLError, f.Link.Torn = "error 13124", true
}

// unopened is a server that starts no replication thread until its link is replaced.
type unopened struct{ *torn }

var errUnopened = errors.New("error 1872")

func (unopened) StartApplier(context.Context) error  { return errUnopened }
func (unopened) StartReceiver(context.Context) error { return errUnopened }

type unopenedFleet struct{ fleet }

func (f unopenedFleet) Server(s topology.Server) Server { return unopened{f.servers[s.Name]} }

func TestLostRelayLogIsFetchedAgainFromAMasterThatHasEverything(t *testing.T) {
	const uuid = "0a000000-0000-4000-8000-00000000000a"
	span := func(n int64) gtidset.Set { return gtidset.Span(uuid, 1, n) }
	for name, c := range map[string]struct {
		master  topology.Facts
		refusal string
	}{
		"the master has everything": {topology.Facts{Executed: span(20)}, ""},
		"the master lost writes":    {topology.Facts{Executed: span(15)}, "lacks 5 transactions"},
		"the master has purged":     {topology.Facts{Executed: span(20), Purged: span(12)}, "purged 2 transactions"},
	} {
		for _, goal := range []promote.Goal{promote.Applying, promote.Following} {
			t.Run(name+", "+string(goal), func(t *testing.T) {
				c.master.UUID = uuid
				b := &torn{facts: topology.Facts{SuperReadOnly: true, Executed: span(10), Link: &topology.Link{}}}
				loseRelayLog(&b.facts)
				chain := topology.Chain{Policy: topology.DefaultPolicy(), HighWater: span(20), Servers: []topology.Server{
					{Name: "a", Seat: topology.Master, Standing: topology.In, UUID: uuid},
					{Name: "b", Seat: topology.Candidate, Standing: topology.In}, {Name: "c", Seat: topology.Slave, Standing: topology.Out}}}
				w := unopenedFleet{fleet{servers: map[string]*torn{"a": {facts: c.master}, "b": b}}}
				_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Mend}, promote.Step{Goal: goal, Server: "b", Source: "a"})
				if c.refusal != "" {
					require.ErrorContains(t, err, c.refusal)
					assert.True(t, b.facts.Link.Torn, "what is left of its files is kept")
					return
				}
				require.NoError(t, err)
				assert.Equal(t, topology.On, b.facts.Link.SQL)
			})
		}
	}
}
