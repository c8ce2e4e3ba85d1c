package promote

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

// With asynchronous durability there are no ackers, and still the target must stop receiving before it is opened: a
// master that continues after a freeze would send it more.
func TestAsyncFailoverAlsoStopsTheTargetsIOThread(t *testing.T) {
	chain := topology.Chain{Product: "shop", Epoch: 1, Mode: topology.Auto, Policy: topology.DefaultPolicy(), Servers: []topology.Server{
		{Name: "a", Host: "a", Port: 1, Seat: topology.Master, Standing: topology.In},
		{Name: "b", Host: "b", Port: 1, Seat: topology.Candidate, Standing: topology.In},
	}}
	chain.Policy.Durability = topology.Async
	view := func(watcher string) topology.View {
		return topology.View{Watcher: watcher, Product: "shop", Sightings: map[string]topology.Sighting{
			"a": {Server: "a", Contact: topology.Refused, Unanswered: topology.Duration(time.Second)},
			"b": {Server: "b", Contact: topology.Answered, Facts: &topology.Facts{UUID: "b", SuperReadOnly: true,
				Link: &topology.Link{SourceAddr: "a:1", IO: topology.Connecting, SQL: topology.On}}},
		}}
	}
	c := topology.Case{Chain: chain, Watchers: 3, Views: []topology.View{view("w1"), view("w2"), view("w3")}}
	verdict := topology.Judge(c)
	require.Equal(t, topology.Failover, verdict.Action, verdict.Why)
	plan := For(c, verdict)
	require.NotNil(t, plan)
	assert.Equal(t, Revoked, plan.Steps[0].Goal)
	assert.Equal(t, "b", plan.Steps[0].Server)
	assert.Empty(t, plan.After.Ackers)
}

// TestPromotionWarnsOfReplicasWithOlderMySQL: replication works from an older source to a newer replica, not back.
func TestPromotionWarnsOfReplicasWithOlderMySQL(t *testing.T) {
	c := caseOf(t, "master-dead/only-a-newer-heir-is-left")
	left := "a (MySQL 8.0.41), c (MySQL 8.0.41), d (MySQL 8.0.41) cannot rely on replicating from b (MySQL 8.4.3)"
	plan := For(c, topology.Judge(c))
	require.NotNil(t, plan)
	assert.Equal(t, "b", plan.Target)
	assert.Contains(t, plan.Why, left)
	plan, err := ForFailover(c, "", "alice", "a's board burnt", false)
	require.NoError(t, err)
	assert.Contains(t, plan.Why, "a's board burnt. "+left)
}

// TestFailoverBeyondMaxLossNeedsOperatorConsent: with asynchronous durability the master may have them alone.
func TestFailoverBeyondMaxLossNeedsOperatorConsent(t *testing.T) {
	c := caseOf(t, "master-dead-far-behind/nothing-received-for-hours")
	assert.Nil(t, For(c, topology.Judge(c)))
	_, err := ForFailover(c, "", "alice", "no backup of it either", false)
	require.ErrorContains(t, err, "b lacks what a committed in its last 2h13m0s (4000 transactions)")
	plan, err := ForFailover(c, "", "alice", "no backup of it either", true)
	require.NoError(t, err)
	require.NotNil(t, plan.Loss)
	assert.EqualValues(t, 4000, plan.Loss.Known.Count())

	c.Chain.Policy.MaxLoss = topology.Duration(3 * time.Hour)
	assert.NotNil(t, For(c, topology.Judge(c)), "the policy allows it")
}

// TestPromotionIsRefusedAfterTheMasterCommittedWithoutSemiSync: the other server may lack it.
func TestPromotionIsRefusedAfterTheMasterCommittedWithoutSemiSync(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	_, err := ForSwitchover(c, "", "alice", "new kernel")
	require.NoError(t, err)
	c.Chain.Ackers = []string{"b", "a"}
	_, err = ForSwitchover(c, "", "alice", "new kernel")
	require.ErrorContains(t, err, "a acknowledges alone: wait until b has everything")

	c = caseOf(t, "master-dead-far-behind/nothing-received-for-hours")
	c.Chain.Policy.Durability, c.Chain.Ackers = topology.SemiSync, []string{"b", "a"}
	assert.Nil(t, For(c, topology.Judge(c)))
	plan, err := ForFailover(c, "", "alice", "its disks are gone", true)
	require.NoError(t, err)
	assert.EqualValues(t, 4000, plan.Loss.Known.Count(), "as the master was seen last")
}

// TestLostMasterWithItsOldLinkStillCountsAsASemiSyncReplica: it was opened while it still had the link of the replica that it was, and
// was cut off before that was taken away.
func TestLostMasterWithItsOldLinkStillCountsAsASemiSyncReplica(t *testing.T) {
	chain := topology.Chain{Ackers: []string{"b", "d"}, Servers: []topology.Server{
		{Name: "a", Seat: topology.Candidate, Standing: topology.In}, {Name: "b", Seat: topology.Slave, Standing: topology.Out},
		{Name: "c", Seat: topology.Master, Standing: topology.In}, {Name: "d", Seat: topology.Dump, Standing: topology.In}}}
	assert.True(t, mayFollow(chain, "b", "a"), "it acknowledges, though it is not in rotation")
	chain.Ackers = []string{"d"}
	assert.False(t, mayFollow(chain, "b", "a"), "it was disarmed")
}

func TestFailoverChecksReusedGTIDsBeforeMakingTheTargetWritable(t *testing.T) {
	c := caseOf(t, "master-dead/refused-and-lost-by-its-replicas")
	facts, _ := c.Assess().Facts("b")
	for i := range c.Chain.Servers {
		c.Chain.Servers[i].ReusedGTIDs = facts.Held()
	}
	plan := For(c, topology.Judge(c))
	require.NotNil(t, plan)
	asked := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Harmless && s.Server == plan.Target })
	assert.Greater(t, asked, slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Drained }))
	assert.Less(t, asked, slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Fed }))
}
