package promote

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

// seenWith is a golden case in which the watchers see one server changed.
func seenWith(t *testing.T, name, server string, change func(*topology.Facts)) topology.Case {
	c := caseOf(t, name)
	for _, v := range c.Views {
		if facts := v.Sightings[server].Facts; facts != nil {
			change(facts)
		}
	}
	return c
}

func filtered(f *topology.Facts) { f.Partial = []string{"replicate_ignore_db = log"} }

func TestSwitchoverPointsNoReplicaAtAServerWithReplicationFilter(t *testing.T) {
	plan, err := ForSwitchover(seenWith(t, "healthy/all-well", "c", filtered), "", "op", "")
	require.NoError(t, err)
	assert.Contains(t, asText(plan), "following a ← b")
	assert.NotContains(t, asText(plan), "← c")
	assert.NotContains(t, asText(plan), "armed c")
}

func TestOperatorRequestsCheckTheServerRequirements(t *testing.T) {
	_, err := ForSwitchover(seenWith(t, "healthy/all-well", "b", filtered), "", "op", "")
	assert.ErrorContains(t, err, "b may not be master")
	_, err = ForSwitchover(seenWith(t, "healthy/all-well", "a", func(f *topology.Facts) { f.Channels = []string{"ext"} }), "", "op", "")
	assert.ErrorContains(t, err, "channel ext")
	_, err = ForMakeCandidate(seenWith(t, "healthy/all-well", "c", filtered), "c", "op", "")
	assert.ErrorContains(t, err, "c may not be master")

	dead := seenWith(t, "master-dead/refused-and-lost-by-its-replicas", "c", filtered)
	_, err = ForFailover(dead, "c", "op", "", false)
	assert.ErrorContains(t, err, "c may not be master")
	plan, err := ForFailover(dead, "c", "op", "", true)
	require.NoError(t, err)
	assert.Len(t, plan.Loss.Reasons, 1)
}

func TestOldMasterAcknowledgesWhileTheSlaveIsDown(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Servers = c.Chain.Servers[:3]
	for _, v := range c.Views {
		v.Sightings["c"] = topology.Sighting{Contact: topology.Refused}
	}
	plan, err := ForSwitchover(c, "", "op", "")
	require.NoError(t, err)
	assert.Contains(t, plan.After.Ackers, "a")
	assert.Contains(t, asText(plan), "following a ← b")
}

func TestFailoverContinuesIfTheGuardIsLostWithItsHost(t *testing.T) {
	open := Progress{Plan: Plan{Kind: Failover, From: "a", Target: "b", Commit: 1,
		Steps: []Step{{Goal: Killed, Server: "a"}, {Goal: Writable}}}}
	for silent, want := range map[time.Duration]Course{0: Abort, 2 * time.Second: Hold, 3 * time.Second: Skip} {
		c := caseOf(t, "healthy/all-well")
		if silent > 0 {
			c = caseOf(t, "master-dead/refused-and-lost-by-its-replicas")
			for _, v := range c.Views {
				v.Sightings["a"] = topology.Sighting{Contact: topology.Silent, Unanswered: topology.Duration(silent)}
			}
		}
		course, why := Resume(c, open, "the guard has not answered")
		assert.Equal(t, want, course, "%s: %s", silent, why)
	}
}

func TestReadLockAtTheCandidateRefusesASwitchoverButNoHandOver(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Views[0].Sightings["b"].Facts.WritesHeldBy = "session 7 of backup@shop (Sleep)"
	plan, err := ForHandOver(c, "a", "a")
	require.NoError(t, err)
	assert.True(t, slices.ContainsFunc(plan.Steps, func(s Step) bool { return s.Goal == Closed }))
	_, err = ForSwitchover(c, "", "ann", "")
	assert.ErrorContains(t, err, "session 7")
}
