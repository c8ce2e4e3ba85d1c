package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// TestOutdatedProbeOfTheMasterIsNotTakenForDataLoss: the newest look of one watcher may
// be some milliseconds older than what another's had shown.
func TestOutdatedProbeOfTheMasterIsNotTakenForDataLoss(t *testing.T) {
	var c Case
	rulecase.Read(t, "master-lost-data/disk-lost-and-boots-open", &c)
	require.EqualValues(t, "master-lost-data", Judge(c).Rule)

	c.MarkAge = Duration(300 * time.Millisecond)
	p := c.Assess()
	v := p.Judge()
	assert.NotContains(t, []Action{Failover, Quarantine, Rebuild}, v.Action, "%s: %s", v.Rule, v.Why)
	for _, s := range c.Chain.Servers {
		assert.Empty(t, p.Errant(s.Name).String(), "and whoever lacks something proves nobody errant")
	}
}

// TestNoQuarantinedServerAcknowledgesForAnEmptiedMaster, not even before it is certain that
// the master lost data: the two would go on with what neither has.
func TestNoQuarantinedServerAcknowledgesForAnEmptiedMaster(t *testing.T) {
	c := caseOf(t, "ackers-lost/all-in-quarantine-and-none-receives")
	require.EqualValues(t, "ackers-lost", Judge(c).Rule)
	c.Chain.HighWater = c.Chain.HighWater.Union(gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 1000000))
	c.MarkAge = Duration(time.Millisecond)
	assert.NotEqualValues(t, "ackers-lost", Judge(c).Rule)
}

// TestMasterIsLeftAloneIfItsFenceNeverTookEffect: its fence was given up before it began.
func TestMasterIsLeftAloneIfItsFenceNeverTookEffect(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Fencing = c.Chain.Master()
	assert.EqualValues(t, "healthy", Judge(c).Rule)
}
