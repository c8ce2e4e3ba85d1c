package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// repair accepts a plan of these steps.
func (l *log) repair(kind promote.Kind, steps ...promote.Step) uint64 {
	l.Helper()
	l.do(Command{Actor: "failoverd", Accept: &promote.Plan{Product: "shop", Kind: kind, Epoch: l.chain().Epoch, Steps: steps,
		Commit: len(steps)}})
	return l.Plans
}

func (l *log) server(name string) topology.Server {
	s, _ := l.chain().Server(name)
	return s
}

// TestRebuildRemembersGTIDsThatMustNotBeReused: the GTIDs that a server loses are remembered from before its data is dropped
// until the master has taken them. A server that could not be asked in between is doubted.
func TestRebuildRemembersGTIDsThatMustNotBeReused(t *testing.T) {
	errant := gtidset.Must(uuidA + ":7-9")
	l := newLog(t)
	plan := l.repair(promote.Quarantine, promote.Step{Goal: promote.Standing, Server: "d", Standing: topology.Quarantined, Why: "errant"})
	l.do(l.done(plan, 0, noteless))
	plan = l.repair(promote.Rebuild, promote.Step{Goal: promote.Saved, Server: "d"},
		promote.Step{Goal: promote.Standing, Server: "d", Standing: topology.In})
	l.do(l.done(plan, 0, promote.Note{Errant: errant, Clone: "none"}))
	assert.Equal(t, errant.String(), l.chain().Retired.String())
	assert.Equal(t, "none", l.server("d").CloneMark)
	l.do(l.done(plan, 1, noteless))
	assert.Empty(t, l.server("d").CloneMark)
	assert.Equal(t, errant.String(), l.chain().Retired.String(), "in rotation, and not yet to be promoted")

	plan = l.repair(promote.Mend, promote.Step{Goal: promote.NotHeldElsewhere, Server: "d"},
		promote.Step{Goal: promote.Burned, Server: "a", Source: "d"})
	l.do(l.done(plan, 0, promote.Note{Burned: errant, Absent: []string{"c"}}))
	assert.Equal(t, errant.String(), l.chain().Burning.String())
	assert.Equal(t, errant.String(), l.server("c").ReusedGTIDs.String())
	assert.True(t, l.server("b").ReusedGTIDs.Empty())
	l.do(l.done(plan, 1, promote.Note{Burned: errant}))
	assert.True(t, l.chain().Retired.Empty())
	assert.True(t, l.chain().Burning.Empty())

	plan = l.repair(promote.Rejoin, promote.Step{Goal: promote.Standing, Server: "c", Standing: topology.In})
	l.do(l.done(plan, 0, noteless))
	assert.True(t, l.server("c").ReusedGTIDs.Empty(), "it was proved")
}

// TestEarlierCloneDoesNotClearLaterSuspicionOfErrantData: after its copy the server may have received
// what is doubted, so it is to be copied again.
func TestEarlierCloneDoesNotClearLaterSuspicionOfErrantData(t *testing.T) {
	errant := gtidset.Must(uuidA + ":7-9")
	l := newLog(t)
	plan := l.repair(promote.Rebuild, promote.Step{Goal: promote.Saved, Server: "d"}, promote.Step{Goal: promote.Cloned, Server: "d"})
	l.do(l.done(plan, 0, promote.Note{Clone: "first"}))
	l.do(Command{Abort: &EndPlan{Product: "shop", Plan: plan, Why: "gives way"}})
	copied := topology.Facts{Executed: errant, Clone: &topology.Clone{State: topology.CloneCompleted, Begun: "second"}}
	assert.True(t, l.server("d").Replaced(copied))
	plan = l.repair(promote.Mend, promote.Step{Goal: promote.NotHeldElsewhere, Server: "c"},
		promote.Step{Goal: promote.Burned, Server: "a", Source: "c"})
	l.do(l.done(plan, 0, promote.Note{Burned: errant, Absent: []string{"d"}}))
	assert.False(t, l.server("d").Replaced(copied))
	assert.Equal(t, errant.String(), new(l.chain()).Errants().At(l.server("d"), copied, topology.Facts{Executed: errant}).String())
}

// TestPromotionKeepsSuspectDataFlagsSetByItsOwnSteps: a failover to a rebuilt server takes GTIDs out of use before it opens that one, and
// its plan was made before any server could be asked.
func TestPromotionKeepsSuspectDataFlagsSetByItsOwnSteps(t *testing.T) {
	errant := gtidset.Must(uuidA + ":7-9")
	l := newLog(t)
	plan := failover(l.chain())
	plan.Steps = append([]promote.Step{{Goal: promote.NotHeldElsewhere, Server: "b"}}, plan.Steps...)
	plan.Commit++
	l.do(Command{Accept: plan})
	l.do(l.done(1, 0, promote.Note{Burned: errant, Absent: []string{"c"}}))
	for i := range plan.Commit {
		l.do(l.done(1, i+1, noteless))
	}
	assert.Equal(t, "b", l.chain().Master())
	assert.Equal(t, errant.String(), l.server("c").ReusedGTIDs.String())
}

func TestPlanStepSetsSemiSyncReplicasAndAckCount(t *testing.T) {
	l := newLog(t)
	plan := l.repair(promote.Reform, promote.Step{Goal: promote.Ackers, Others: []string{"b", "d"}, Need: 2},
		promote.Step{Goal: promote.Ackers, Others: []string{"d"}})
	l.do(l.done(plan, 0, noteless))
	assert.Equal(t, []string{"b", "d"}, l.chain().Ackers)
	assert.Equal(t, 2, l.chain().AcksNeeded())
	assert.Equal(t, 1, l.chain().RevokeNeeded())
	l.do(l.done(plan, 1, noteless))
	assert.Equal(t, 2, l.chain().AcksNeeded(), "a step of an older plan says nothing of W")
}

func TestNewMasterIsRecordedAsHavingSourceUntilItIsDetached(t *testing.T) {
	l := newLog(t)
	l.do(Command{Accept: failover(l.chain())})
	for i := range 4 {
		l.do(l.done(1, i, noteless))
	}
	assert.Equal(t, "b", l.chain().Attached)
	plan := l.repair(promote.Mend, promote.Step{Goal: promote.Detached, Server: "c"}, promote.Step{Goal: promote.Detached, Server: "b"})
	l.do(l.done(plan, 0, noteless))
	assert.Equal(t, "b", l.chain().Attached)
	l.do(l.done(plan, 1, noteless))
	assert.Empty(t, l.chain().Attached)
}

// TestAcceptedDataLossResetsHighWaterMark: what is lost is no measure for the next master.
func TestAcceptedDataLossResetsHighWaterMark(t *testing.T) {
	l := newLog(t)
	l.do(Command{HighWater: &RaiseHighWater{Product: "shop", Epoch: 1, Set: gtidset.Must(uuidA + ":1-9")}})
	plan := failover(l.chain())
	plan.Loss = &promote.Loss{Known: gtidset.Must(uuidA + ":8-9")}
	l.do(Command{Actor: "ann", Accept: plan})
	held := gtidset.Must(uuidA + ":1-7")
	l.do(l.done(1, 0, noteless))
	l.do(l.done(1, 1, promote.Note{HighWater: held}))
	l.do(l.done(1, 2, noteless))
	assert.Equal(t, held.String(), l.chain().HighWater.String())
}

func TestDisabledEventsAreStoredOnlyForCurrentMaster(t *testing.T) {
	l := newLog(t)
	l.do(Command{Events: &SetDisabledEvents{Product: "shop", Epoch: 1, Disabled: []string{"shop.nightly"}}})
	assert.Equal(t, []string{"shop.nightly"}, l.chain().DisabledEvents)
	l.stale(Command{Events: &SetDisabledEvents{Product: "shop", Epoch: 2}})
	l.do(Command{Accept: failover(l.chain())})
	l.stale(Command{Events: &SetDisabledEvents{Product: "shop", Epoch: 1}})
}

func TestHarmlessErrantGTIDsStayRecordedWhenServerIsRebuilt(t *testing.T) {
	flushed, written := gtidset.Must(uuidA+":7"), gtidset.Must(uuidA+":8")
	l := newLog(t)
	plan := l.repair(promote.Mend, promote.Step{Goal: promote.Harmless, Server: "c"})
	l.do(l.done(plan, 0, promote.Note{Burned: flushed}))
	plan = l.repair(promote.Rebuild, promote.Step{Goal: promote.Saved, Server: "d"})
	l.do(l.done(plan, 0, promote.Note{Errant: flushed.Union(written), Clone: "none"}))
	assert.Equal(t, flushed.String(), new(l.chain()).Errants().Harmless().String(), "c holds it too, and the master lacks it")
	assert.Equal(t, written.String(), l.chain().Retired.String())
}
