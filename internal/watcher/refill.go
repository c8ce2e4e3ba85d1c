package watcher

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// donorEvery is how often a controller looks for a donor in a chain that is not healthy.
const donorEvery = time.Second

// noteDonor keeps the time at which a server could last have been cloned. The rule server-refill waits for a while after it.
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

// measureBackups adds to a case what only the controller knows about automatic restores. Any goroutine may ask.
func (m *Controller) measureBackups(c *topology.Case) {
	c.Backups.NoDonorFor = topology.Duration(c.Now.Sub(*m.donorAt.Load()))
	if c.Now.Sub(m.began) < topology.RestoreOrderLasts.Std() {
		c.Backups.MayHaveOrder = true // from the leader before
	}
	c.Refilling = c.BeingRestored()
}
