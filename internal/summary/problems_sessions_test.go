package summary_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestApplierAtAnAlterNeedsNobodyUntilItIsOverdue(t *testing.T) {
	for minutes, want := range map[int64]summary.Level{2: summary.InProgress, 80: summary.InProgress, 100: summary.AtRisk} {
		s := newShop(t, "")
		s.facts("b").Link.Standstill = true
		s.change = func(situation *summary.Situation) {
			situation.Verdict = topology.Verdict{Rule: topology.RuleFailoverSlow, Action: topology.Alert, Server: "b", Why: "it would be slow"}
			situation.Readiness = promote.Readiness{{Server: "a", Answer: topology.Unknown, Why: "b is at a long transaction"}}
			situation.Activity = map[string]topology.Activity{"b": {Sessions: []topology.LongSession{{Applier: true, DDL: true,
				Statement: "ALTER TABLE `shop` . `t` FORCE", StatementMs: new(minutes * 60_000), SourceMs: 30 * 60_000}}}}
		}
		got := s.summary()
		assert.Equal(t, want, got.Problems.Level())
		assert.Equal(t, "b is repeating ALTER TABLE shop.t FORCE. A failover would wait for it.", got.Happened[0].Text)
		assert.Len(t, got.Problems.Entries(), 1)
		assert.False(t, got.Problems.Of(summary.StateUnknown)[0].Pages())
	}
}

func TestOnlyAPileUpOrAnIdleHolderIsALockProblem(t *testing.T) {
	for name, c := range map[string]struct {
		holder topology.LongSession
		want   string
	}{
		"a pile-up":                 {topology.LongSession{ID: 7, Blocks: 5, StatementMs: new(int64(11_000))}, "failoverd kill shop a 7"},
		"a client that is cut off":  {topology.LongSession{ID: 8, Blocks: 1, IdleMs: 31_000}, "failoverd kill shop a 8"},
		"a hot row":                 {holder: topology.LongSession{Blocks: 50, TransactionMs: new(int64(20))}},
		"a job that another awaits": {holder: topology.LongSession{Blocks: 1, StatementMs: new(int64(600_000))}},
		"a dump":                    {holder: topology.LongSession{TransactionMs: new(int64(600_000)), IdleMs: 60_000}},
	} {
		s := newShop(t, "")
		s.change = func(situation *summary.Situation) {
			situation.Activity = map[string]topology.Activity{"a": {Sessions: []topology.LongSession{c.holder}}}
		}
		assert.Equal(t, c.want, s.summary().Do.Command, name)
	}
}
