package reach

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// looked is a server that can only be looked at, and a world of such.
type looked struct {
	Server
	facts topology.Facts
	err   error
}

func (l looked) Status(context.Context) (topology.Facts, error) { return l.facts, l.err }

func (looked) Tables(context.Context) ([]string, error) { return nil, nil }

type lookedAt struct {
	World
	servers map[string]looked
}

func (l lookedAt) Server(s topology.Server) Server { return l.servers[s.Name] }

func (lookedAt) Each(ctx context.Context, servers []topology.Server, f func(context.Context, topology.Server) error) map[string]error {
	return replaced{}.Each(ctx, servers, f)
}

// TestFailoverDoesNotWaitForARebuild: without a master no server can be rebuilt, so a server with the old transactions
// is doubted from now on. A repair waits for its rebuild.
func TestFailoverDoesNotWaitForARebuild(t *testing.T) {
	const rebuilt = "0b000000-0000-4000-8000-00000000000b"
	retired := gtidset.Span(rebuilt, 1, 2)
	chain := topology.Chain{Product: "shop", Retired: retired, Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In},
		{Name: "c", Seat: topology.Slave, Standing: topology.Quarantined}, {Name: "d", Seat: topology.Dump, Standing: topology.In}}}
	w := lookedAt{servers: map[string]looked{
		"a": {err: topology.ErrUnreachable}, "b": {facts: topology.Facts{UUID: rebuilt}}, "c": {facts: topology.Facts{Executed: retired}},
		"d": {}}}
	note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Failover, Target: "b"},
		promote.Step{Goal: promote.NotHeldElsewhere, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, []string{"a", "c"}, note.Absent)
	assert.Equal(t, retired.String(), note.Burned.String())

	w.servers["c"] = looked{facts: topology.Facts{Executed: retired, Clone: &topology.Clone{State: topology.CloneInProgress, Emptied: true}}}
	note, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Failover, Target: "b"},
		promote.Step{Goal: promote.NotHeldElsewhere, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, []string{"a"}, note.Absent, "c is being copied, and what it held is gone")
	w.servers["c"] = looked{facts: topology.Facts{Executed: retired}}

	w.servers["a"] = looked{}
	_, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Mend}, promote.Step{Goal: promote.NotHeldElsewhere, Server: "b"})
	assert.ErrorContains(t, err, "it is to be rebuilt first")
}

// TestRebuildSavesErrantTransactionsIfAnEarlierCloneErasedNothing: a clone whose process died early shows as under way indefinitely,
// and the server's old data is still there.
func TestRebuildSavesErrantTransactionsIfAnEarlierCloneErasedNothing(t *testing.T) {
	errant := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 2)
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{
		{Name: "b", Seat: topology.Master, Standing: topology.In}, {Name: "d", Seat: topology.Dump, Standing: topology.Quarantined,
			CloneMark: "none"}}}
	clone := &topology.Clone{State: topology.CloneInProgress, Begun: "first"}
	w := &saving{servers: map[string]looked{"b": {}, "d": {facts: topology.Facts{Executed: errant, Clone: clone}}}}
	note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "d"}, promote.Step{Goal: promote.Saved, Server: "d"})
	require.NoError(t, err)
	assert.Equal(t, errant.String(), w.saved.String())
	assert.Equal(t, errant.String(), note.Errant.String())
	assert.Equal(t, "none", note.Clone, "and when it is complete it counts")

	clone.Emptied, w.saved = true, gtidset.Set{}
	_, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "d"}, promote.Step{Goal: promote.Saved, Server: "d"})
	require.NoError(t, err)
	assert.True(t, w.saved.Empty(), "nothing is left to save")
}

// TestRebuildAlsoBlocksReuseOfHarmlessErrantGTIDs: b has flushed its logs, c copied that
// and wrote a row, and either is rebuilt.
func TestRebuildAlsoBlocksReuseOfHarmlessErrantGTIDs(t *testing.T) {
	const bs, cs = "0b000000-0000-4000-8000-00000000000b", "0c000000-0000-4000-8000-00000000000c"
	flush, row := gtidset.Span(bs, 1, 1), gtidset.Span(cs, 1, 1)
	chain := topology.Chain{Product: "shop", Burning: flush,
		Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In},
			{Name: "b", Seat: topology.Candidate, Standing: topology.Quarantined},
			{Name: "c", Seat: topology.Slave, Standing: topology.Quarantined}}}
	w := &saving{servers: map[string]looked{"a": {}, "b": {facts: topology.Facts{UUID: bs, Executed: flush}},
		"c": {facts: topology.Facts{UUID: cs, Executed: flush.Union(row)}}}}
	for name, retired := range map[string]gtidset.Set{"b": flush, "c": row} {
		note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: name},
			promote.Step{Goal: promote.Saved, Server: name})
		require.NoError(t, err)
		assert.Equal(t, retired.String(), note.Errant.String(), name)
	}

	written := gtidset.Span(bs, 2, 2)
	chain.Retired = flush.Union(written)
	w.servers["b"] = looked{facts: topology.Facts{UUID: bs}}
	note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Mend}, promote.Step{Goal: promote.NotHeldElsewhere, Server: "b"})
	require.NoError(t, err, "c holds the flush")
	assert.Equal(t, chain.Retired.String(), note.Burned.String())
}

// TestReusedGTIDsDoNotHideErrantTransactions: b wrote a row, which c copied, and was rebuilt.
func TestReusedGTIDsDoNotHideErrantTransactions(t *testing.T) {
	const bs = "0b000000-0000-4000-8000-00000000000b"
	row := gtidset.Span(bs, 1, 1)
	copied := &topology.Clone{State: topology.CloneCompleted, Begun: "second"}
	chain := topology.Chain{Product: "shop", Retired: row,
		Servers: []topology.Server{{Name: "c", Seat: topology.Master, Standing: topology.In},
			{Name: "b", Seat: topology.Candidate, Standing: topology.Quarantined, CloneMark: "first"}}}
	w := &saving{servers: map[string]looked{"c": {facts: topology.Facts{Executed: row}},
		"b": {facts: topology.Facts{UUID: bs, Executed: row, Clone: copied}}}}
	note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "b"}, promote.Step{Goal: promote.Saved, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, row.String(), w.saved.String(), "b gave the number again after the copy, to something else")
	assert.Equal(t, "second", note.Clone, "that copy is not enough")

	w.saved, w.servers["b"] = gtidset.Set{}, looked{facts: topology.Facts{UUID: bs, Executed: row, Purged: row, Clone: copied}}
	note, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "b"}, promote.Step{Goal: promote.Saved, Server: "b"})
	require.NoError(t, err)
	assert.True(t, w.saved.Empty() && note.Clone == "", "the row came with the copy")

	chain.Servers[1].Standing = topology.In
	w.servers["c"], w.servers["b"] = looked{}, looked{facts: topology.Facts{UUID: bs, Executed: row}}
	note, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Mend}, promote.Step{Goal: promote.NotHeldElsewhere, Server: "b"})
	require.NoError(t, err)
	assert.True(t, note.Burned.Empty(), "b still has its row: it was not rebuilt")

	w.servers["b"] = looked{facts: topology.Facts{UUID: bs, Link: &topology.Link{Received: row}}}
	note, err = Step(t.Context(), w, chain, promote.Plan{Kind: promote.Mend}, promote.Step{Goal: promote.NotHeldElsewhere, Server: "b"})
	require.NoError(t, err)
	assert.Equal(t, row.String(), note.Burned.String(), "b applies it late: the rule asks for this step until it is done")
}

// TestMasterThatLostDataIsNotUsedToFindErrantGTIDs: all that the others hold would pass for theirs alone.
func TestMasterThatLostDataIsNotUsedToFindErrantGTIDs(t *testing.T) {
	committed := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 92)
	chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy(), HighWater: committed,
		Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate, Standing: topology.Quarantined}}}
	w := &saving{servers: map[string]looked{"a": {}, "b": {facts: topology.Facts{Executed: committed}}}}
	for goal, kind := range map[promote.Goal]promote.Kind{promote.Saved: promote.Rebuild, promote.Harmless: promote.Mend} {
		_, err := Step(t.Context(), w, chain, promote.Plan{Kind: kind, Target: "b"}, promote.Step{Goal: goal, Server: "b"})
		assert.ErrorContains(t, err, "a lacks 92 transactions that it had committed", goal)
	}
	assert.True(t, w.saved.Empty())
}

type saving struct {
	lookedAt
	saved gtidset.Set
}

func (s *saving) Save(_ context.Context, _ string, _ topology.Server, set gtidset.Set) (string, error) {
	s.saved = set
	return "the store", nil
}

// A clone goes on while its rebuild gives way, and restarts its server in any step of the plan that resumes it.
func TestResumedRebuildWaitsForAServerThatRestartsWithItsClone(t *testing.T) {
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{
		{Name: "b", Seat: topology.Master, Standing: topology.In}, {Name: "d", Seat: topology.Dump, Standing: topology.Quarantined}}}
	w := lookedAt{servers: map[string]looked{"b": {err: topology.ErrUnreachable}, "d": {err: topology.ErrUnreachable}}}
	plan := promote.Plan{Kind: promote.Rebuild, Target: "d",
		Steps: []promote.Step{{Goal: promote.Revoked, Server: "d"}, {Goal: promote.Drained, Server: "d"},
			{Goal: promote.Saved, Server: "d"}, {Goal: promote.Cloned, Server: "d", Source: "b"},
			{Goal: promote.Following, Server: "d", Source: "b"}}}
	for _, chain.Servers[1].CloneMark = range []string{"", "none"} {
		for _, step := range plan.Steps {
			_, err := Step(t.Context(), w, chain, plan, step)
			require.ErrorIs(t, err, topology.ErrUnreachable, step)
			assert.Equal(t, chain.Servers[1].CloneMark != "" && step.Goal != promote.Following, errors.Is(err, topology.ErrUnderway), step)
		}
	}
}

func collation(value string) topology.Variables {
	return topology.Variables{{Name: topology.VarCollation, Value: value, Likeness: topology.Everywhere | topology.ForClone}}
}

func TestRebuildSetsWhatCloneDemandsOrTouchesNothing(t *testing.T) {
	chain := topology.Chain{Product: "shop", Epoch: 1, Policy: topology.DefaultPolicy(), Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.Quarantined}}}
	rebuild := func(donor, recipient topology.Variables) (*copied, error) {
		w := replaced{servers: map[string]*copied{"a": {variables: donor}, "b": {variables: recipient, facts: topology.Facts{ReadOnly: true}}}}
		_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild, Target: "b"},
			promote.Step{Goal: promote.Cloned, Server: "b", Source: "a"})
		return w.servers["b"], err
	}
	donor, recipient := collation("latin1_bin"), collation("utf8mb4_bin")
	b, err := rebuild(donor, recipient)
	require.ErrorIs(t, err, topology.ErrUnderway)
	assert.Equal(t, []topology.Assignment{{Variable: donor[0], Persist: true}}, b.assigned)

	names := func(value string) topology.Variable {
		return topology.Variable{Name: "lower_case_table_names", Value: value, Likeness: topology.ForClone | topology.AtStart}
	}
	b, err = rebuild(append(donor, names("1")), append(recipient, names("0")))
	require.ErrorContains(t, err, "put lower_case_table_names = 1 into my.cnf")
	assert.Empty(t, b.assigned)
	assert.Empty(t, b.cloned)
}

func TestCloneAtAStandbyUndoesOnlyTheBurnThatTheMasterLacks(t *testing.T) {
	const bs = "0b000000-0000-4000-8000-00000000000b"
	chain := topology.Chain{Burned: gtidset.Span(bs, 1, 5),
		Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Standing: topology.Quarantined, CloneMark: "none"}}}
	w := lookedAt{servers: map[string]looked{"a": {facts: topology.Facts{Executed: gtidset.Span(bs, 1, 3)}},
		"b": {facts: topology.Facts{UUID: bs, Clone: &topology.Clone{State: topology.CloneCompleted, Begun: "first"}}}}}
	for site, undone := range map[*topology.Site]string{nil: "", {Role: topology.SiteStandby}: bs + ":4-5"} {
		chain.Site = site
		note, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Rebuild},
			promote.Step{Goal: promote.Cloned, Server: "b", Source: "a"})
		require.NoError(t, err)
		assert.Equal(t, undone, note.Burned.String())
	}
}
