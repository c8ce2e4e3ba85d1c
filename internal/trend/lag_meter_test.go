package trend

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// No applier knows of these lags: the transactions were not received, or it is stopped.
func TestReaderLeavesByTheLagThatStatusShows(t *testing.T) {
	var c topology.Case
	rulecase.Read(t, "healthy/all-well", &c)
	var meter LagMeter
	var shown Chain
	const start = 1000
	master := start
	// pass lets the master commit once a second. has returns how much a replica has executed.
	pass := func(seconds int, has func(server string) int) {
		for range seconds {
			master, c.Now = master+1, c.Now.Add(time.Second)
			for _, v := range c.Views {
				for name, s := range v.Sightings {
					if s.Facts == nil {
						continue
					}
					n := master
					if name != "a" {
						n = has(name)
					}
					var err error
					s.Facts.Executed, err = gtidset.Parse(fmt.Sprintf("%s:1-%d", c.Chain.Servers[0].UUID, n))
					require.NoError(t, err)
				}
			}
			seen := c.Assess()
			seen.MeasuredLags = meter.Measure(seen)
			shown.Record(c.Chain, c.Views[0], c.Now)
			c.Chain.Stale, c.MeasuredLags = seen.Stale(), seen.MeasuredLags
		}
	}
	behind := func(n int) func(string) int { return func(string) int { return master - n } }
	standing := func(server string) int {
		if server == "d" {
			return master
		}
		return start + 100
	}
	pass(100, behind(1))
	pass(299, standing)
	assert.Empty(t, c.Chain.Stale)
	pass(4, standing)
	assert.Equal(t, []string{"b", "c"}, c.Chain.Stale, "the candidate, and the slave below it")
	lag, tooLong := c.Assess().ReaderLag("c")
	assert.True(t, tooLong)
	assert.InDelta(t, shown.Lag("c", c.Now).Age.Seconds(), lag.Std().Seconds(), 1)
	meter = LagMeter{}
	pass(2, standing)
	assert.Equal(t, []string{"b", "c"}, c.Chain.Stale, "a new leader does not know the lag yet")
	pass(3, behind(0))
	assert.Empty(t, c.Chain.Stale)
}
