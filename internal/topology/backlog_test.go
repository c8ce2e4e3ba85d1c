package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestBacklogMeasuresTheAgeOfUnreceivedWrites(t *testing.T) {
	var b Backlog
	start := time.Unix(1000, 0)
	heed := func(seconds int, master, held int64) time.Duration {
		return b.Observe(gtidset.Span(uuidOf(0), 1, master), start.Add(time.Duration(seconds)*time.Second),
			gtidset.Span(uuidOf(0), 1, held)).Std()
	}
	assert.Zero(t, heed(0, 100, 90), "nothing is known from before")
	assert.Equal(t, time.Second, heed(1, 200, 190), "under load it is always a little behind")
	assert.Equal(t, time.Second, heed(2, 300, 290))
	assert.Equal(t, 60*time.Second, heed(61, 900, 290), "it receives nothing")
	assert.Equal(t, 61*time.Second, heed(62, 900, 299))
	assert.Equal(t, 60*time.Second, heed(62, 900, 300), "all that the master had at the third look")
	assert.Zero(t, heed(62, 900, 900), "it caught up while the master was away")
	assert.Zero(t, heed(7200, 900, 900), "nobody writes")
}

func TestBacklogsAreTrackedOnlyWithAsyncDurability(t *testing.T) {
	c := caseOf(t, "healthy/async-by-choice")
	var b Backlogs
	now := time.Unix(1000, 0)
	v := c.Views[0]
	b.Observe(c.Chain, v, now)
	master := *v.Sightings["a"].Facts
	master.Executed = master.Executed.Union(gtidset.Span(uuidOf(0), 1, 100_000))
	s := v.Sightings["a"]
	s.Facts = &master
	v.Sightings["a"] = s
	b.Observe(c.Chain, v, now.Add(time.Hour))
	assert.Equal(t, Duration(time.Hour), v.Sightings["b"].Lacks)
	b.Observe(c.Chain.Promoted("b", Out, ""), v, now.Add(2*time.Hour))
	assert.Zero(t, v.Sightings["a"].Lacks, "another master, another measure")
}

func TestAsyncFailoverIsAutomaticOnlyWithinMaxLoss(t *testing.T) {
	verdict := func(change func(*Case)) string {
		c := caseOf(t, "master-dead-far-behind/nothing-received-for-hours")
		change(&c)
		return string(Judge(c).Rule)
	}
	lacks := func(name string, d time.Duration, watchers int) func(*Case) {
		return func(c *Case) {
			for _, v := range c.Views[:watchers] {
				s := v.Sightings[name]
				s.Lacks = Duration(d)
				v.Sightings[name] = s
			}
		}
	}
	assert.Equal(t, "master-dead", verdict(lacks("d", time.Second, 3)), "the dump slave feeds the candidate")
	assert.Equal(t, "master-dead", verdict(lacks("b", 0, 1)), "a watcher that was cut off from it says nothing")
	assert.Equal(t, "master-dead", verdict(func(c *Case) { c.Chain.Policy.MaxLoss = Duration(3 * time.Hour) }))
	assert.Equal(t, "master-dead-far-behind", verdict(func(c *Case) { c.Chain.Policy.MaxLoss = Duration(2 * time.Hour) }))
}
