package probe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestSourceSilenceCountsFromLastByteOfLargeTransaction(t *testing.T) {
	var f receiveRateMeter
	began := time.Now()
	look := func(second int, bytes int64) *topology.Link {
		since := time.Duration(second) * time.Second
		link := &topology.Link{SourceAddr: "a", IO: topology.On, Silence: topology.Duration(time.Minute + since), Bytes: bytes, Writing: true}
		return f.update(link, began.Add(since))
	}
	assert.False(t, look(0, 1000).Writing, "one look shows no write that hangs")
	moving := look(1, 6000)
	assert.EqualValues(t, 5000, moving.Inflow)
	assert.Zero(t, moving.Silence)
	assert.EqualValues(t, 5000, look(2, 6000).Inflow, "a pause does not end a transfer")
	stuck := look(6, 6000)
	assert.Zero(t, stuck.Inflow)
	assert.Equal(t, 5*time.Second, stuck.Silence.Std())
	assert.True(t, stuck.Writing)
	assert.Zero(t, look(7, 50).Inflow, "a new connection counts from zero")
}
