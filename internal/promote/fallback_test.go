package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

// withFallbacks is the named case with MySQL 8.0 at these servers, and 8.4 at the others.
func withFallbacks(t *testing.T, name string, older ...string) topology.Case {
	c := caseOf(t, name)
	for _, v := range c.Views {
		for _, s := range v.Sightings {
			if s.Facts != nil {
				s.Facts.Version = "8.4.6"
			}
		}
		for _, server := range older {
			if f := v.Sightings[server].Facts; f != nil {
				f.Version = "8.0.41"
			}
		}
	}
	return c
}

func candidateOf(plan *Plan) string {
	s, _ := plan.After.At(topology.Candidate)
	return s.Name
}

func TestSwitchoverGivesAReplicaWithOlderMySQLNoRole(t *testing.T) {
	plan, err := ForSwitchover(withFallbacks(t, "healthy/all-well", "c"), "", "ann", "")
	require.NoError(t, err)
	assert.Equal(t, "a", candidateOf(plan))
	assert.False(t, plan.Arms("c"))

	plan, err = ForSwitchover(withFallbacks(t, "healthy/all-well", "a", "c"), "", "ann", "")
	require.NoError(t, err)
	assert.True(t, plan.Arms("d"), "c is judged against the next master")
}

func TestReplicaWithOlderMySQLAcknowledgesAfterFailoverIfNoOtherCan(t *testing.T) {
	c := withFallbacks(t, "master-dead/refused-and-lost-by-its-replicas", "c", "d")
	plan := For(c, topology.Judge(c))
	require.NotNil(t, plan)
	assert.Equal(t, "b", plan.Target)
	assert.True(t, plan.Arms("c"))
}

func TestUpgradeIsRolledBackByOneSwitchover(t *testing.T) {
	c := withFallbacks(t, "healthy/all-well", "c")
	plan, err := ForSwitchover(c, "c", "ann", "")
	require.NoError(t, err)
	assert.Equal(t, "b", candidateOf(plan))
	for _, step := range plan.Steps[:plan.Commit] {
		assert.NotEqual(t, "b", step.Server, "the acker stays with the old master: %s", step)
	}

	_, err = ForMakeCandidate(c, "c", "ann", "")
	assert.ErrorContains(t, err, "c is a fallback")
	assert.Contains(t, Request{Verb: VerbMakeCandidate, Server: "c"}.Alternative(c, nil), "failoverd switchover shop --to c")

	link := c.Views[0].Sightings["c"].Facts.Link
	link.SQL, link.SQLError = topology.Off, "syntax error"
	_, err = ForSwitchover(c, "c", "ann", "")
	assert.ErrorContains(t, err, "the way back ended at c")
}

func TestOlderMySQLReplicaCanReplaceTheLastUpgradedSemiSyncReplica(t *testing.T) {
	plan, err := ForStop(withFallbacks(t, "healthy/all-well", "c", "d"), "b", "ann")
	require.NoError(t, err)
	assert.True(t, plan.Arms("d"))
}

func TestUpgradeRollbackAttachesTheOldMasterBeforeItOpens(t *testing.T) {
	c := withFallbacks(t, "healthy/all-well", "c")
	c.Chain.Servers = c.Chain.Servers[:3] // without the dump slave
	plan, err := ForSwitchover(c, "c", "ann", "")
	require.NoError(t, err)
	assert.Equal(t, Step{Goal: Armed, Server: "a", Source: "c"}, plan.Steps[plan.Commit-1])

	c = withFallbacks(t, "healthy/all-well")
	plan, err = ForSwitchover(c, "", "ann", "")
	require.NoError(t, err)
	assert.Empty(t, Warnings(c, *plan))
}
