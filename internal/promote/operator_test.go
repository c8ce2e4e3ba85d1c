package promote

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestOperatorFailoverIsPlannedOnlyIfSafeOrLossIsAccepted(t *testing.T) {
	all := cases(t)
	for _, c := range []struct {
		name, inputs, to string
		acceptLoss       bool
		want             string // of the refusal, empty for a plan
	}{
		{"a master that answers", "healthy/all-well", "", false, "answers and is writable"},
		{"a held-down master goes when a person says so", "master-held-down/silent-a-minute-after-a-failover", "", false, ""},
		{"an acker that may hold more is waited for", "master-dead-no-target/an-acker-is-silent", "", false, "semi-sync replicas must answer"},
		{"unless the loss is accepted", "master-dead-no-target/an-acker-is-silent", "", true, ""},
		{"nobody promotes the dump slave", "master-dead/refused-and-lost-by-its-replicas", "d", true, "never promoted"},
		{"nor a server that is gone", "master-dead-no-target/candidate-refused-too", "b", true, "does not answer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			in, ok := all[c.inputs]
			require.True(t, ok, c.inputs)
			plan, err := ForFailover(in, c.to, "ann", "the rack is on fire", c.acceptLoss)
			if c.want != "" {
				assert.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, "ann", plan.Actor)
			assert.Equal(t, c.acceptLoss, plan.Loss != nil)
			golden(t, "operator/failover-"+plan.Target+map[bool]string{true: "-lossy"}[c.acceptLoss], asText(plan))
			if !c.acceptLoss {
				wellFormed(t, in, plan)
				return
			}
			assert.NotEmpty(t, plan.Loss.Absent, "it says who may hold more")
			for _, s := range plan.Steps[:plan.Commit] {
				assert.Zero(t, s.Need, "%s needs nobody", s)
			}
		})
	}
}

// TestSwitchoverOfTwoServersMakesTheOldMasterTheSemiSyncReplica: the old master is attached before anything that commits.
func TestSwitchoverOfTwoServersMakesTheOldMasterTheSemiSyncReplica(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Servers = slices.Clone(c.Chain.Servers[:2])
	plan, err := ForSwitchover(c, "", "ann", "new kernel")
	require.NoError(t, err)
	golden(t, "operator/switchover-of-two", asText(plan))
	assert.Equal(t, []string{"a"}, plan.After.Ackers)
}

func TestMaintenanceTurnsSemiSyncOffFirstAndIsRefusedWhenUnsafe(t *testing.T) {
	all := cases(t)
	until := time.Date(2026, 11, 22, 14, 0, 0, 0, time.UTC)
	for _, server := range []string{"b", "c", "d"} {
		plan, err := ForMaintenance(all["healthy/all-well"], server, "ann", "new disk", until)
		require.NoError(t, err)
		golden(t, "operator/maintenance-"+server, asText(plan))
		wellFormed(t, all["healthy/all-well"], plan)
		disarmed := false
		for _, s := range plan.Steps {
			disarmed = disarmed || s.Goal == Disarmed && s.Server == server
			if s.Goal == Standing {
				assert.True(t, disarmed, "%s acknowledges no more when it leaves", server)
				assert.Equal(t, until, s.Until)
			}
		}
	}
	_, err := ForMaintenance(all["healthy/all-well"], "a", "ann", "", time.Time{})
	assert.ErrorContains(t, err, "a is the master")
	_, err = ForMaintenance(all["server-rebuild/dump-slave-was-errant"], "d", "ann", "", time.Time{})
	assert.ErrorContains(t, err, "quarantined")
}

func TestEndOfMaintenanceAndRebuildArePlannedOnlyForEligibleServers(t *testing.T) {
	all := cases(t)
	plan, err := ForEndMaintenance(all["healthy/dump-slave-in-maintenance"], "d", "ann", "done")
	require.NoError(t, err)
	assert.Equal(t, []Step{{Goal: Standing, Server: "d", Standing: topology.Out, Why: "its maintenance is over"}}, plan.Steps,
		"it then comes back by proof")
	_, err = ForEndMaintenance(all["healthy/all-well"], "d", "ann", "")
	assert.ErrorContains(t, err, "not in maintenance")

	plan, err = ForRebuild(all["server-quarantined/rebuild-asks"], "d", "b", "ann", "now", false)
	require.NoError(t, err)
	golden(t, "operator/rebuild", asText(plan))
	_, err = ForRebuild(all["healthy/all-well"], "d", "", "ann", "", false)
	assert.ErrorContains(t, err, "only what is quarantined")
}

// TestLastSemiSyncReplicaIsNotRebuilt: the order would stop all writes, and wait for them.
func TestLastSemiSyncReplicaIsNotRebuilt(t *testing.T) {
	c := caseOf(t, "server-quarantined/rebuild-asks")
	c.Chain.Ackers = []string{"d"}
	master, _ := c.Chain.At(topology.Master)
	for _, v := range c.Views {
		if f := v.Sightings["d"].Facts; f != nil {
			f.ReplicaSemiSync, f.Link = true, &topology.Link{SourceAddr: master.Addr(), IO: topology.On, SQL: topology.On}
		}
	}
	_, err := ForRebuild(c, "d", "b", "ann", "now", true)
	assert.ErrorContains(t, err, "no other server can")
}

// TestRebuildFirstRemovesTheServerFromTheSemiSyncSet: a failover during the copy would wait for what it held.
func TestRebuildFirstRemovesTheServerFromTheSemiSyncSet(t *testing.T) {
	c := caseOf(t, "server-quarantined/rebuild-asks")
	c.Chain.Ackers = []string{"b", "d"}
	plan, err := ForRebuild(c, "d", "", "ann", "now", false)
	require.NoError(t, err)
	left, emptied := slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Ackers && !slices.Contains(s.Others, "d") }),
		slices.IndexFunc(plan.Steps, func(s Step) bool { return s.Goal == Cloned })
	assert.True(t, 0 <= left && left < emptied, asText(plan))
}

func TestRejoinAfterARestoreIsPlannedOnlyForEligibleServers(t *testing.T) {
	c := caseOf(t, "server-quarantined/rebuild-asks")
	change := func(change func(*topology.Facts)) topology.Case {
		out := c
		out.Views = slices.Clone(c.Views)
		for i, v := range out.Views {
			out.Views[i].Sightings = maps.Clone(v.Sightings)
			s := v.Sightings["d"]
			if s.Facts == nil {
				continue
			}
			f := *s.Facts
			f.Link, f.UUID, f.ReadOnly, f.SuperReadOnly = nil, "99999999-0000-0000-0000-000000000000", true, true
			change(&f)
			s.Facts = &f
			out.Views[i].Sightings["d"] = s
		}
		return out
	}
	const was = "11111111-0000-0000-0000-000000000000"
	plan, err := ForRestored(change(func(*topology.Facts) {}), "d", Restored{Snapshot: "S"}, was, "ann", "all gone")
	require.NoError(t, err)
	assert.Equal(t, []Step{{Goal: Standing, Server: "d", Standing: topology.Out, Why: "was restored from snapshot S"}}, plan.Steps,
		"it then comes back by proof")
	plan, err = ForRestored(change(func(*topology.Facts) {}), "d", Restored{Snapshot: "S", Doubt: "it lacks a trigger"}, was, "ann", "")
	require.NoError(t, err)
	assert.Contains(t, plan.Steps[0].Doubt.Why, "it lacks a trigger")
	for says, how := range map[string]func(*topology.Facts){
		"still has the UUID":     func(f *topology.Facts) { f.UUID = was },
		"is writable":            func(f *topology.Facts) { f.ReadOnly, f.SuperReadOnly = false, false },
		"holds no transaction":   func(f *topology.Facts) { f.Executed = gtidset.Set{} },
		"replicates from b:3306": func(f *topology.Facts) { f.Link = &topology.Link{SourceAddr: "b:3306"} },
	} {
		_, err := ForRestored(change(how), "d", Restored{Snapshot: "S"}, was, "ann", "")
		assert.ErrorContains(t, err, says)
	}
	_, err = ForRestored(caseOf(t, "healthy/all-well"), "d", Restored{Snapshot: "S"}, was, "ann", "")
	assert.ErrorContains(t, err, "only what is quarantined or in maintenance")
}

// TestEmptyCandidateOfANewProductIsCloned: it is the only acker by name, and no commit waits for it.
func TestEmptyCandidateOfANewProductIsCloned(t *testing.T) {
	for _, masterWaits := range []bool{false, true} {
		c := caseOf(t, "healthy/all-well")
		c.Chain.Servers, c.Chain.HighWater = slices.Clone(c.Chain.Servers[:2]), gtidset.Set{}
		master, candidate := c.Chain.Servers[0].Name, c.Chain.Servers[1].Name
		c.Chain.Servers[1].Standing = topology.Out
		for _, v := range c.Views {
			if f := v.Sightings[candidate].Facts; f != nil {
				f.Link, f.Executed, f.ReplicaSemiSync = nil, gtidset.Set{}, false
				v.Sightings[master].Facts.Source.Enabled = masterWaits
			}
		}
		_, err := ForRebuild(c, candidate, "", "ann", "now", false)
		if masterWaits {
			assert.ErrorContains(t, err, "every write would wait")
		} else {
			assert.NoError(t, err)
		}
	}
}
