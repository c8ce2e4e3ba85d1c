package promote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

// missed has every watcher miss the server for that long.
func missed(c topology.Case, name string, since time.Duration) {
	for _, v := range c.Views {
		s := v.Sightings[name]
		s.Contact, s.Unanswered = topology.Silent, topology.Duration(since)
		v.Sightings[name] = s
	}
}

func TestMarkingAServerDeadUnblocksTheFailover(t *testing.T) {
	c := caseOf(t, "master-dead-no-target/an-acker-is-silent")
	require.EqualValues(t, "master-dead-no-target", topology.Judge(c).Rule)
	_, err := ForMarkDead(c, "d", "ann", "board burnt")
	require.ErrorContains(t, err, "lost together with master a", "its word may be the only one")

	missed(c, "d", time.Hour)
	plan, err := ForMarkDead(c, "d", "ann", "board burnt")
	require.NoError(t, err)
	golden(t, "operator/dead", asText(plan))
	c.Chain.Ackers, c.Chain.Acks = plan.Steps[len(plan.Steps)-1].Others, plan.Steps[len(plan.Steps)-1].Need
	assert.EqualValues(t, "master-dead", topology.Judge(c).Rule)
}

func TestReplicaMarkedDeadLeavesSemiSyncSetOnlyAfterAnAcknowledgedCommit(t *testing.T) {
	c := caseOf(t, "ackers-astray/silent-acker-is-back")
	require.Equal(t, 2, c.Chain.AcksNeeded())
	dead := c.Chain.Ackers[len(c.Chain.Ackers)-1]
	missed(c, dead, time.Hour)
	plan, err := ForMarkDead(c, dead, "ann", "board burnt")
	require.NoError(t, err)
	assert.Contains(t, plan.Steps, Step{Goal: Confirmed, Server: c.Chain.Master()})
}

func TestMarkingAServerDeadIsRefusedWhenUnsafe(t *testing.T) {
	all := cases(t)
	for _, c := range []struct{ name, inputs, server, want string }{
		{"an unknown server", "healthy/all-well", "x", "has no server x"},
		{"the master", "master-dead/refused-and-lost-by-its-replicas", "a", "is the master"},
		{"a server that answers", "healthy/all-well", "c", "is alive"},
		{"the only acker", "ackers-lost/candidate-silent", "b", "at b alone"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ForMarkDead(all[c.inputs], c.server, "ann", "test")
			var refusal Refusal
			require.ErrorAs(t, err, &refusal)
			assert.ErrorContains(t, err, c.want)
		})
	}
}
