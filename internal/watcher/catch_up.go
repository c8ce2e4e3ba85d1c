package watcher

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// debt is the GTID set that a restarted semi-sync replica must receive before it is trusted again: all that the master had logged
// after the new process was seen. That includes commits which the old process acknowledged and the master has not finished.
type debt struct {
	process string
	epoch   uint64
	owed    topology.GTIDSet
	known   bool
	askedAt time.Time
}

// debtEvery is how often a restarted replica's catch-up target is reread from the master, which may lose unsynced commits in a
// crash.
const debtEvery = 2 * time.Second

// caughtUp returns the restarted semi-sync replicas that have received their catch-up target: the mysqld process, by server name.
func (m *Controller) caughtUp(ctx context.Context, c *topology.Assessment) map[string]string {
	var paid map[string]string
	for _, name := range c.Restarted() {
		facts, _ := c.Facts(name)
		d := m.debts[name]
		if d.process != facts.Process || d.epoch != c.Chain.Epoch {
			d = debt{process: facts.Process, epoch: c.Chain.Epoch}
		}
		if c.Now.Sub(d.askedAt).Abs() >= debtEvery && c.Answers(c.Chain.Master()) && !c.Now.Before(m.quietUntil) {
			d = m.askDebt(ctx, c, d)
		}
		if m.debts[name] = d; d.known && facts.Held().Contains(d.owed) {
			if paid == nil {
				paid = map[string]string{}
			}
			paid[name] = d.process
		}
	}
	return paid
}

func (m *Controller) askDebt(ctx context.Context, c *topology.Assessment, d debt) debt {
	master, _ := c.Chain.At(topology.Master)
	if master.UUID == "" { // the journal hears of it in this tick
		return d
	}
	uuid, logged, err := m.env.World(c.Chain).Server(master).Logged(ctx)
	if d.askedAt = m.env.Now(); err != nil || !c.Chain.IsMastersLog(uuid, logged) {
		return d
	}
	if d.known {
		logged = logged.Common(d.owed)
	}
	d.owed, d.known = logged, true
	return d
}
