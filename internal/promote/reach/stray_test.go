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

// read is a server whose binary log says what its transactions changed.
type read struct {
	looked
	change string
	err    error
}

func (r read) Change(context.Context, gtidset.Set) (string, error) { return r.change, r.err }

type readable struct {
	World
	servers map[string]read
}

func (r readable) Server(s topology.Server) Server { return r.servers[s.Name] }

func copyOf(set gtidset.Set) looked {
	return looked{facts: topology.Facts{Executed: set, Purged: set, Clone: &topology.Clone{State: topology.CloneCompleted, Begun: "now"}}}
}

// TestErrantTransactionsAreReadOnEveryServerThatHasThem: once a GTID is out of use, its old transaction is invisible.
func TestErrantTransactionsAreReadOnEveryServerThatHasThem(t *testing.T) {
	own := gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 2)
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In},
		{Name: "c", Seat: topology.Slave, Standing: topology.In, CloneMark: "none"}}}
	holder, purged := looked{facts: topology.Facts{Executed: own}}, looked{facts: topology.Facts{Executed: own, Purged: own}}
	origin := read{facts: topology.Facts{UUID: "0b000000-0000-4000-8000-00000000000b", Executed: own}}
	filtered := read{looked: holder, err: &topology.FilteredLogError{Set: own, Filters: []string{"binlog_do_db = shop"}}}
	for i := range chain.Servers {
		chain.Servers[i].Host = chain.Servers[i].Name
	}
	replicaOf := func(i int) read {
		return read{facts: topology.Facts{Executed: own, Link: &topology.Link{SourceAddr: chain.Servers[i].Addr()}}}
	}
	for _, x := range []struct {
		name           string
		b, c           read
		retired, doubt gtidset.Set
		burned, errant gtidset.Set
		absent         []string
		suspicion      *topology.Suspicion // of c
		fails          bool
	}{
		{name: "nothing was changed", b: read{looked: holder}, c: read{looked: holder}, burned: own},
		{name: "a filter may hide a row", b: filtered, errant: own},
		{name: "a replica of the filtered server proves nothing", b: filtered, c: replicaOf(1), errant: own},
		{name: "nor if it is read first", b: replicaOf(2), c: filtered, errant: own},
		{name: "nor does a doubted server", b: filtered, c: replicaOf(0), suspicion: &topology.Suspicion{}, errant: own},
		{name: "another's replica does", b: filtered, c: replicaOf(0), burned: own},
		{name: "a filter downstream condemns no server", b: replicaOf(0), c: filtered, burned: own},
		{name: "the origin shows what the filter hides", b: filtered, c: origin, burned: own},
		{name: "also if it is read first", b: origin, c: filtered, burned: own},
		{name: "but not of a GTID that it used twice", b: filtered, c: origin, retired: own, errant: own},
		{name: "a row was", b: read{looked: holder, change: "a row"}, errant: own},
		{name: "a row was at another server, under the same GTID", b: read{looked: holder},
			c: read{looked: holder, change: "a row"}, errant: own},
		{name: "another has it by a copy", b: read{looked: holder},
			c: read{looked: copyOf(own), change: "it is not in its binary log any more"}, burned: own},
		{name: "the log cannot be read: nothing is known", b: read{looked: holder, err: topology.ErrUnreachable}, fails: true},
		{name: "who is away copied it", b: read{looked: holder}, c: read{looked: looked{err: topology.ErrUnreachable}}, burned: own},
		{name: "unless the GTID was given before", b: read{looked: holder}, c: read{looked: looked{err: topology.ErrUnreachable}}, retired: own,
			burned: own, absent: []string{"c"}},
		{name: "another has purged it", b: read{looked: holder},
			c: read{looked: purged, change: "it is not in its binary log any more"}, burned: own},
		{name: "and may have had another", b: read{looked: holder}, c: read{looked: purged, change: "it is not in its binary log any more"},
			retired: own, burned: own, absent: []string{"c"}},
		{name: "others were asked when it was taken out of use", b: read{looked: holder},
			c: read{looked: holder, change: "it is not in its binary log any more"}, doubt: own, burned: own},
	} {
		t.Run(x.name, func(t *testing.T) {
			chain.Retired, chain.Servers[1].ReusedGTIDs, chain.Servers[2].Doubt = x.retired, x.doubt, x.suspicion
			note, err := Step(t.Context(), readable{servers: map[string]read{"a": {}, "b": x.b, "c": x.c}}, chain, promote.Plan{Kind: promote.Mend},
				promote.Step{Goal: promote.Harmless, Server: "b"})
			require.Equal(t, x.fails, err != nil, err)
			assert.Equal(t, x.burned.String(), note.Burned.String())
			assert.Equal(t, x.errant.String(), note.Errant.String())
			assert.Equal(t, x.absent, note.Absent)
		})
	}
}

// TestTargetWithReusedGTIDsIsCheckedForRows before it is opened: under these GTIDs all others have nothing.
func TestTargetWithReusedGTIDsIsCheckedForRows(t *testing.T) {
	set := gtidset.Span("0d000000-0000-4000-8000-00000000000d", 1, 1)
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{{Name: "a", Seat: topology.Master},
		{Name: "b", Seat: topology.Candidate, Standing: topology.In, ReusedGTIDs: set}}}
	holder := looked{facts: topology.Facts{Executed: set}}
	for what, b := range map[string]read{"": {looked: holder}, "a row": {looked: holder, change: "a row"}} {
		note, err := Step(t.Context(), readable{servers: map[string]read{"b": b}}, chain, promote.Plan{Kind: promote.Failover, Target: "b"},
			promote.Step{Goal: promote.Harmless, Server: "b"})
		require.NoError(t, err)
		assert.Equal(t, what != "", note.Errant.Equal(set))
		assert.Equal(t, what == "", note.Burned.Equal(set))
	}
}
