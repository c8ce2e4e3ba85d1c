package watcher

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// catchUpTarget is the GTID set (owed) that a restarted acker must receive before it is trusted again. The set is the master's binary log,
// read after the restart was seen. So it includes commits that the replica acknowledged and the master has not finished.
type catchUpTarget struct {
	process string // identifies the replica's current run of mysqld
	epoch   uint64
	owed    gtidset.Set
	known   bool      // true once owed has been read from the master
	askedAt time.Time // when the master was last asked
}

// catchUpQueryInterval is how often the GTIDs that a restarted acker must receive are reread from the master, which may lose unsynced
// commits in a crash.
const catchUpQueryInterval = 2 * time.Second

// caughtUpAckers returns the restarted ackers that again have every transaction that they may have acknowledged. The map has each replica's
// mysqld process ID, by server name.
func (m *Controller) caughtUpAckers(ctx context.Context, c *topology.Assessment) map[string]string {
	var paid map[string]string
	for _, name := range c.Restarted() {
		facts, _ := c.Facts(name)
		d := m.catchUpTargets[name]
		if d.process != facts.Process || d.epoch != c.Chain.Epoch {
			d = catchUpTarget{process: facts.Process, epoch: c.Chain.Epoch}
		}
		if c.Now.Sub(d.askedAt).Abs() >= catchUpQueryInterval && c.Answers(c.Chain.Master()) && !c.Now.Before(m.quietUntil) {
			d = m.readCatchUpTarget(ctx, c, d)
		}
		if m.catchUpTargets[name] = d; d.known && facts.Held().Contains(d.owed) {
			if paid == nil {
				paid = map[string]string{}
			}
			paid[name] = d.process
		}
	}
	return paid
}

// readCatchUpTarget returns d, the GTIDs that a restarted acker must receive, updated from the master's binary log. A set that is already
// known can only shrink.
func (m *Controller) readCatchUpTarget(ctx context.Context, c *topology.Assessment, d catchUpTarget) catchUpTarget {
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
