package watcher

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// flowControl is a controller's state of the commit throttle at the master. It is not replicated: a new leader removes every throttle and
// starts again.
type flowControl struct {
	topology.Flow
	epoch    uint64 // the chain's epoch when Flow was started
	paced    string // the candidate at that time
	meter    topology.SlowdownMeter
	queue    topology.Queue
	backedUp bool                 // sessions have backed up at the master a moment ago
	server   string               // the server that this controller has throttled, or ""
	set      topology.CommitDelay // the commit delay that was set there
}

// applyFlowControl throttles the master's commits so that the failover candidate keeps up. Even in observe mode, it removes throttles that
// are not needed. During a switchover it does not touch the throttle until the master is read-only, because the switchover controls it.
// open is the plan in progress, or nil.
func (m *Controller) applyFlowControl(ctx context.Context, c *topology.Assessment, open *promote.Progress) {
	if open != nil && open.Plan.Kind.Promotes() && !open.Opened() && !open.Undoing {
		m.flow.Flow = topology.Flow{}
		return
	}
	candidate, age := c.PacedCandidate()
	if m.sessionsBackedUp(c) {
		candidate = nil
	}
	if seat, _ := c.Chain.At(topology.Candidate); candidate == nil || m.flow.epoch != c.Chain.Epoch || m.flow.paced != seat.Name {
		m.flow.Flow, m.flow.epoch, m.flow.paced = topology.Flow{}, c.Chain.Epoch, seat.Name
	}
	if stuck := m.flow.Stuck; candidate != nil {
		m.flow.Observe(candidate, c.Now.Add(-age.Std()), c.Chain.InForce().MaxApplyLag.Std())
		if m.flow.Stuck && !stuck {
			m.logEvent("flow control gives up", true, "why", "the candidate executes nothing")
		}
	}
	if c.Chain.InForce().MaxApplyLag > 0 {
		measured := m.flow.meter.Observe(c, &m.flow.Flow)
		measured.BackedUp = m.flow.backedUp
		m.slowdown.Store(&measured)
	} else {
		m.flow.meter = topology.SlowdownMeter{}
		m.slowdown.Store(nil)
	}
	for _, s := range c.Chain.Servers {
		facts, _ := c.Facts(s.Name)
		switch {
		case facts == nil || !c.Answers(s.Name):
		case s.Seat == topology.Master && m.flow.Delay > 0:
			if facts.CommitDelay.Throttle() == 0 { // somebody who cannot hear this leader may have ended it
				m.flow.set = topology.CommitDelay{}
			}
			m.throttle(ctx, c.Chain, s, s.CommitDelay.Throttled(m.flow.Delay))
		case facts.CommitDelay.Throttle() > 0 || m.flow.server == s.Name:
			m.unthrottle(ctx, c.Chain, s)
		}
	}
}

// sessionsBackedUp reports whether flow control must pause, because its delay has made sessions back up at the master.
func (m *Controller) sessionsBackedUp(c *topology.Assessment) bool {
	master, _ := c.Facts(c.Chain.Master())
	was := m.flow.backedUp
	if c.Chain.InForce().MaxApplyLag == 0 {
		m.flow.queue, master = topology.Queue{}, nil
	}
	m.flow.backedUp = m.flow.queue.Observe(master, c.Now)
	if m.flow.backedUp && !was {
		m.logEvent("flow control gives up", true, "why", "sessions back up at the master", "for", topology.QueuePause)
	}
	return m.flow.backedUp
}

// addSlowdown adds to c what this controller has measured while it delayed commits. Any goroutine may call it.
func (m *Controller) addSlowdown(c *topology.Case) {
	if measured := m.slowdown.Load(); measured != nil {
		c.Slowdown = *measured
	}
}

// throttle sets the master's commit delay, unless this controller has already set the same one. After an error the next tick retries.
func (m *Controller) throttle(ctx context.Context, chain topology.Chain, master topology.Server, setting topology.CommitDelay) {
	if m.flow.server == "" {
		m.logEvent("commits delayed", false, "server", master.Name, "maxApplyLag", chain.InForce().MaxApplyLag)
	} else if m.flow.server == master.Name && m.flow.set == setting {
		return
	}
	m.flow.server, m.flow.set = master.Name, topology.CommitDelay{}
	if m.env.World(chain).Server(master).SetCommitDelay(ctx, setting) == nil { // else the next tick tries again
		m.flow.set = setting
	}
}

// unthrottle ends failoverd's throttling of a server's commits: it restores the group commit delay that the operator configured.
func (m *Controller) unthrottle(ctx context.Context, chain topology.Chain, s topology.Server) {
	if m.env.World(chain).Server(s).SetCommitDelay(ctx, s.CommitDelay) == nil && m.flow.server == s.Name {
		m.flow.server = ""
		m.logEvent("commits no longer delayed", false, "server", s.Name)
	}
}

// Resign removes this controller's commit throttle when its leadership ends, because no new leader may come for long. It uses an existing
// session, and changes nothing that the next leader relies on. Only Tick's goroutine may call it.
func (m *Controller) Resign(ctx context.Context) {
	p, known := m.env.Product(m.product)
	name := m.flow.server
	if p.Open != nil && p.Open.Plan.Kind == promote.Switchover && !p.Open.Opened() {
		name = p.Open.Plan.From
	}
	if s, ok := p.Chain.Server(name); known && ok {
		m.unthrottle(ctx, p.Chain, s)
	}
}

// throttleTickInterval is the longest time between two ticks while commits are delayed.
const throttleTickInterval = 250 * time.Millisecond
