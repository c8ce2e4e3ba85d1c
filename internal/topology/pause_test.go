package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/rulecase"
)

// caseOf is a golden case, as failoverd may act on it.
func caseOf(t *testing.T, name string) (c Case) {
	t.Helper()
	rulecase.Read(t, name, &c)
	c.Chain.Mode = Auto
	return c
}

// TestPauseBlocksRoleChangesButNotSemiSyncRepairs: a rack that is moved takes the candidate with it.
func TestPauseBlocksRoleChangesButNotSemiSyncRepairs(t *testing.T) {
	for _, a := range []Action{Reform, Protect, Publish} {
		chain := Chain{Mode: Auto, Pause: &Pause{}}
		may, _ := chain.MayAct(time.Now(), a)
		assert.True(t, may, a)
		chain.Mode = Observe
		may, _ = chain.MayAct(time.Now(), a)
		assert.False(t, may, "%s, only observed", a)
	}
	for _, a := range []Action{None, Wait, Alert, Failover, Reopen, Mend, Rejoin, Quarantine, Fence, Raise, Rebuild} {
		may, why := Chain{Product: "shop", Mode: Auto, Pause: &Pause{Actor: "ann", Reason: "rack move"}}.MayAct(time.Now(), a)
		assert.False(t, may, a)
		assert.Contains(t, why, "paused by ann (rack move) until it is resumed")
	}
}

// TestPausedChainSkipsToTheFirstAllowedRepair: and never past a master that people may be at work at.
func TestPausedChainSkipsToTheFirstAllowedRepair(t *testing.T) {
	lost := func(c Case) Case { // the acker, for every watcher
		for _, v := range c.Views {
			for _, acker := range c.Chain.Ackers {
				v.Sightings[acker] = Sighting{Server: acker, Contact: Refused, Unanswered: Duration(5 * time.Second)}
			}
		}
		return c
	}
	for _, x := range []struct{ name, judged, due, paused string }{
		{"healthy/all-well", "ackers-lost", "ackers-lost", "ackers-lost"},
		{"server-errant/old-master-kept-unacknowledged-commits", "server-errant", "server-errant", "ackers-lost"},
		{"second-master/dump-slave-open", "second-master", "second-master", "second-master"},
		{"master-closed/restarted", "master-closed", "master-closed", "master-closed"},
	} {
		c := lost(caseOf(t, x.name))
		assert.EqualValues(t, x.judged, Judge(c).Rule, x.name)
		assert.EqualValues(t, x.due, c.Assess().Due().Rule, x.name)
		c.Chain.Pause = &Pause{}
		assert.EqualValues(t, x.judged, Judge(c).Rule, "%s: a pause changes nothing of what is true", x.name)
		assert.EqualValues(t, x.paused, c.Assess().Due().Rule, "%s, paused", x.name)
		c.Chain.Mode = Observe
		assert.EqualValues(t, x.judged, c.Assess().Due().Rule, "%s, only observed", x.name)
	}
}
