package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestScheduledSwitchoverRunsOnceOrHistorySaysWhyNot(t *testing.T) {
	l := newLog(t)
	ordered := Scheduled{At: noon.Add(time.Hour), To: "b", Epoch: 1, Actor: "ann", Via: "cli", Why: "kernel", Ordered: noon}
	l.do(Command{Actor: "ann", Via: "cli", Schedule: &Schedule{Product: "shop", Switchover: &ordered}})
	require.Equal(t, &ordered, l.Products["shop"].Scheduled)
	assert.Equal(t, ordered.At, l.History[len(l.History)-1].Due)
	other := ordered
	other.Actor = "bob"
	l.stale(Command{Actor: "bob", Schedule: &Schedule{Product: "shop", Switchover: &other}})
	copied, err := Decode(must(l.Encode()))
	require.NoError(t, err)
	assert.Equal(t, &ordered, copied.Products["shop"].Scheduled, "it survives a restart")

	l.stale(Command{Schedule: &Schedule{Product: "shop", Missed: "too late", Ordered: noon.Add(-time.Hour)}}) // another that was cancelled
	l.do(Command{Actor: "failoverd", Schedule: &Schedule{Product: "shop", Missed: "the chain is not healthy", Ordered: noon}})
	assert.Nil(t, l.Products["shop"].Scheduled)
	last := l.History[len(l.History)-1]
	assert.Equal(t, "switchover", last.What)
	assert.Equal(t, ResultSkipped, last.Result)
	assert.Equal(t, "skipped: the chain is not healthy", last.Outcome)
	assert.Equal(t, "ann", last.Actor)

	plan := switchover(l.chain())
	plan.Scheduled = true
	l.stale(Command{Accept: plan}) // it was cancelled meanwhile
	l.do(Command{Actor: "ann", Schedule: &Schedule{Product: "shop", Switchover: &ordered}})
	l.do(Command{Accept: plan})
	assert.Nil(t, l.Products["shop"].Scheduled, "the next leader does not begin it again")

	ordered.Epoch = 7
	l.stale(Command{Schedule: &Schedule{Product: "shop", Switchover: &ordered}})
}

func must(data []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return data
}

func TestScheduledSwitchoverIsDueOnlyInItsWindowAndEpoch(t *testing.T) {
	s := Scheduled{At: noon, Epoch: 3}
	for _, c := range []struct {
		fact   string
		epoch  uint64
		after  time.Duration
		due    bool
		missed string
	}{
		{"it has time", 3, -time.Second, false, ""},
		{"now", 3, 0, true, ""},
		{"a repair had to end first", 3, time.Minute, true, ""},
		{"no watcher led", 3, 3 * time.Minute, false, "it could not begin within 2m0s"},
		{"there was a failover", 4, -time.Hour, false, "the chain is at epoch 4, it was at 3 when this was ordered"},
	} {
		due, missed := s.Due(c.epoch, noon.Add(c.after))
		assert.Equal(t, c.due, due, c.fact)
		assert.Equal(t, c.missed, missed, c.fact)
	}
}
