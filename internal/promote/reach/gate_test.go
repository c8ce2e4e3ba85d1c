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

// replaced is a world in which one order to copy may be given.
type replaced struct {
	unheard
	servers map[string]*copied
}

type copied struct {
	Server
	facts  topology.Facts
	later  gtidset.Set // what it has executed after a moment
	cloned string      // whom it was to copy
	tables []string    // made since the look that the facts are of
	broken error       // of the order to copy

	variables topology.Variables
	assigned  []topology.Assignment
}

func (c *copied) ForeignTables(context.Context) ([]string, error) { return c.tables, nil }

func (c *copied) Variables(context.Context) (topology.Variables, error) { return c.variables, nil }

func (c *copied) Assign(_ context.Context, all []topology.Assignment) error {
	c.assigned = append(c.assigned, all...)
	return nil
}

func (r replaced) Server(s topology.Server) Server { return r.servers[s.Name] }

func (r replaced) Each(ctx context.Context, servers []topology.Server, f func(context.Context, topology.Server) error) map[string]error {
	out := map[string]error{}
	for _, s := range servers {
		out[s.Name] = f(ctx, s)
	}
	return out
}

func (c *copied) Status(context.Context) (topology.Facts, error) { return c.facts, nil }

func (c *copied) Position(context.Context) (string, gtidset.Set, error) {
	return c.facts.UUID, c.facts.Executed, nil
}

func (c *copied) Clone(_ context.Context, donor topology.Server) error {
	c.cloned = donor.Name
	return c.broken
}

func (c *copied) WaitExecuted(_ context.Context, set gtidset.Set, _ time.Duration) error {
	c.facts.Executed = c.facts.Executed.Union(c.later)
	if !c.facts.Executed.Contains(set) {
		return topology.ErrNotYet
	}
	return nil
}

// TestRebuildRepeatsItsSafetyCheckBeforeErasingData: what was true when the rebuild was planned may
// not be any more.
func TestRebuildRepeatsItsSafetyCheckBeforeErasingData(t *testing.T) {
	const a, c, e = "0a000000-0000-4000-8000-00000000000a", "0c000000-0000-4000-8000-00000000000c", "0e000000-0000-4000-8000-00000000000e"
	mark, errant := gtidset.Span(a, 1, 9), gtidset.Span(c, 1, 2)
	chain := topology.Chain{Product: "shop", Epoch: 1, Policy: topology.DefaultPolicy(), HighWater: mark, Retired: errant,
		Servers: []topology.Server{
			{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In},
			{Name: "c", Seat: topology.Slave, Standing: topology.Quarantined, CloneMark: "none"}}}
	world := func() replaced {
		link := func() *topology.Link { return &topology.Link{IO: topology.On, SQL: topology.On} }
		return replaced{servers: map[string]*copied{
			"a": {facts: topology.Facts{UUID: a, Executed: mark}},
			"b": {facts: topology.Facts{Executed: mark, Link: link()}},
			"c": {facts: topology.Facts{UUID: c, Executed: mark.Union(errant), Link: link(), SuperReadOnly: true, ReadOnly: true}}}}
	}
	for name, try := range map[string]struct {
		change func(replaced)
		loss   *promote.Loss
		says   string
	}{
		"all is well": {func(replaced) {}, nil, ""},
		"the source is a moment behind": {func(r replaced) {
			r.servers["b"].facts.Executed, r.servers["b"].later = gtidset.Span(a, 1, 7), mark
		}, nil, ""},
		"the source stays behind": {func(r replaced) { r.servers["b"].facts.Executed = gtidset.Span(a, 1, 7) },
			nil, "b lacks 2 transactions"},
		"the master lost its disk": {func(r replaced) {
			r.servers["a"].facts = topology.Facts{UUID: e, Executed: gtidset.Span(e, 1, 3)}
		}, nil, "master a lacks 9 transactions"},
		"more was written since it was saved": {func(r replaced) { r.servers["c"].facts.Executed = mark.Union(gtidset.Span(c, 1, 3)) },
			nil, "1 transaction at c alone"},
		"a table was made that a clone empties": {func(r replaced) { r.servers["a"].tables = []string{"shop.log (MyISAM)"} },
			nil, "shop.log (MyISAM)"},
		"and a person agreed to less": {func(r replaced) { r.servers["c"].facts.Executed = mark.Union(gtidset.Span(c, 1, 3)) },
			&promote.Loss{Known: errant}, "1 transaction at c alone"},
	} {
		t.Run(name, func(t *testing.T) {
			w := world()
			try.change(w)
			_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "c", Loss: try.loss},
				promote.Step{Goal: promote.Cloned, Server: "c", Source: "b"})
			if try.says == "" {
				require.ErrorIs(t, err, topology.ErrUnderway)
				assert.Equal(t, "b", w.servers["c"].cloned)
				return
			}
			require.ErrorContains(t, err, try.says)
			assert.Empty(t, w.servers["c"].cloned, "its data is still there")
		})
	}
}

// TestCloneStepToleratesARestartBetweenTwoQueries: its new data is complete, and the rebuild goes on when it is back.
func TestCloneStepToleratesARestartBetweenTwoQueries(t *testing.T) {
	copies := &copied{broken: topology.ErrUnreachable, facts: topology.Facts{Clone: &topology.Clone{State: topology.CloneInProgress}}}
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{
		{Name: "b", Seat: topology.Master, Standing: topology.In}, {Name: "c", Seat: topology.Slave, Standing: topology.Quarantined,
			CloneMark: "none"}}}
	_, err := Step(t.Context(), replaced{servers: map[string]*copied{"c": copies}}, chain, promote.Plan{Kind: promote.Rebuild, Target: "c"},
		promote.Step{Goal: promote.Cloned, Server: "c", Source: "b"})
	require.ErrorIs(t, err, topology.ErrUnderway)
	require.ErrorContains(t, err, "c may be restarting with its new data")
}

// TestRebuildDoesNotEraseTransactionsThatItCannotSave: a rule never continues; only a person does who was told.
func TestRebuildDoesNotEraseTransactionsThatItCannotSave(t *testing.T) {
	errant := gtidset.Span("0c000000-0000-4000-8000-00000000000c", 1, 2)
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{
		{Name: "b", Seat: topology.Master, Standing: topology.In}, {Name: "d", Seat: topology.Dump, Standing: topology.Quarantined}}}
	w := unsaved{lookedAt{servers: map[string]looked{"b": {}, "d": {facts: topology.Facts{Executed: errant}}}}, errant}
	step := promote.Step{Goal: promote.Saved, Server: "d"}
	_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "d"}, step)
	require.ErrorContains(t, err, "without 2 of 2")
	_, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "d", Loss: &promote.Loss{}}, step)
	require.Error(t, err, "it was not told of these")
	note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "d", Loss: &promote.Loss{Known: errant}}, step)
	require.NoError(t, err)
	assert.Equal(t, errant.String(), note.Errant.String(), "their GTIDs are not given again")
}

type unsaved struct {
	lookedAt
	set gtidset.Set
}

func (u unsaved) Save(context.Context, string, topology.Server, gtidset.Set) (string, error) {
	return "", &topology.UnsavedError{Set: u.set, Where: "there (without 2 of 2)"}
}

func (c *copied) AwaitStatements(context.Context, ...uint64) error { return nil }

func TestRebuildDoesNotSaveTransactionsCutFromTheBinlogAgain(t *testing.T) {
	const uuid = "0a000000-0000-4000-8000-00000000000a"
	cut := gtidset.Span(uuid, 1, 2)
	chain := topology.Chain{Servers: []topology.Server{{Name: "b", Seat: topology.Master}, {Name: "a", Standing: topology.Quarantined}}}
	w := unsaved{lookedAt{servers: map[string]looked{"b": {}, "a": {facts: topology.Facts{UUID: uuid, Executed: cut, Purged: cut}}}}, cut}
	_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild}, promote.Step{Goal: promote.Saved, Server: "a"})
	require.Error(t, err)
	chain.Retired = cut
	_, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild}, promote.Step{Goal: promote.Saved, Server: "a"})
	assert.NoError(t, err)
	chain.Site = &topology.Site{Role: topology.SiteStandby}
	_, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild}, promote.Step{Goal: promote.Saved, Server: "a"})
	assert.ErrorContains(t, err, "without 2 of 2", "at a standby they may be later writes")
}
