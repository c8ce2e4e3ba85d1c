package sim

import (
	"context"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Burn implements reach.Server.
func (c *control) Burn(ctx context.Context, set gtidset.Set) error {
	return c.change(ctx, "burn", func(r *request) {
		if c.s.disk.stuck || c.s.offline {
			return
		}
		c.s.logBaton(set)
		had := len(c.s.binlog) // no nudge follows a baton
		c.s.burnedAhead = c.s.burnedAhead.Union(set.Minus(c.s.logged.gtids(vec{})))
		for origin := range uuids {
			c.s.logBurned(int8(origin))
		}
		if len(c.s.binlog) > had && (c.s.sourceSync || c.w.pair == nil) { // an acker that holds them already is never sent them
			c.s.logOwn(&write{over: true}, noContent)
		}
		c.s.waitExecuted(vecOf(set).common(c.s.logged), controlTimeout/2, r.reply)
	})
}

// BurnAtStandby implements reach.Server.
func (c *control) BurnAtStandby(ctx context.Context, set gtidset.Set) error {
	if c.w.pair == nil {
		c.w.fail("%s burns as a standby, but has no peer", c.s.info.Name)
	}
	return c.Burn(ctx, set)
}

// logBurned logs the burned GTID that follows an origin's last transaction, if there is one.
func (s *server) logBurned(origin int8) {
	if s.burnedAhead.Empty() {
		return
	}
	t := txn{origin: origin, n: s.logged[origin] + 1}
	if gtid := gtidset.Span(uuids[origin], int64(t.n), int64(t.n)); s.burnedAhead.Contains(gtid) {
		s.burnedAhead = s.burnedAhead.Minus(gtid)
		s.log(t, &write{over: true})
	}
}

// SkipGTIDs implements reach.Server.
func (c *control) SkipGTIDs(ctx context.Context, set gtidset.Set) error {
	return c.change(ctx, "skip GTIDs", func(r *request) {
		s := c.s
		for origin, last := range vecOf(set) {
			for s.logged[origin] < last {
				t := txn{origin: int8(origin), n: s.logged[origin] + 1}
				s.data.add(t)
				s.logged.add(t)
				s.executed.add(t)
				s.purged.add(t)
			}
		}
		r.reply(nil)
	})
}

// Nudge implements reach.Server.
func (c *control) Nudge(ctx context.Context) error {
	return c.change(ctx, "nudge", func(r *request) {
		if c.s.disk.stuck {
			return
		}
		if c.w.standby() && c.s.closed && c.w.raft.leader == c.watcher {
			c.w.fail("%s committed a GTID of its own at a standby", c.s.info.Name)
		}
		if !c.s.closed && !c.s.offline {
			t := c.s.nextTxn(noContent)
			c.s.w.given(c.s, t)
			c.s.log(t, &write{over: true})
			c.s.waitExecuted(c.s.logged, controlTimeout/2, r.reply)
			return
		}
		r.reply(nil)
	})
}
