package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlySessionsThatBackUpUnderADelayPauseFlowControl(t *testing.T) {
	delay := CommitDelay{}.Throttled(50 * time.Millisecond)
	for name, c := range map[string]struct {
		before []int // the running sessions at each probe without a delay
		under  Facts
		want   bool
	}{
		"requests queue at a hot row":             {[]int{4, 5}, Facts{Running: 40, CommitDelay: delay}, true},
		"a pool of ten is used up":                {[]int{4, 4}, Facts{Running: 14, CommitDelay: delay}, true},
		"a job and the write probes wait":         {[]int{4, 5}, Facts{Running: 9, CommitDelay: delay}, false},
		"64 clients wait for their last answer":   {[]int{50, 12}, Facts{Running: 68, CommitDelay: delay}, false},
		"a peak of an earlier minute is no limit": {[]int{90, 4, 4, 4, 4}, Facts{Running: 40, CommitDelay: delay}, true},
		"they queue without a delay":              {[]int{4, 5}, Facts{Running: 400}, false},
		"they queue under a person's delay":       {[]int{4, 5}, Facts{Running: 400, CommitDelay: CommitDelay{Micros: 50000}}, false},
		"a new leader finds an old delay":         {nil, Facts{Running: 68, CommitDelay: delay}, false},
	} {
		q, now := Queue{}, time.Now()
		for _, running := range c.before {
			assert.False(t, q.Observe(&Facts{Running: running}, now), name)
			now = now.Add(time.Second)
		}
		assert.Equal(t, c.want, q.Observe(&c.under, now), name)
		assert.Equal(t, c.want, q.Observe(&Facts{Running: 4}, now.Add(QueuePause-time.Second)), name)
		assert.False(t, q.Observe(nil, now.Add(QueuePause)), name)
	}
}
