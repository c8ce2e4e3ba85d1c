package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHistoryRecordsWebServerRolloutOnce(t *testing.T) {
	l := newLog(t)
	before := len(l.History)
	m := Moved{Product: "shop", Epoch: 2, Known: 40, Moved: 38, HalfMs: 120, MostMs: 1400, Missing: []string{"web7", "web9"}}
	l.do(Command{Actor: "failoverd", Moved: &m})
	l.do(Command{Actor: "failoverd", Moved: &m})
	require.Len(t, l.History, before+1, "the next leader found the same")
	last := l.History[before]
	assert.Equal(t, ResultFailed, last.Result)
	assert.Equal(t, "2 of 40 web servers have not moved: web7, web9", last.Outcome)
	assert.Equal(t, "38 of 40 web servers moved to epoch 2: half within 120ms, 95 % within 1.4s", last.Why)

	l.do(Command{Moved: &Moved{Product: "shop", Epoch: 3, Known: 2, Moved: 2, HalfMs: 1, MostMs: 2, AllMs: 2}})
	assert.Equal(t, ResultDone, l.History[before+1].Result)
	assert.EqualValues(t, 2, l.History[before+1].Ms)
	require.Error(t, l.try(Command{Moved: &Moved{Product: "gone"}}))
}
