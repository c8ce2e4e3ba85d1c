package watcher

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// donorEvery is how often a controller checks an unhealthy chain for a clone donor.
const donorEvery = time.Second

// trackDonor records when a clone donor was last available. An automatic restore from a backup starts only after some time without a donor.
func (m *Controller) trackDonor(c *topology.Assessment) {
	now := c.Now
	if now.Sub(m.donorSoughtAt).Abs() < donorEvery {
		return
	}
	m.donorSoughtAt = now
	if m.Status().Verdict.Action != topology.None {
		donor, _ := c.Donor("")
		if _, needed := c.AutoRestore(); needed || donor == "" {
			return
		}
	}
	m.donorAt.Store(&now)
}

// addRestoreState adds to c what only the controller knows about automatic restores. Any goroutine may call it.
func (m *Controller) addRestoreState(c *topology.Case) {
	c.Backups.NoDonorFor = topology.Duration(c.Now.Sub(*m.donorAt.Load()))
	if c.Now.Sub(m.began) < topology.RestoreRequestTTL.Std() {
		c.Backups.MayHaveOrder = true // from the leader before
	}
	c.Refilling = c.BeingRestored()
}
