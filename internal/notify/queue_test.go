package notify

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
)

func TestRetryQueueBacksOffAndSendsOtherMessagesFirst(t *testing.T) {
	incidents := []journal.Incident{{ID: 1, Targets: []journal.NotifyTarget{{Name: "chat"}}},
		{ID: 2, Targets: []journal.NotifyTarget{{Name: "chat"}, {Name: "pager"}}}}
	q, now := &retryQueue{name: "chat"}, noon
	i, _, _ := q.next(incidents, now)
	require.Equal(t, uint64(1), i.ID)
	q.markFailed(1, 0, 0, now)
	i, _, _ = q.next(incidents, now)
	assert.Equal(t, uint64(2), i.ID, "one that is not taken holds up no other")
	incidents[1].Targets[0].Got = 1

	for _, want := range []time.Duration{1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300} {
		i, _, wait := q.next(incidents, now)
		require.Nil(t, i)
		assert.Equal(t, want*time.Second, wait)
		now = now.Add(wait)
		q.markFailed(1, 0, 0, now)
	}
	busy := &retryQueue{name: "pager"}
	busy.markFailed(9, 0, 30*time.Second, now)
	i, _, wait := busy.next(incidents, now)
	assert.Nil(t, i)
	assert.Equal(t, 30*time.Second, wait, "the receiver asked for a pause")
	busy.markFailed(9, 0, time.Hour, now)
	_, _, wait = busy.next(incidents, now)
	assert.Equal(t, maxBackoff, wait, "whatever it asks for")

	incidents[0].Targets[0].Got = 1
	i, _, wait = q.next(incidents, now)
	assert.Nil(t, i, "nothing is over yet")
	assert.Zero(t, wait)
	incidents[0].Ended = &journal.Message{}
	i, n, _ := q.next(incidents, now)
	assert.Equal(t, uint64(1), i.ID)
	assert.Equal(t, 1, n)
}
