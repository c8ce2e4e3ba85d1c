package promote

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func stepWith(plan *Plan, goal Goal) (Step, int) {
	i := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == goal })
	if i < 0 {
		return Step{}, i
	}
	return plan.Steps[i], i
}

func TestQuarantinedServerIsPromotedOnlyWithConsent(t *testing.T) {
	c := caseOf(t, "master-dead-no-target/all-heirs-in-quarantine")
	for _, to := range []string{"", "c"} {
		_, err := ForFailover(c, to, "op", "", false)
		require.Error(t, err)

		plan, err := ForFailover(c, to, "op", "", true)
		require.NoError(t, err)
		assert.True(t, plan.Loss.Kept)
		require.Len(t, plan.Loss.Stakes, 1)
		assert.Equal(t, plan.Target, plan.Loss.Stakes[0].Server)
		assert.Equal(t, "0b000000-0000-4000-8000-00000000000b:1", plan.Loss.Stakes[0].Errant.String())
		fed, _ := stepWith(plan, Fed)
		assert.False(t, fed.Lossy, "consent to errant rows is none to a loss")
		assert.Equal(t, 1, fed.Need)
		assert.NotNil(t, fed.Doubt)
	}
}

func TestForcedFailoverSkipsTheErrantTransactionsOfAServerThatItFetchesFrom(t *testing.T) {
	c := caseOf(t, "master-dead-no-target/acker-in-quarantine")
	acker, _ := c.Assess().Facts("b")
	stray := gtidset.Span(acker.UUID, 1, 2)
	acker.Executed = acker.Executed.Union(stray)

	plan, err := ForFailover(c, "", "op", "", true)
	require.NoError(t, err)
	assert.Equal(t, "c", plan.Target)
	burned, before := stepWith(plan, Burned)
	fed, after := stepWith(plan, Fed)
	assert.Equal(t, stray.String(), burned.Floor.String())
	assert.Less(t, before, after)
	assert.Equal(t, []string{"b"}, fed.Ackers)
	assert.Equal(t, Writable, plan.Steps[plan.Commit].Goal)
	assert.True(t, plan.Loss.Stakes[0].Skipped)
}

func TestForcedFailoverWithoutErrantOrDoubtedServersDoubtsNobody(t *testing.T) {
	c := caseOf(t, "master-dead/refused-and-lost-by-its-replicas")
	for _, v := range c.Views {
		v.Sightings["b"] = topology.Sighting{Contact: topology.Refused}
	}
	plan, err := ForFailover(c, "", "op", "", true)
	require.NoError(t, err)
	fed, _ := stepWith(plan, Fed)
	assert.Nil(t, fed.Doubt)
	assert.Equal(t, Loss{Absent: []string{"b"}, SeenAgo: plan.Loss.SeenAgo}, *plan.Loss)
}

func TestReadinessSaysNoWhileAFailoverWouldNeedConsent(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Ackers = []string{"d"}
	c.Chain.Servers[1].Standing, c.Chain.Servers[2].Standing = topology.Quarantined, topology.Quarantined
	assert.Contains(t, whyNoFailover(c.Assess()), "a person must consent")
}

func TestForcedFailoverToAServerThatSkippedADumpIsALoss(t *testing.T) {
	c := caseOf(t, "master-dead-no-target/all-heirs-in-quarantine")
	dump := gtidset.Span("11111111-2222-3333-4444-555555555555", 1, 500)
	c.Chain.HighWater, c.Chain.Servers[1].Skipped = dump.Union(gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-90")), dump
	target, _ := c.Assess().Facts("b")
	target.Executed, target.Purged = target.Executed.Union(dump), dump

	plan, err := ForFailover(c, "b", "op", "", true)
	require.NoError(t, err)
	assert.False(t, plan.Loss.Kept)
	assert.Equal(t, dump.String(), plan.Loss.Known.String())
	assert.True(t, plan.After.Adopted.Contains(dump.Union(gtidset.Span(target.UUID, 1, 1))), "other servers may skip both")
}
