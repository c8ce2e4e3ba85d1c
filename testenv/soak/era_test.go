package soak

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/testenv/ledger"
)

func TestSoakChecksARestoreAgainstTheWritesOfItsTimeline(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(1000+second, 0) }
	write := func(id string, sent int64, outcome ledger.Outcome) ledger.Write {
		return ledger.Write{ID: id, Sent: at(sent), Known: at(sent + 2), Outcome: outcome}
	}
	sent := ledger.Writes{write("a", 0, ledger.Acked), write("b", 10, ledger.Acked), write("refused", 11, ledger.Failed),
		write("unknown", 12, ledger.Unknown), write("accident", 20, ledger.Acked), write("c", 40, ledger.Acked)}
	old := &era{ended: at(30), gaps: []span{{at(3), at(5)}, {at(22), at(24)}}}
	young := old.fork(sent, []string{"b", "a"}, at(35))
	assert.True(t, young.inGap(at(4)) && old.inGap(at(23)))
	assert.False(t, young.inGap(at(23)), "the gap is in what was abandoned")

	for name, c := range map[string]struct {
		of         *era
		moment     int64
		rows, says string
	}{
		"a write on its way may be there":      {old, 11, "a b", ""},
		"a write on its way may be missing":    {old, 11, "a", ""},
		"a write without an answer may be":     {old, 25, "a b unknown accident", ""},
		"after the fork nothing changes":       {young, 30, "a b", ""},
		"an acknowledged write is missing":     {young, 50, "a b", "lacks 1 acknowledged"},
		"an inherited write is missing":        {young, 50, "a c", "lacks 1 acknowledged"},
		"a later write is there":               {old, 15, "a b accident", "has 1 later"},
		"a refused write is there":             {old, 15, "a b refused", "has 1 refused"},
		"the abandoned accident is repeated":   {young, 50, "a b accident c", "abandoned; first accident"},
		"a write of a later timeline is there": {old, 50, "a b accident c", "abandoned; first c"},
	} {
		findings := ledger.JudgeRestore(c.of.writes(sent), at(c.moment), at(c.moment), strings.Fields(c.rows))
		if c.says == "" {
			assert.Empty(t, findings, name)
		} else if assert.Len(t, findings, 1, name) {
			assert.Contains(t, findings[0], c.says, name)
		}
	}
}
