package promote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// curing is a chain whose servers all have this setting.
func curing(t *testing.T, name, value string) *restarting {
	w := newRestarting(t)
	for _, s := range w.Views[0].Sightings {
		s.Facts.Settings = map[string]string{name: value}
	}
	return w
}

func TestRollingRestartIsNotRefusedForFaultsThatARestartFixes(t *testing.T) {
	w := curing(t, "relay_log_recovery", "ON")
	_, _, err := ForRolling(w.Case, nil, nil, false)
	require.NoError(t, err)
	assert.Contains(t, w.move(), "plan maintain c")

	w.r.Servers[0].Stage = RestartSeen
	assert.Contains(t, w.move(), "c has restarted, but", "my.cnf was not changed")
	w.facts("c").Settings = nil
	assert.Equal(t, "d pending", w.move())

	w = curing(t, "replica_skip_errors", "1062")
	w.facts("c").Link.SourceAddr, w.facts("c").Link.SourceUUID = w.facts("b").Link.SourceAddr, w.facts("b").Link.SourceUUID
	w.facts("c").ReplicaSemiSync = false
	_, notes, err := ForRolling(w.Case, nil, nil, false)
	require.NoError(t, err)
	assert.Contains(t, notes[0], "failoverd verify shop")
	_, err = ForMaintenance(w.Case, "b", "op", "", time.Time{})
	assert.NoError(t, err, "a server that is no worse acknowledges meanwhile")
}

func TestRollingRestartIsRefusedWhenItsSwitchoverWouldLoseData(t *testing.T) {
	w := newRestarting(t)
	w.facts("a").Unlogged = []string{"binlog_ignore_db = log"}
	_, _, err := ForRolling(w.Case, nil, nil, false)
	assert.ErrorContains(t, err, "binlog_ignore_db = log")
}

func TestReplicaIsRebuiltIfItLacksDataThatIsInNoBinlog(t *testing.T) {
	for _, name := range []string{"master-unlogged/a-dump-was-loaded", "master-differs/a-table-outside-the-binary-log"} {
		_, err := ForRebuild(caseOf(t, name), "c", "a", "op", "", false)
		assert.NoError(t, err, name)
	}
}

func TestSoleSemiSyncReplicaIsRebuiltOnceAnotherCanTakeOver(t *testing.T) {
	c := caseOf(t, "master-unlogged/a-dump-was-loaded")
	seen := c.Views[0].Sightings
	seen["c"].Facts.Executed = seen["c"].Facts.Executed.Union(seen["a"].Facts.Purged)
	plan, err := ForRebuild(c, "b", "", "op", "", false)
	require.NoError(t, err)
	assert.Contains(t, asText(plan), "armed c")
}

// The other acker lacks a commit, so a third server takes over. It must not leave the acker set while it acknowledges.
func TestRebuildOfASemiSyncReplicaKeepsItsSubstituteAcknowledging(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.Chain.Ackers = []string{"b", "d"}
	s.facts("b", func(f *topology.Facts) { f.Link.SQL, f.Link.SQLError = topology.Off, "1062" })
	s.facts("d", func(f *topology.Facts) {
		f.ReplicaSemiSync, f.Executed, f.Link.Received = true, gtidset.Set{}, gtidset.Set{}
	})
	plan, err := ForRebuild(s.Case, "b", "", "op", "", false)
	require.NoError(t, err)
	var ackers []string
	for _, step := range plan.Steps {
		if step.Goal == Ackers {
			ackers = step.Others
		}
	}
	require.True(t, plan.Arms("c"), asText(plan))
	assert.ElementsMatch(t, []string{"c", "d"}, ackers)
}

func TestLaggingReplicaIsNotChosenAsDonor(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("d", func(f *topology.Facts) { f.Link.Drain = topology.Duration(time.Minute) })
	donor, _ := s.Assess().Donor("c")
	assert.Equal(t, "b", donor)
}
