package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// TestReplicaAvoidsASourceThatLacksGTIDsOfItsOwnUUID: MySQL refuses with error 13114, for
// as long as the rebuilt candidate has not executed what the master burned for it.
func TestReplicaAvoidsASourceThatLacksGTIDsOfItsOwnUUID(t *testing.T) {
	common, burned := gtidset.Span(mastersUUID, 1, 5), gtidset.Span(handsUUID, 1, 2)
	chain := Chain{Product: "shop", Policy: DefaultPolicy(), Epoch: 1, Servers: []Server{
		{Name: "a", Host: "a", Port: 1, Seat: Master, Standing: In}, {Name: "b", Host: "b", Port: 1, Seat: Candidate, Standing: In},
		{Name: "c", Host: "c", Port: 1, Seat: Slave, Standing: In}}}
	sourceOf := func(candidates, slaves gtidset.Set) string {
		seen := func(uuid string, executed gtidset.Set) Sighting {
			return Sighting{Contact: Answered, Facts: &Facts{UUID: uuid, Executed: executed}}
		}
		return Case{Chain: chain, Watchers: 1, Views: []View{{Watcher: "w1", Product: "shop", Sightings: map[string]Sighting{
			"a": seen(mastersUUID, common.Union(burned)), "b": seen(handsUUID, candidates), "c": seen(formerUUID, slaves)}}}}.Assess().
			SourceFor("c").Name
	}
	assert.Equal(t, "b", sourceOf(common, common))
	assert.Equal(t, "a", sourceOf(common, common.Union(burned)))
	assert.Equal(t, "b", sourceOf(common.Union(burned), common.Union(burned)))
	assert.Equal(t, "b", sourceOf(gtidset.Span(mastersUUID, 1, 3), common), "what others gave is no obstacle")
}

// TestServerWithReplicationFilterIsNotUsedAsSource: what a filter keeps out of the candidate is not
// in its binary log either.
func TestServerWithReplicationFilterIsNotUsedAsSource(t *testing.T) {
	chain := Chain{Product: "shop", Policy: DefaultPolicy(), Epoch: 1, Servers: []Server{
		{Name: "a", Host: "a", Port: 1, Seat: Master, Standing: In}, {Name: "b", Host: "b", Port: 1, Seat: Candidate, Standing: In},
		{Name: "c", Host: "c", Port: 1, Seat: Slave, Standing: In}}}
	sourceOf := func(candidate Facts) string {
		return Case{Chain: chain, Watchers: 1, Views: []View{{Watcher: "w1", Product: "shop", Sightings: map[string]Sighting{
			"a": {Contact: Answered, Facts: &Facts{}}, "b": {Contact: Answered, Facts: &candidate},
			"c": {Contact: Answered, Facts: &Facts{}}}}}}.Assess().SourceFor("c").Name
	}
	assert.Equal(t, "b", sourceOf(Facts{Link: &Link{}}))
	assert.Equal(t, "a", sourceOf(Facts{Link: &Link{}, Partial: []string{"replicate_do_db"}}))
	assert.Equal(t, "a", sourceOf(Facts{Link: &Link{Delay: Duration(3600e9)}}))
}

// A candidate whose disk hangs, or whose applier is hours late, delays no other server.
func TestStaleServerIsNotUsedAsSource(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	require.Equal(t, "b", c.Assess().SourceFor("c").Name)
	c.Chain.Stale = []string{"b"}
	assert.Equal(t, "a", c.Assess().SourceFor("c").Name)
}

// A late acker delays no commit while another one acknowledges.
func TestLaggingSemiSyncReplicaRaisesNoAlertWhileAnotherAcknowledges(t *testing.T) {
	c := caseOf(t, "acker-behind/candidate-was-away-for-long")
	f, fits := ackerBehind(c.Assess())
	assert.True(t, fits, f.why)
	c.Chain.Ackers = append(c.Chain.Ackers, "c")
	theirs, _ := c.Assess().Facts("c")
	ours, _ := c.Assess().Facts("a")
	theirs.Executed = ours.Executed
	f, fits = ackerBehind(c.Assess())
	assert.False(t, fits, f.why)
}

// An unreadable relay log is fetched again only once a second server has its content, and a slave cannot get that from the candidate.
func TestSlaveLeavesASourceThatCannotReadItsRelayLog(t *testing.T) {
	fails := func(torn bool) *Assessment {
		more := gtidset.Span(uuidOf(9), 1, 5)
		return changed(t, at("a", func(f *Facts) { f.Executed = f.Executed.Union(more) }), at("b", func(f *Facts) {
			f.Link.SQL, f.Link.SQLError, f.Link.Torn, f.Link.Received = Off, "error", torn, f.Link.Received.Union(more)
		}))
	}
	v := fails(true).Judge()
	assert.Equal(t, RuleReplicaAstray, v.Rule)
	assert.Equal(t, "c", v.Server)
	assert.Equal(t, "a", fails(true).SourceFor("c").Name)
	assert.Equal(t, "b", fails(false).SourceFor("c").Name, "many other errors pass")
}
