package promote

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

// loseRelayLog leaves a replica as it is after a start without its relay log files, once START REPLICA has failed.
func loseRelayLog(f *topology.Facts) {
	f.Link.IO, f.Link.SQL, f.Link.Received = topology.Off, topology.Off, topology.GTIDSet{}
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
	span := func(n int64) topology.GTIDSet { return topology.GTIDSpan(uuid, 1, n) }
	for name, c := range map[string]struct {
		master  topology.Facts
		refusal string
	}{
		"the master has everything": {topology.Facts{Executed: span(20)}, ""},
		"the master lost writes":    {topology.Facts{Executed: span(15)}, "lacks 5 transactions"},
		"the master has purged":     {topology.Facts{Executed: span(20), Purged: span(12)}, "purged 2 transactions"},
	} {
		for _, goal := range []Goal{Applying, Following} {
			t.Run(name+", "+string(goal), func(t *testing.T) {
				c.master.UUID = uuid
				b := &torn{facts: topology.Facts{SuperReadOnly: true, Executed: span(10), Link: &topology.Link{}}}
				loseRelayLog(&b.facts)
				chain := topology.Chain{Policy: topology.DefaultPolicy(), HighWater: span(20), Servers: []topology.Server{
					{Name: "a", Seat: topology.Master, Standing: topology.In, UUID: uuid},
					{Name: "b", Seat: topology.Candidate, Standing: topology.In}, {Name: "c", Seat: topology.Slave, Standing: topology.Out}}}
				w := unopenedFleet{fleet{servers: map[string]*torn{"a": {facts: c.master}, "b": b}}}
				_, err := Reach(t.Context(), w, chain, Plan{Kind: Mend}, Step{Goal: goal, Server: "b", Source: "a"})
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

func TestReadinessDoesNotCountOnAReplicaWithoutItsRelayLog(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("c", loseRelayLog)
	assert.Equal(t, topology.Yes, s.rehearse().Worst().Answer, "the dump slave can acknowledge")
	s.keep("a", "b", "c")
	for _, r := range s.rehearse() {
		assert.Contains(t, r.Against(), "c has lost its relay log", r.Server)
	}

	s = siteOf(t, "healthy/all-well")
	s.facts("b", loseRelayLog)
	target, _ := s.Digest().Target()
	assert.Equal(t, "c", target)
	s.keep("a", "b", "d")
	assert.Contains(t, s.rehearse().Master().Against(), "its relay log cannot be read")
}
