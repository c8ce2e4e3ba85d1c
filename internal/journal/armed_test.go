package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// TestJournalTracksServersThatMayStillSendSemiSyncAcks: a cancelled promotion may have armed the next acker, and a server that left
// rotation without having been disarmed may still be armed.
func TestJournalTracksServersThatMayStillSendSemiSyncAcks(t *testing.T) {
	l := newLog(t)
	plan := switchover(l.chain())
	plan.Steps = append([]promote.Step{{Goal: promote.Following, Server: "d"}, {Goal: promote.Armed, Server: "d", Source: "b"}}, plan.Steps...)
	plan.Commit += 2
	l.do(Command{Accept: plan})
	l.do(l.done(1, 0, noteless))
	l.do(Command{Abort: &EndPlan{Product: "shop", Plan: 1, Why: "b cannot catch up"}})
	assert.Equal(t, []string{"d"}, l.chain().Armed, "the order may have been given, done or not")
	l.do(Command{Done: &StepDone{Product: "shop", Plan: 1, Undoing: true}})

	id := l.repair(promote.Quarantine, promote.Step{Goal: promote.Standing, Server: "c", Standing: topology.Quarantined},
		promote.Step{Goal: promote.Disarmed, Server: "c"})
	l.do(l.done(id, 0, noteless))
	assert.Equal(t, []string{"d", "c"}, l.chain().Armed)
	l.do(l.done(id, 1, noteless))
	assert.Equal(t, []string{"d"}, l.chain().Armed)

	id = l.repair(promote.Mend, promote.Step{Goal: promote.Following, Server: "d", Source: "a", Lenient: true})
	l.do(l.done(id, 0, promote.Note{Failed: true}))
	assert.Equal(t, []string{"d"}, l.chain().Armed, "it was not reached")
	id = l.repair(promote.Mend, promote.Step{Goal: promote.Following, Server: "d", Source: "a"})
	l.do(l.done(id, 0, noteless))
	assert.Empty(t, l.chain().Armed)

	id = l.repair(promote.Maintain, promote.Step{Goal: promote.Disarmed, Server: "d"},
		promote.Step{Goal: promote.Standing, Server: "d", Standing: topology.Maintenance})
	l.do(l.done(id, 0, noteless))
	l.do(l.done(id, 1, noteless))
	assert.Empty(t, l.chain().Armed, "it was disarmed first")
}

// TestPromotionRecordsThatFormerSemiSyncReplicaMayStillSendAcks: silent at that moment, it follows the old master still.
func TestPromotionRecordsThatFormerSemiSyncReplicaMayStillSendAcks(t *testing.T) {
	l := newLog(t)
	id := l.repair(promote.Reform, promote.Step{Goal: promote.Ackers, Others: []string{"b", "d"}, Need: 1})
	l.do(l.done(id, 0, noteless))
	plan := failover(l.chain())
	l.do(Command{Accept: plan})
	for i := range plan.Steps {
		l.do(l.done(l.Plans, i, noteless))
	}
	assert.Equal(t, "b", l.chain().Master())
	assert.Equal(t, []string{"c"}, l.chain().Ackers)
	assert.Equal(t, []string{"d"}, l.chain().Armed)
}
