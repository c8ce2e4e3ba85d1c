package journal

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
)

// TestHistoryEntryHasResultForEveryWayPlanEnds also reads each entry as a watcher of the first release wrote it, in words alone.
func TestHistoryEntryHasResultForEveryWayPlanEnds(t *testing.T) {
	rebuild := &promote.Plan{Product: "shop", Kind: promote.Rebuild, Epoch: 1, Target: "c", Commit: 1,
		Steps: []promote.Step{{Goal: promote.Saved, Server: "c"}}}
	for name, tt := range map[string]struct {
		make   func(l *log)
		result Result
		gave   bool
	}{
		"a finished plan": {func(l *log) {
			l.do(Command{Accept: rebuild})
			l.do(l.done(1, 0, noteless))
		}, ResultDone, false},
		"a plan that was undone": {func(l *log) {
			l.do(Command{Accept: switchover(l.chain())})
			l.do(Command{Abort: &EndPlan{Product: "shop", Plan: 1, Why: "a hangs"}})
			l.do(Command{Done: &StepDone{Product: "shop", Plan: 1, Undoing: true}})
		}, ResultRolledBack, false},
		"a plan that failed": {func(l *log) {
			l.do(Command{Accept: rebuild})
			l.do(Command{Abort: &EndPlan{Product: "shop", Plan: 1, Why: "c is gone"}})
		}, ResultAborted, false},
		"a plan that made room": {func(l *log) {
			l.do(Command{Accept: rebuild})
			l.do(Command{Abort: &EndPlan{Product: "shop", Plan: 1, Why: promote.GivesWayPrefix + "b is astray", GivesWay: true}})
		}, ResultAborted, true},
		"the same under a leader of the first release": {func(l *log) {
			l.do(Command{Accept: rebuild})
			l.do(Command{Abort: &EndPlan{Product: "shop", Plan: 1, Why: promote.GivesWayPrefix + "b is astray"}})
		}, ResultAborted, true},
		"a promotion whose master died": {func(l *log) {
			l.do(Command{Accept: failover(l.chain())})
			l.do(l.done(1, 0, noteless))
			l.do(l.done(1, 1, noteless))
			l.do(Command{Supersede: &EndPlan{Product: "shop", Plan: 1, Why: "b is dead"}})
		}, ResultSuperseded, false},
		"a failover that was not done": {func(l *log) {
			l.do(Command{Skipped: &SkippedRecovery{Product: "shop", Action: "failover", Because: "the hold-down is not over"}})
		}, ResultSkipped, false},
		"a drill": {func(l *log) { l.do(Command{BackupEvent: &Copies{Product: "shop", What: "drill", Outcome: "done"}}) }, ResultDone, false},
		"a snapshot that failed": {func(l *log) {
			l.do(Command{BackupEvent: &Copies{Product: "shop", What: "snapshot", Outcome: "no store takes it"}})
		}, ResultFailed, false},
		"a pause": {func(l *log) { l.do(Command{Pause: &SetPause{Product: "shop"}}) }, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLog(t)
			tt.make(l)
			entry := l.History[len(l.History)-1]
			assert.Equal(t, tt.result, entry.Result)
			assert.Equal(t, tt.gave, entry.GaveWay)

			data, err := json.Marshal(entry)
			require.NoError(t, err)
			var first map[string]any
			require.NoError(t, json.Unmarshal(data, &first))
			delete(first, "result")
			delete(first, "gaveWay")
			data, err = json.Marshal(first)
			require.NoError(t, err)
			var read Entry
			require.NoError(t, json.Unmarshal(data, &read))
			assert.Equal(t, entry, read)
		})
	}
}
