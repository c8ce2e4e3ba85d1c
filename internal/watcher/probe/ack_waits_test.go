package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// counted returns the facts of a writable master with semi-sync on and these counters.
func counted(passed, waited, requests, fallbacks int64) topology.Facts {
	return topology.Facts{Process: "1@1", Source: topology.SourceSemiSync{Enabled: true, On: true},
		AckCounts: topology.AckCounts{Passed: passed, Waited: waited, Requests: requests, Fallbacks: fallbacks}}
}

func TestCountersShowWhetherCommitsWait(t *testing.T) {
	type probes = []topology.Facts
	first := counted(100, 90, 100, 0)
	restarted := counted(200, 90, 100, 0)
	restarted.Process = "2@2"
	off := topology.Facts{Process: "1@1", AckCounts: first.AckCounts}
	replica := topology.Facts{Process: "1@1", ReadOnly: true, Link: &topology.Link{}}
	closed := topology.Facts{Process: "2@2", ReadOnly: true}
	for name, c := range map[string]struct {
		later            probes
		bypassed, lapsed bool
	}{
		"an idle master":                           {later: probes{first, first}},
		"a busy master":                            {later: probes{counted(900, 700, 1000, 0)}},
		"a slow disk, whose acks come before":      {later: probes{counted(105, 90, 105, 0), counted(109, 90, 110, 0)}},
		"two groups that were acknowledged before": {later: probes{counted(101, 90, 100, 0), counted(102, 90, 100, 0)}},
		"a new acker that has the commits already": {later: probes{counted(105, 91, 100, 0)}},
		"counters of another run":                  {later: probes{restarted}},
		"counters that were reset":                 {later: probes{counted(5, 0, 0, 0)}},
		"a replica before its promotion":           {later: probes{replica, counted(100, 90, 100, 0)}},
		"many commits without a request":           {later: probes{counted(150, 90, 100, 0)}, bypassed: true, lapsed: true},
		"three slow commits without a request": {
			later: probes{counted(101, 90, 100, 0), counted(102, 90, 100, 0), counted(103, 90, 100, 0)}, bypassed: true, lapsed: true},
		"and then none":               {later: probes{counted(150, 90, 100, 0), counted(150, 90, 100, 0)}, bypassed: true, lapsed: true},
		"off and on, and none since":  {later: probes{counted(150, 90, 100, 0), counted(150, 90, 100, 1)}, lapsed: true},
		"off and on, and one waits":   {later: probes{counted(150, 90, 100, 1), counted(150, 90, 101, 1)}, lapsed: true},
		"off and on, and one was let": {later: probes{counted(150, 90, 100, 1), counted(151, 91, 101, 1)}},
		"a restart":                   {later: probes{counted(150, 90, 100, 0), closed}, bypassed: true, lapsed: true},
		"and then it is opened":       {later: probes{counted(150, 90, 100, 0), closed, restarted}, lapsed: true},
		"or it becomes a replica":     {later: probes{counted(150, 90, 100, 0), replica}, lapsed: true},
		"seen off, and on again":      {later: probes{off, first}, lapsed: true},
	} {
		t.Run(name, func(t *testing.T) {
			var o Observation
			now := time.Unix(0, 0)
			for _, facts := range append(probes{first}, c.later...) {
				now = now.Add(time.Second)
				o.RecordProbe(&facts, now)
			}

			seen := o.Sighting("db1", now).Facts
			assert.Equal(t, c.bypassed, seen.Source.Bypassed, "bypassed")
			assert.Equal(t, c.lapsed, seen.Source.Lapsed, "lapsed")
			assert.Zero(t, seen.AckCounts, "the counters stay in the prober")
		})
	}
}

func TestMoreCommitsThanRequestsBringTheNextProbeForward(t *testing.T) {
	var o Observation
	now := time.Unix(0, 0)
	isDueSoonAfter := func(facts topology.Facts) bool {
		now = now.Add(time.Second)
		o.RecordProbe(&facts, now)
		return o.ProbeDue(now.Add(stalledProbeInterval), time.Second)
	}

	assert.False(t, isDueSoonAfter(counted(100, 90, 100, 0)))
	assert.False(t, isDueSoonAfter(counted(201, 190, 200, 0)), "one commit may be counted before its request")
	assert.True(t, isDueSoonAfter(counted(300, 240, 250, 0)), "commits may have stopped waiting halfway")
	assert.True(t, isDueSoonAfter(counted(301, 240, 250, 0)))
	assert.False(t, isDueSoonAfter(counted(301, 240, 250, 0)), "an idle master is not probed faster")
}

// A large fleet's controller ticks once a second, which would be too late for the two seconds of GUARANTEES.md.
func TestCommitsThatStopWaitingWakeTheControllerInTime(t *testing.T) {
	const commitEvery = 50 * time.Millisecond
	const commitsUntilFound = int64(1600 * time.Millisecond / commitEvery)
	for waited := int64(60); waited < 85; waited++ { // each moment between two status probes
		watching(t, func(t *testing.T, s *serverProber, probe *fakeProbe, woken func() int) {
			commit := func(passed int64) {
				asked := min(passed, waited)
				probe.show(counted(passed, asked, asked, 0))
				time.Sleep(commitEvery)
				synctest.Wait()
			}
			for passed := range waited {
				commit(passed + 1)
			}
			before := woken()

			for unasked := range commitsUntilFound {
				commit(waited + unasked + 1)
			}

			assert.True(t, s.sighting().Facts.Source.Bypassed, "after %d commits that waited", waited)
			assert.Equal(t, before+1, woken(), "after %d commits that waited", waited)
		})
	}
}
