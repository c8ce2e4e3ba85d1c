package summary_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/witness"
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

func TestAdviceEndsTheHolderForWhichTheApplicationWaits(t *testing.T) {
	sleeps := topology.LongSession{ID: 7, User: "ann", Host: "desk", Blocks: 4, StatementMs: new(int64(40_000))}
	own := sleeps
	own.Own = true
	slow, timedOut := witness.Symptom{Kind: witness.SlowRequests, Felt: true}, witness.Symptom{Kind: witness.FailedRequests, Felt: true}
	atProxy, revoked := slow, timedOut
	atProxy.Request.Source, atProxy.Server, revoked.Change = witness.Port, "a", &witness.Change{Text: "REVOKE"}
	for name, c := range map[string]struct {
		symptom witness.Symptom
		holder  topology.LongSession
		want    string
	}{
		"requests wait":             {slow, sleeps, "failoverd kill shop a 7"},
		"a proxy sees them wait":    {atProxy, sleeps, "failoverd kill shop a 7"},
		"they have given up":        {timedOut, sleeps, "failoverd kill shop a 7"},
		"a change has broken them":  {revoked, sleeps, "failoverd sessions shop"},
		"the holder is failoverd's": {slow, own, "failoverd sessions shop"},
	} {
		s := newShop(t, "")
		s.change = func(situation *summary.Situation) {
			situation.Symptoms = []witness.Symptom{c.symptom}
			situation.Activity = map[string]topology.Activity{"a": {Sessions: []topology.LongSession{c.holder}}}
		}
		assert.Equal(t, c.want, s.summary().Do.Command, name)
	}
}

func TestFewWaitersAreALockProblemIfTheApplicationWaits(t *testing.T) {
	for name, c := range map[string]struct {
		symptom witness.Symptom
		want    summary.ProblemKind
	}{
		"it waits at the master": {witness.Symptom{Kind: witness.SlowRequests, Felt: true}, summary.LockWaits},
		"it waits at a reader":   {witness.Symptom{Kind: witness.SlowRequests, Felt: true, Reads: true}, summary.ApplicationFails},
		"it gets an error":       {witness.Symptom{Kind: witness.FailedRequests, Felt: true}, summary.ApplicationFails},
	} {
		s := newShop(t, "")
		s.change = func(situation *summary.Situation) {
			situation.Symptoms = []witness.Symptom{c.symptom}
			situation.Activity = map[string]topology.Activity{"a": {Sessions: []topology.LongSession{{ID: 7, Blocks: 4, IdleMs: 15_000}}}}
		}
		got := s.summary().Problems
		assert.Len(t, got.Entries(), 1, name)
		assert.Equal(t, c.want, got[0].Kind, name)
		assert.True(t, got[0].Felt, name)
	}
}

func TestAdviceEndsTheSessionOfTheGlobalReadLock(t *testing.T) {
	for _, verdict := range []topology.Verdict{{}, {Rule: topology.RuleWritesStalled, Action: topology.Alert, Server: "a", Why: "no commit"}} {
		s := newShop(t, "")
		s.chain().Policy.WriteProbe = topology.DefaultPolicy().WriteProbe
		s.facts("a").WritesHeldBy = "session 9 of backup@localhost (Sleep)"
		s.change = func(situation *summary.Situation) {
			if verdict.Server != "" {
				situation.Verdict = verdict
			}
			situation.Activity = map[string]topology.Activity{"a": {Sessions: []topology.LongSession{{ID: 9, ReadLock: true}}}}
		}
		assert.Equal(t, &summary.Session{Server: "a", Session: 9}, s.summary().Do.Kill, verdict.Rule)
	}
}
