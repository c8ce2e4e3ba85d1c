package sim

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Follow implements reach.Server.
func (c *control) Follow(ctx context.Context, source topology.Server, _ topology.LinkTLS) error {
	return c.change(ctx, "follow", func(r *request) {
		if l := c.s.link; l != nil && (l.sqlErr == "" || !l.torn) && !c.s.disk.stuck {
			l.move(c.w.byAddr(source.Addr()))
			if l.sqlErr != "" {
				l.sqlOn, l.sqlErr = true, ""
				l.kick()
			}
			r.reply(nil)
			return
		}
		c.ifDrained(r, func() { c.s.follow(c.w.byAddr(source.Addr())) })
	})
}

// EmptyRelayLog implements reach.Server.
func (c *control) EmptyRelayLog(ctx context.Context) error {
	return c.change(ctx, "empty relay log", func(r *request) {
		switch l := c.s.link; {
		case l == nil:
			r.reply(errNoLink)
		case c.s.disk.stuck:
			r.reply(topology.ErrNotYet)
		default:
			c.s.follow(l.source)
			c.s.link.stopIO()
			c.s.link.sqlOn = l.sqlOn
			r.reply(nil)
		}
	})
}

// SetDelay implements reach.Server.
func (c *control) SetDelay(ctx context.Context, delay time.Duration) error {
	return c.onLink(ctx, "set delay", func(l *link) {
		c.s.setDelay(delay)
		l.sqlOn, l.sqlErr = true, ""
		l.kick()
	})
}

// Receive implements reach.Server.
func (c *control) Receive(ctx context.Context, source topology.Server, _ topology.LinkTLS) error {
	return c.change(ctx, "receive", func(r *request) {
		c.ifDrained(r, func() {
			c.s.follow(c.w.byAddr(source.Addr()))
			c.s.link.sqlOn = false
		})
	})
}

// RotateBinaryLog implements reach.Server. The log has no files.
func (*control) RotateBinaryLog(context.Context) error { return nil }
