package reach

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// delayedMaster records the commit delays that it is given.
type delayedMaster struct {
	Server
	delays []time.Duration
}

func (m *delayedMaster) SetCommitDelay(_ context.Context, d topology.CommitDelay) error {
	m.delays = append(m.delays, d.Throttle().Truncate(time.Millisecond)/time.Millisecond)
	return nil
}

func TestSwitchoverEndsItsDelayForGoodWhenSessionsBackUp(t *testing.T) {
	for name, c := range map[string]struct {
		running []int
		want    []time.Duration // in milliseconds
	}{
		"clients wait for their last answer": {[]int{60, 68, 68, 68}, []time.Duration{25, 50, 100, 130}},
		"requests arrive anyway":             {[]int{5, 9, 30, 5, 5}, []time.Duration{25, 50, 0}},
	} {
		master := new(delayedMaster)
		d := switchoverDelay{master: master, info: topology.Server{Name: "a"}, usual: 4}
		for _, running := range c.running {
			d.adjust(t.Context(), topology.Facts{Running: running}, time.Second, 0)
		}
		assert.Equal(t, c.want, master.delays, name)
		assert.Equal(t, slices.Contains(c.want, 0), d.note() == "commits at a were delayed by up to 50ms, until sessions backed up there", name)
	}
}
