package watcher

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// donorEvery is how often a controller checks an unhealthy chain for a clone donor.
const donorEvery = time.Second

// noteDonor records when a clone donor was last available. The rule server-refill restores a backup only some time after that.
func (m *Controller) noteDonor(c *topology.Assessment) {
	now := c.Now
	if now.Sub(m.donorSoughtAt).Abs() < donorEvery {
		return
	}
	m.donorSoughtAt = now
	if m.Status().Verdict.Action != topology.None {
		donor, _ := c.Donor("")
		if _, needed := c.Refill(); needed || donor == "" {
			return
		}
	}
	m.donorAt.Store(&now)
}

// measureBackups adds to c what only the controller knows about automatic restores. Any goroutine may call it.
func (m *Controller) measureBackups(c *topology.Case) {
	c.Backups.NoDonorFor = topology.Duration(c.Now.Sub(*m.donorAt.Load()))
	if c.Now.Sub(m.began) < topology.RestoreOrderLasts.Std() {
		c.Backups.MayHaveOrder = true // from the leader before
	}
	c.Refilling = c.BeingRestored()
}
