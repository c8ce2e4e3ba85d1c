package journal

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHistoryRecordsBackupEventOnce(t *testing.T) {
	l := newLog(t)
	before := len(l.History)
	drill := Copies{Product: "shop", Server: "d", What: "drill", Outcome: "done", Why: "20261128T190000Z-e1-aabbcc was restored", Ms: 4200}
	l.do(Command{Actor: "dump-d", BackupEvent: &drill})
	l.do(Command{Actor: "dump-d", BackupEvent: &drill})
	require.Len(t, l.History, before+1, "an answer was lost and it was reported again")
	last := l.History[before]
	assert.Equal(t, "drill", last.What)
	assert.Equal(t, "d", last.To)
	assert.Equal(t, "dump-d", last.Actor)
	assert.Equal(t, uint64(1), last.Epoch)
	assert.EqualValues(t, 4200, last.Ms)

	drill.Ms++
	l.do(Command{Actor: "dump-d", BackupEvent: &drill})
	assert.Len(t, l.History, before+2)
	require.Error(t, l.try(Command{BackupEvent: &Copies{Product: "shop", Server: "d"}}), "it says nothing")
	require.Error(t, l.try(Command{BackupEvent: &Copies{Product: "gone", What: "drill", Outcome: "done"}}))
}
