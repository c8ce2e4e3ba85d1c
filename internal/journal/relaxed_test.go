package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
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
