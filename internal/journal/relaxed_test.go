package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func relaxed(server, process string, synced bool) Command {
	return Command{Relaxed: &SetRelaxed{Product: "shop", Server: server, Process: process, Synced: synced}}
}

func TestRelaxedCandidateIsDoubtedOnlyIfAnotherRunEndsIt(t *testing.T) {
	for process, doubted := range map[string]bool{"first": false, "second": true} {
		l := newLog(t)
		name, entries := l.chain().Servers[1].Name, len(l.History)
		l.do(relaxed(name, "first", false))
		l.do(relaxed(name, process, false))
		assert.Equal(t, "first", l.server(name).Relaxed)

		l.do(relaxed(name, process, true))

		assert.Empty(t, l.server(name).Relaxed)
		assert.Equal(t, doubted, l.server(name).AwaitsComparison())
		assert.Len(t, l.History, entries)
	}
}

func TestNoPromotionMissesThatItsTargetIsRelaxed(t *testing.T) {
	l := newLog(t)
	plan := switchover(l.chain())
	l.stale(relaxed(l.chain().Master(), "first", false))
	l.do(relaxed(plan.Target, "first", false))

	l.stale(Command{Accept: plan})

	plan.Steps = append(plan.Steps, promote.Step{Goal: promote.Durable, Server: plan.Target})
	l.do(Command{Accept: plan})
	l.stale(relaxed(plan.Target, "first", true))
}

func TestComparisonAfterACrashIsRepeatedOnlyIfItBrokeOff(t *testing.T) {
	for why, repeated := range map[string]bool{"it did not catch up": true, "": false} {
		l := newLog(t)
		name := l.chain().Servers[1].Name
		l.do(relaxed(name, "first", false))
		l.do(relaxed(name, "second", true))

		l.do(Command{Verified: &SetVerification{Product: "shop", Doubts: map[string]topology.Suspicion{name: *l.server(name).Doubt},
			Verification: Verification{Epoch: l.chain().Epoch, Replicas: []ComparedReplica{{Server: name, Result: DataUnknown, Why: why}}}}})

		assert.NotNil(t, l.server(name).Doubt)
		assert.Equal(t, repeated, l.server(name).AwaitsComparison())
	}
}
