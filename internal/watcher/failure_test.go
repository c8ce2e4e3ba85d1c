package watcher

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestFailedRebuildIsTriedEverMoreRarelyWhoeverAskedForIt(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Servers[2].Standing = topology.Quarantined
	name, around := c.Chain.Servers[2].Name, &only{now: c.Now}
	controller := NewController("shop", around, func(Event) {})
	fail := func(rule topology.RuleName) promote.Failure {
		controller.backOffFailed(promote.Plan{Kind: promote.Rebuild, Rule: rule, Target: name}, around.now, "error 3868")
		c.Now = around.now
		f := controller.failure(c.Assess(), topology.Verdict{Rule: topology.RuleServerQuarantined, Server: name})
		require.NotNil(t, f)
		assert.Equal(t, []topology.Backoff{{Rule: topology.RuleServerRebuild, Server: name}}, controller.backoffs.activeAt(c.Now).Repairs)
		around.now = f.Retry
		return *f
	}
	for i, seconds := range []time.Duration{1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600} {
		f := fail([]topology.RuleName{topology.RuleOperator, topology.RuleServerRebuild}[i%2])
		assert.Equal(t, seconds*time.Second, f.Retry.Sub(f.Last))
		assert.Equal(t, i+1, f.Times)
		assert.Equal(t, i >= 4, f.Lasting)
		assert.Contains(t, f.String(), "error 3868")
	}
	around.now = around.now.Add(time.Hour)
	assert.Equal(t, 1, fail(topology.RuleOperator).Times, "nobody had asked for an hour")

	c.Chain.Servers[2].Standing = topology.In
	assert.Nil(t, controller.failure(c.Assess(), topology.Verdict{Rule: topology.RuleHealthy}), "a restore brought it back")
}

func TestCloneThatFailsAfterItsPlanGaveWayCountsAsAFailedTry(t *testing.T) {
	for state, failed := range map[string]bool{topology.CloneFailed: true, topology.CloneInProgress: false} {
		c := caseOf(t, "healthy/all-well")
		server := &c.Chain.Servers[2]
		server.Standing, server.CloneMark = topology.Quarantined, "09:00"
		for _, v := range c.Views {
			if f := v.Sightings[server.Name].Facts; f != nil {
				f.Clone = &topology.Clone{State: state, Begun: "10:00", Error: "error 1525"}
			}
		}
		controller, plan := NewController("shop", &only{now: c.Now}, func(Event) {}), promote.Plan{Kind: promote.Rebuild, Target: server.Name}
		assert.False(t, controller.backOffUnseenClone(c.Assess(), plan), "its own plan has counted it")
		controller.gaveWay[server.Name] = c.Now
		assert.Equal(t, failed, controller.backOffUnseenClone(c.Assess(), plan))
		assert.False(t, controller.backOffUnseenClone(c.Assess(), plan), "it counts once")
		if f := controller.failure(c.Assess(), topology.Verdict{}); assert.Equal(t, failed, f != nil) && failed {
			assert.Contains(t, f.Why, "error 1525")
		}
	}
}

func TestFailedRebuildIsTriedSoonerWhileCommitsWait(t *testing.T) {
	for stalled, want := range map[time.Duration]time.Duration{0: rebuildBackoff.Max, 5 * time.Second: repairBackoff.Max} {
		c := caseOf(t, "healthy/all-well")
		for _, v := range c.Views {
			master := v.Sightings["a"]
			master.Stalled = topology.Duration(stalled)
			v.Sightings["a"] = master
		}
		controller := NewController("shop", &only{now: c.Now}, func(Event) {})
		for range 12 {
			controller.backOffFailed(promote.Plan{Kind: promote.Rebuild, Target: "c"}, c.Now, "no space")
		}
		controller.hastenRebuilds(c.Assess())
		assert.Equal(t, want, controller.backoffs.repairs[topology.Backoff{Rule: topology.RuleServerRebuild, Server: "c"}].Retry.Sub(c.Now))
	}
}

func TestFailedRepairBacksOffAlsoWhenNoStepNamesItsServer(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	controller := NewController("shop", &only{now: c.Now}, func(Event) {})
	v := topology.Verdict{Rule: topology.RuleGTIDsReusable, Action: topology.Mend, Server: "c"}
	plan := promote.Plan{Kind: promote.Mend, Rule: v.Rule, Steps: []promote.Step{{Goal: promote.Burned, Server: "a"}}}
	require.False(t, controller.backOffFutile(c.Assess(), v, plan))
	controller.backOffFailed(plan, c.Now, "error 1290")
	assert.Contains(t, controller.backoffs.activeAt(c.Now).Repairs, topology.Backoff{Rule: v.Rule, Server: "c"})
}

func TestRepairThatIsUndoneAtOnceBacksOffUnlessWritesDependOnIt(t *testing.T) {
	plansInAMinute := func(v topology.Verdict, undoneAfter time.Duration) (plans int, shown *promote.Failure) {
		c := caseOf(t, "healthy/all-well")
		around := &only{now: c.Now}
		controller := NewController("shop", around, func(Event) {})
		plan := promote.Plan{Kind: promote.Mend, Rule: v.Rule, Steps: []promote.Step{{Goal: promote.Following, Server: v.Server}}}
		for end := c.Now.Add(time.Minute); around.now.Before(end); around.now = around.now.Add(undoneAfter) {
			c.Now = around.now
			if shown = controller.failure(c.Assess(), v); len(controller.backoffs.activeAt(c.Now).Repairs) == 0 &&
				!controller.backOffFutile(c.Assess(), v, plan) {
				plans++
				controller.forgetFailures(plan)
			}
		}
		return plans, shown
	}
	astray := topology.Verdict{Rule: topology.RuleReplicaAstray, Action: topology.Mend, Server: "c", Why: "c follows nobody"}
	plans, shown := plansInAMinute(astray, 250*time.Millisecond)
	assert.Equal(t, 6, plans)
	require.NotNil(t, shown)
	assert.True(t, shown.Lasting)
	assert.Equal(t, "a repair at c has failed 6 times: it was needed again at once, for c follows nobody", shown.String())

	plans, shown = plansInAMinute(astray, 5*time.Second)
	assert.Equal(t, 12, plans, "each of these has worked")
	assert.Nil(t, shown)

	plans, _ = plansInAMinute(topology.Verdict{Rule: topology.RuleSecondMaster, Action: topology.Fence, Server: "c"}, 250*time.Millisecond)
	assert.Equal(t, 240, plans, "a server that is opened again and again is closed each time")
}
