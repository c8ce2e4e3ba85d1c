package sim

import (
	"context"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// setUpLoad draws what a busy chain has. No relay log is synced in half of the worlds, nor where the candidate lags. A fifth has flow
// control.
func (w *World) setUpLoad(seed uint64) {
	w.unsynced = w.opts.Unsynced || (seed/2%2 == 1 || w.opts.Scenario == "" && drawsLag(seed)) && w.opts.Break != BreakSync
	if w.opts.FlowControl || seed%5 == 0 {
		w.maxApplyLag = topology.Duration(time.Second)
	}
}

var (
	syncedSettings   = settingsWith("1", "1", "1")
	unsyncedSettings = settingsWith("10000", "1", "1")
	relaxedSettings  = settingsWith("10000", "0", "2")
)

func settingsWith(relayLog, binlog, redoLog string) map[string]string {
	return map[string]string{"sync_relay_log": relayLog, "sync_binlog": binlog, "innodb_flush_log_at_trx_commit": redoLog,
		"replica_net_timeout": strconv.Itoa(int(netTimeout.Seconds()))}
}

func (s *server) settings() map[string]string {
	switch {
	case s.relaxed:
		return relaxedSettings
	case s.w.unsynced:
		return unsyncedSettings
	}
	return syncedSettings
}

func (s *server) process() string { return strconv.Itoa(s.boot) }

// losePower takes what was not synced. A server that committed without syncs may have GTIDs without their rows afterwards.
func (s *server) losePower() {
	if l := s.link; l != nil && (s.w.unsynced || s.w.opts.Break == BreakSync) {
		s.forgot = s.forgot.union(l.received)
		l.forgetTail()
	}
	s.damaged = s.damaged || s.unflushed
}

// had says that a transaction is at the server, or was until a power loss that failoverd has to reckon with.
func (s *server) had(t txn) bool { return s.holds(t) || s.w.unsynced && s.forgot.has(t) }

// vouches says that the journal counts on the server's relay log.
func (w *World) vouches(info topology.Server) bool {
	s := w.byName(info.Name)
	return info.Vouches(topology.Facts{Process: s.process(), Settings: s.settings()})
}

// waitsForPerson says that the master is away or without its data, and that no failover may be automatic: an acker has
// restarted since it was last seen level, or a server did while it was relaxed.
func (w *World) waitsForPerson() bool {
	chain := w.product().Chain
	if m := w.masterNow(); m.up() && !m.blank {
		return false
	}
	for _, info := range chain.Servers {
		if chain.IsAcker(info.Name) && !w.vouches(info) || w.unsynced && info.Doubt != nil && len(w.byName(info.Name).partial) == 0 {
			return true
		}
	}
	return false
}

// acceptLoss is called when a server is opened on a person's word. What was on the master's destroyed disk and in the
// memory of an acker that lost its power is gone, and nothing else.
func (w *World) acceptLoss(s *server) {
	if !w.unsynced || !w.agreed() {
		return
	}
	if plan := w.product().Open.Plan; plan.From == "" || !w.byName(plan.From).blank || len(plan.Loss.Restarted)+len(plan.Loss.Absent) == 0 {
		return
	}
	w.oracle.acked = w.oracle.acked.common(s.executed)
	for _, x := range w.writes {
		x.promised = x.promised && s.executed.has(x.t)
	}
}

// checkDurable is called when a server is opened.
func (w *World) checkDurable(s *server) {
	if s.relaxed || s.unflushed {
		w.fail("%s was opened while it does not sync its commits", s.info.Name)
	}
	if s.damaged && !w.agreed() {
		w.fail("%s was opened, and had lost its power while it did not sync its commits", s.info.Name)
	}
}

// checkUnthrottled: a throttle ends with its reason, and so do relaxed syncs.
func (w *World) checkUnthrottled() {
	for _, s := range w.servers {
		if s.up() && !s.doomed && (s.commitDelay != topology.CommitDelay{} || s.relaxed) {
			w.fail("%s is left with the commit delay %v, relaxed: %v", s.info.Name, s.commitDelay, s.relaxed)
		}
	}
}

// Logged implements reach.Server.
func (c *control) Logged(ctx context.Context) (uuid string, logged gtidset.Set, err error) {
	var theirs string
	var all vec
	err = c.call(ctx, "logged", time.Second, func(r *request) {
		theirs, all = uuids[c.s.origin], c.s.logged
		r.reply(nil)
	})
	if err != nil {
		return "", logged, err
	}
	return theirs, all.gtids(vec{}), nil
}

// SetCommitDelay implements reach.Server. Clients here write at their own pace all the same.
func (c *control) SetCommitDelay(ctx context.Context, d topology.CommitDelay) error {
	return c.call(ctx, "commit delay", controlTimeout/8, func(r *request) {
		c.w.note("commit delay", c.s.id, d.Micros, 0)
		if d.Throttle() > topology.MaxThrottle+time.Millisecond {
			c.w.fail("commits at %s are delayed by %s", c.s.info.Name, d.Throttle())
		}
		c.w.stats.Throttles += b2i(d.Throttle() > 0 && c.s.commitDelay.Throttle() == 0)
		c.s.commitDelay = d
		r.reply(nil)
	})
}

// SetSyncs implements reach.Server. Its intent is the journal's record of the server, with or without a plan.
func (c *control) SetSyncs(ctx context.Context, on bool) error {
	return c.call(ctx, onOff("syncs", on), controlTimeout/4, func(r *request) {
		s := c.s
		c.w.note(onOff("syncs", on), s.id, c.owner, 0)
		switch {
		case on:
			s.relaxed = false
		case s.closed && c.watcher != nil && !c.w.isRelaxed(s):
			c.w.fail("%s skips its syncs, and the journal does not know", s.info.Name)
		case s.closed && c.w.far != nil && c.w.product().Open == nil:
			c.w.fail("%s skips its syncs, and a peer may copy it", s.info.Name)
		case s.closed:
			s.relaxed = true
			c.w.stats.Relaxed++
			c.w.stats.RelaxedLagging += b2i(c.watcher != nil && c.w.product().Open == nil)
		}
		r.reply(nil)
	})
}

// FlushLogs implements reach.Server.
func (c *control) FlushLogs(ctx context.Context) error {
	return c.change(ctx, "flush logs", func(r *request) {
		if c.s.disk.stuck {
			return // and the time runs out
		}
		c.s.unflushed = false
		r.reply(nil)
	})
}

// appliesSlowly: the candidate gets on, more slowly than clients write.
func appliesSlowly(w *World) func() {
	s := w.servers[1]
	s.applyTakes = w.between(60*time.Millisecond, 300*time.Millisecond)
	return func() { s.applyTakes = 0 }
}

// behindThenDead: the candidate has much to execute when the master dies, and may lose its power before it is done.
func behindThenDead(w *World) func() {
	s, mend := w.servers[1], appliesSlowly(w)
	w.story(func(t *story) {
		t.wait(w.between(2*time.Second, 8*time.Second))
		m := w.masterNow()
		candidate, _ := w.product().Chain.At(topology.Candidate)
		t.breaks("the master dies", func() { m.kill(false) })
		if w.chance(4) {
			t.wait(w.between(0, 2*time.Second))
			t.breaks("the candidate loses its power", func() { s.kill(true) })
			t.wait(w.between(0, 3*time.Second))
			t.breaks("it is back", s.start)
		}
		t.served(patchy, "the master died while the candidate was behind")
		if open := w.product().Open; w.alone && candidate.Name == s.info.Name && w.masterNow() == w.servers[2] && s.boot == 0 &&
			(open == nil || open.Plan.Kind != promote.Failover) {
			w.fail("the candidate was given up while it advanced")
		}
		mend()
	})
	return nil
}

// powerLostInTurn: the acker loses its power with writes that only it and the master have, and the master a moment later.
func powerLostInTurn(w *World) func() {
	m, s := w.masterNow(), w.servers[1]
	s.slowUntil = w.now + 4*time.Second
	heal := w.cutPairs(m.node(), []int{w.servers[2].node(), w.servers[3].node()}, 0)
	w.story(func(t *story) {
		t.wait(w.between(300*time.Millisecond, 2*time.Second))
		t.breaks("the acker loses its power", func() { s.kill(true) })
		t.wait(w.between(0, 300*time.Millisecond))
		t.breaks("the master loses its power", func() { m.kill(true); heal() })
		first, second := s, m
		if w.chance(3) {
			first, second = m, s
		}
		t.wait(w.between(0, 3*time.Second))
		t.breaks(first.info.Name+" is back", first.start)
		t.wait(w.between(time.Second, 8*time.Second))
		t.breaks(second.info.Name+" is back", second.start)
		t.served(soon, "master and acker had lost their power")
	})
	return nil
}
