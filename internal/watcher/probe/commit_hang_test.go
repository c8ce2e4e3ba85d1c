package probe

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestCommitHangDurationIsMeasuredWithoutHeartbeatWrites(t *testing.T) {
	type look struct {
		second, executed, hanging, waiting int
		closed                             bool
	}
	for fact, c := range map[string]struct {
		looks []look
		want  time.Duration // at second 100
	}{
		"an idle master":             {[]look{{0, 1, 0, 0, false}, {90, 1, 0, 0, false}}, 0},
		"a busy master":              {[]look{{0, 1, 0, 3, false}, {1, 2, 0, 3, false}, {2, 3, 0, 3, false}}, 0},
		"a full disk after idleness": {[]look{{0, 1, 0, 0, false}, {65, 1, 1, 0, false}, {99, 1, 4, 0, false}}, 40 * time.Second},
		"a long statement commits":   {[]look{{0, 1, 0, 0, false}, {98, 2, 0, 0, false}, {99, 2, 1, 0, false}}, 2 * time.Second},
		"no acknowledgement":         {[]look{{0, 1, 0, 0, false}, {70, 2, 0, 1, false}, {71, 2, 0, 2, false}}, 30 * time.Second},
		"the master is then stopped": {[]look{{0, 1, 0, 0, false}, {65, 1, 1, 0, false}, {90, 2, 0, 0, true}}, 40 * time.Second},
		"the hang has ended":         {[]look{{0, 1, 0, 0, false}, {65, 1, 1, 0, false}, {90, 2, 0, 0, false}}, 0},
	} {
		var o Observation
		start := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
		for _, l := range c.looks {
			o.RecordProbe(&topology.Facts{Executed: gtidset.Must(fmt.Sprint("0a000000-0000-4000-8000-00000000000a:", l.executed)),
				HangingCommits: l.hanging, Source: topology.SourceSemiSync{Waiting: l.waiting}, ReadOnly: l.closed, SuperReadOnly: l.closed},
				start.Add(time.Duration(l.second)*time.Second))
		}
		assert.Equal(t, c.want, o.Sighting("a", start.Add(100*time.Second)).Uncommitted.Std(), fact)
	}
}

func TestLongTransactionIsNotReportedAsHangingWhileOthersCommit(t *testing.T) {
	var o Observation
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	hanging := func(executed string, old int) int {
		at = at.Add(time.Second)
		o.RecordProbe(&topology.Facts{Executed: gtidset.Must("0a000000-0000-4000-8000-00000000000a:" + executed), HangingCommits: old},
			at)
		return o.Sighting("a", at).Facts.HangingCommits
	}
	hanging("1", 0)
	assert.Zero(t, hanging("1-2", 1))
	assert.Equal(t, 1, hanging("1-2", 1))
}

func TestTimeBehindAGlobalReadLockCountsAsWithoutACommit(t *testing.T) {
	var o Observation
	start := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	probe := func(second time.Duration, lock string) time.Duration {
		o.RecordProbe(&topology.Facts{WritesHeldBy: lock}, start.Add(second*time.Second))
		return o.Sighting("a", start.Add(second*time.Second)).Uncommitted.Std()
	}
	probe(0, "")
	assert.Zero(t, probe(60, "session 7"))
	assert.Equal(t, 10*time.Second, probe(70, "session 7"))
	assert.Zero(t, probe(71, ""))
}
