package sim

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// cloning is a CLONE INSTANCE that a server received.
type cloning struct {
	s, donor  *server
	donorBoot int
	donorAt   vec // what the donor had executed a moment ago
	state     string
	err       string
	begun     time.Duration
	until     time.Duration
	dropped   bool
	// own is the latest of the server's own transactions when the copy was ordered. The server was closed, so only a
	// person who opens it can add more before its data is replaced.
	own int32
	// agreed says that a person knew what was at stake.
	agreed bool
	// ordered says that a person asked for it, and toldOfOwn that this person knew of data that only the server has.
	ordered, toldOfOwn bool
	masterRows         int // the master's drift.oldRows at the time of the order
}

var errOpen = errors.New("the server is writable")

// Clone implements reach.Server.
func (c *control) Clone(ctx context.Context, donor topology.Server) error {
	return c.change(ctx, "clone", func(r *request) {
		s := c.s
		switch {
		case s.clone != nil && s.clone.state == topology.CloneInProgress:
			r.reply(nil)
		case !s.closed:
			r.reply(errOpen)
		default:
			d := c.w.byName(donor.Name)
			if s.link != nil {
				s.link.stopIO()
			}
			s.clone = &cloning{agreed: c.w.agreed(), s: s, donor: d, donorBoot: d.boot, state: topology.CloneInProgress, begun: c.w.now,
				own: s.logged[s.origin], until: c.w.now + c.w.between(time.Second, 8*time.Second)}
			s.clone.noteOrder()
			s.clone.later(c.w.between(20*time.Millisecond, 500*time.Millisecond))
			r.reply(nil)
		}
	})
}

// ForeignTables implements reach.Server.
func (c *control) ForeignTables(ctx context.Context) (tables []string, err error) {
	err = c.call(ctx, "look for tables", probe.StatusProbeTimeout, func(r *request) {
		tables = c.s.facts().ForeignTables
		r.reply(nil)
	})
	return tables, err
}

// noteOrder remembers on whose word the clone begins.
func (c *cloning) noteOrder() {
	w := c.s.w
	if w.raft == nil || w.product().Open == nil {
		return
	}
	plan := w.product().Open.Plan
	c.ordered, c.toldOfOwn, c.masterRows = plan.Rule == topology.RuleOperator, plan.Loss != nil && plan.Loss.Own, w.masterNow().oldRows
}

func (c *cloning) facts() *topology.Clone {
	// One that failed before it dropped anything does not hide that an earlier one had: the GTID set is empty.
	emptied := c.dropped && c.state != topology.CloneCompleted || c.s.hollow && c.state == topology.CloneFailed
	return &topology.Clone{State: c.state, Source: c.donor.addr, Error: c.err, Begun: c.begun.String(), Emptied: emptied}
}

func (c *cloning) fail(why string) { c.state, c.err = topology.CloneFailed, why }

func (c *cloning) later(d time.Duration) {
	c.s.w.serverAfter(c.s, d, func() {
		if c.s.clone == c && c.state == topology.CloneInProgress {
			c.copy()
		}
	})
}

// copy goes on: first the old data goes, then the new comes, then the server restarts.
func (c *cloning) copy() {
	s, d, w := c.s, c.donor, c.s.w
	switch {
	case !d.up() || d.boot != c.donorBoot || w.isCut(d.node(), s.node()) || w.isCut(s.node(), d.node()):
		c.fail("error 3862: the donor is away")
		w.note("clone failed", s.id, d.id, b2i(c.dropped))
	case s.disk.stuck:
		c.later(time.Second)
	case d.hollow:
		c.fail("error 3862: the donor has no data")
	case !c.dropped:
		w.droppedData(s)
		c.dropped, s.hollow = true, true
		c.later(w.between(50*time.Millisecond, 500*time.Millisecond))
	case w.now < c.until, len(d.waiting) > 0 && d.executed == c.donorAt: // CLONE waits for the donor's open commits
		c.donorAt = d.executed
		c.later(500 * time.Millisecond)
	default:
		w.note("cloned", s.id, d.id, 0)
		c.state = topology.CloneCompleted
		executed, link := d.executed, d.link
		s.end(false)
		w.unused(s)
		s.install(d)
		if link != nil {
			s.link = newLink(s, link.source)
			s.link.base, s.link.received = executed, executed
		}
		if !s.staysDown {
			w.after(w.between(time.Second, 3*time.Second), s.start)
		}
	}
}

// install replaces all data by a copy.
func (s *server) install(d *server) {
	s.hollow, s.blank, s.bootsOpen, s.badRow, s.damaged = false, false, false, "", d.damaged
	s.binlog, s.waiting, s.link = nil, nil, nil
	s.oldRows, s.ownTable, s.copied = d.oldRows, d.ownTable, true
	s.lacksRows, s.inheritsLack = d.lacksRows, d.lacksRows
	if s.feed = nil; d.feed != nil {
		s.feed = newLink(s, d.feed.source)
	}
	if d.link != nil {
		s.delay = d.delay // the table with the options of the link is copied too
	}
	s.logged, s.executed, s.purged, s.engine = d.executed, d.executed, d.executed, d.executed
	s.file, s.cutOff, s.kept = 0, gtidset.Set{}, gtidset.Set{}
	s.data, s.awake, s.burnedAhead = d.data.of(d.executed), d.awake, d.burnedAhead
	s.w.saved[s.id] = gtidset.Set{} // it is of the data that was there
}
