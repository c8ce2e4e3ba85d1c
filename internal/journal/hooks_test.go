package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestHistoryRecordsHookResults(t *testing.T) {
	l := newLog(t)
	l.do(Command{Accept: failover(l.chain())})
	before := Hooks{Moment: Before, Runs: []HookRun{{Name: "page", Ms: 12, Failed: "exit status 1"}}}
	l.do(Command{Hooked: &HooksDone{Product: "shop", Plan: 1, Hooks: before}})
	l.stale(Command{Hooked: &HooksDone{Product: "shop", Plan: 1, Hooks: before}})
	for i := range 4 {
		l.do(l.done(1, i, noteless))
	}
	readers := l.History
	entry := readers[len(readers)-1]
	assert.Equal(t, []Hooks{before}, entry.Hooks)

	after := Hooks{Moment: After, Runs: []HookRun{{Name: "warm", Ms: 300}}}
	l.do(Command{Hooked: &HooksDone{Product: "shop", Plan: 1, Hooks: after}})
	assert.Equal(t, []Hooks{before, after}, l.History[len(l.History)-1].Hooks, "though the plan is closed")
	assert.Len(t, readers[len(readers)-1].Hooks, 1, "what readers have stays as it is")
	l.stale(Command{Hooked: &HooksDone{Product: "shop", Plan: 1, Hooks: after}})
	l.stale(Command{Hooked: &HooksDone{Product: "shop", Plan: 9, Hooks: after}})

	assert.Empty(t, l.Products["shop"].Hooks, "of the next plan none ran")
}
