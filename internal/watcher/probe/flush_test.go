package probe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

// No commit ends after second 0. The watchers probe every second, and the rules judge what they saw.
func TestMasterIsReplacedOnlyWhenItsBinaryLogHasStoppedGrowing(t *testing.T) {
	const never, minute = 0, 60
	for name, c := range map[string]struct {
		written  func(second int64) int64
		failover int64 // at which second
	}{
		"a large transaction at 2 MB/s":           {func(s int64) int64 { return s * 2e6 }, never},
		"a large transaction at 200 kB/s":         {func(s int64) int64 { return s * 2e5 }, never},
		"2 GB in the page cache, and then a sync": {func(int64) int64 { return 2e9 }, never},
		"a stuck disk":                            {func(int64) int64 { return 0 }, 10},
		"a stuck sync, and new sessions write":    {func(s int64) int64 { return s * 5e4 }, 10},
		"the disk sticks in a large transaction":  {func(s int64) int64 { return min(s, 20) * 2e6 }, 30},
		"the counter was reset":                   {func(s int64) int64 { return -min(s, 1) * 9e9 }, 10},
	} {
		t.Run(name, func(t *testing.T) {
			var live topology.Case
			rulecase.Read(t, "master-hanging/disk-full", &live)
			master, start := *live.Views[0].Sightings["a"].Facts, live.Now
			var o Observation
			probe := func(second, written int64) topology.Sighting {
				at, facts := start.Add(time.Duration(second)*time.Second), master
				facts.LogWritten = 1e10 + written
				o.RecordPing(topology.Answered, "", at, at)
				o.RecordProbe(&facts, at)
				return o.Sighting("a", at)
			}
			o.ResetHeartbeats(time.Second)
			assert.Zero(t, probe(0, 0).Facts.LogWritten, "it is not sent to other watchers")
			o.BeatSent(start)
			failover := int64(never)
			for second := int64(1); second <= minute && failover == never; second++ {
				seen := probe(second, c.written(second))
				for _, v := range live.Views {
					v.Sightings["a"] = seen
				}
				if topology.Judge(live).Action == topology.Failover {
					failover = second
				}
			}
			assert.Equal(t, c.failover, failover)
		})
	}
}

func TestTransactionsOfNewSessionsAreNoLargeTransaction(t *testing.T) {
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	var stuck, slow flushMeter
	for second := range 20 {
		at = at.Add(time.Second)
		stuck.update(1+int64(second)*6e5, 10*second, false, at)
		slow.update(1+int64(second)*6e5, min(second, 1)*10, false, at)
	}
	assert.Zero(t, stuck.flush(at))
	assert.Less(t, slow.flush(at).Idle.Std(), 2*time.Second)
	assert.Greater(t, slow.flush(at).Bytes, int64(10e6))
}

func TestGrowthOfTheBinaryLogDoesNotEndTheWaitForAnAcknowledgement(t *testing.T) {
	var o Observation
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	for second := range int64(31) {
		at = at.Add(time.Second)
		o.RecordProbe(&topology.Facts{LogWritten: 1 + second*2e6, Source: topology.SourceSemiSync{Waiting: 1}}, at)
	}
	assert.Equal(t, 30*time.Second, o.Sighting("a", at).Stalled.Std())
}
