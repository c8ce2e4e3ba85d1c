package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// A server was away while GTIDs that it has were taken out of use. If it has rows there, it would as master have
// transactions that no other server has, under GTIDs that all others count as executed.
func TestServerWithReusedGTIDsIsPromotedLast(t *testing.T) {
	c := caseOf(t, "master-dead/refused-and-lost-by-its-replicas")
	target, _ := c.Assess().Target()
	assert.Equal(t, "b", target)

	facts, _ := c.Assess().Facts("b")
	doubt := func(name string) {
		for i, s := range c.Chain.Servers {
			if s.Name == name {
				c.Chain.Servers[i].ReusedGTIDs = facts.Held()
			}
		}
	}
	doubt("b")
	target, _ = c.Assess().Target()
	assert.Equal(t, "c", target)
	doubt("c")
	target, _ = c.Assess().Target()
	assert.Equal(t, "b", target)
	assert.False(t, c.Assess().HeldErrant("b").Empty(), "the plan reads them first")
}

// TestGTIDReuseIsCheckedAgainstTheServersNewUUID: it lost its disk, wrote under a new UUID and was rebuilt. The journal may
// have its old UUID until the next look.
func TestGTIDReuseIsCheckedAgainstTheServersNewUUID(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	facts, _ := c.Assess().Facts("b")
	facts.UUID = "0e000000-0000-4000-8000-00000000000e"
	assert.False(t, c.Assess().WouldReuseGTIDs("b"))
	c.Chain.Retired = gtidset.Must(facts.UUID + ":1-6")
	assert.True(t, c.Assess().WouldReuseGTIDs("b"))
	facts.Executed = facts.Executed.Union(c.Chain.Retired)
	assert.False(t, c.Assess().WouldReuseGTIDs("b"), "what it holds, it does not give")
}

// TestPromotionTargetMayLackEmptyPlaceholderTransactions: where no commit waits for an acknowledgement, the master that took the GTIDs
// out of use may have died before anybody received that.
func TestPromotionTargetMayLackEmptyPlaceholderTransactions(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	facts, _ := c.Assess().Facts("b")
	assert.False(t, c.Assess().LacksBurned("b"))
	c.Chain.Burned = gtidset.Must(facts.UUID + ":7-9")
	assert.True(t, c.Assess().LacksBurned("b"))
	assert.False(t, c.Assess().LacksBurned("c"), "they are not c's to give")
	facts.Executed = facts.Executed.Union(c.Chain.Burned)
	assert.False(t, c.Assess().LacksBurned("b"))
}

// TestPromotionTargetMayLackTransactionsCutFromAReplicasBinlog: the end of the acker's binary log was cut off, and its engine had committed
// that. The journal has it as errant, and no other server can ever get it.
func TestPromotionTargetMayLackTransactionsCutFromAReplicasBinlog(t *testing.T) {
	c := caseOf(t, "master-dead/refused-and-lost-by-its-replicas")
	c.Chain.Ackers = []string{"b", "c"}
	facts, _ := c.Assess().Facts("b")
	own := gtidset.Must(facts.UUID + ":1")
	last := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 101, 101)
	facts.Executed, facts.Purged = facts.Executed.Union(own).Union(last), facts.Purged.Union(own)
	assert.Contains(t, c.Assess().whyCannotCatchUp(c.Assess().seen["c"]), "has purged")
	c.Chain.Retired = own
	assert.Empty(t, c.Assess().whyCannotCatchUp(c.Assess().seen["c"]))
}
