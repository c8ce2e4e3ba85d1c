package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

const (
	controlTimeout = 2 * time.Second
	// openWithin is how late an order to open may be read and still count.
	openWithin = 2 * time.Second
)

// control is one watcher's control account at one server. It implements reach.Server.
type control struct {
	w       *World
	s       *server
	owner   int // a watcher and its start
	node    int
	watcher *simWatcher // nil in the conformance suite
	// real is set where calls come from outside of the clock and take real time.
	real *realTime
}

var _ reach.Server = (*control)(nil)

// request is a statement on its way or at work.
type request struct {
	owner int
	void  bool
	reply func(error)
}

// keptRequest is a statement that the network holds back until it is repaired.
type keptRequest struct {
	from, to int
	deliver  func()
}

// call sends a statement and waits for its reply, its deadline, or the end of ctx.
func (c *control) call(ctx context.Context, op string, timeout time.Duration, handle func(*request)) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w: %w", op, topology.ErrUnreachable, ctx.Err())
	}
	if c.real != nil {
		return c.real.call(ctx, func(done func(error)) (abandon func(error)) { return c.send(op, nil, timeout, handle, done) })
	}
	w, began := c.w, c.w.now
	w.point(c.watcher, "before ", op)
	over, err := c.connected(ctx, op, timeout)
	if err == nil {
		err = c.await(ctx, func(done func(error)) (abandon func(error)) {
			return c.send(op, over, timeout-(w.now-began), handle, done)
		})
		if slot := &c.watcher.sessions[c.s.id]; *slot == over && errors.Is(err, topology.ErrUnreachable) {
			*slot = nil // the adapter drops a session that a statement was given up on
		}
	}
	w.point(c.watcher, "after ", op)
	return err
}

// await waits for what start begins, or the end of ctx.
func (c *control) await(ctx context.Context, start func(done func(error)) (abandon func(error))) error {
	p := c.w.running
	ticket := p.ticket()
	var result error
	abandon := start(func(err error) {
		result = err
		p.wake(ticket)
	})
	cancel := onCancel(ctx, func() { abandon(ctx.Err()) })
	p.pause()
	cancel()
	return result
}

// send sends a statement over a session, or over none for a login. It calls done exactly once. The returned function
// cancels the call.
func (c *control) send(op string, through *session, timeout time.Duration, handle func(*request), done func(error)) (abandon func(error)) {
	w, s := c.w, c.s
	over := false
	r := &request{owner: c.owner}
	finish := func(err error) {
		if !over {
			over = true
			done(err)
		}
	}
	abandon = func(err error) {
		if over {
			return
		}
		finish(fmt.Errorf("%s: %w: %w", op, topology.ErrUnreachable, err))
		// The adapter kills the session of a statement that it gave up, if the server lets it.
		if s.up() && !w.isCut(c.node, s.node()) {
			r.void = true
		}
	}
	refuse := func() {
		if !s.gone && !w.isCut(c.node, s.node()) && !w.isCut(s.node(), c.node) {
			w.after(w.latency(), func() { finish(fmt.Errorf("%s: %w: connection refused", op, topology.ErrUnreachable)) })
		}
	}
	r.reply = func(err error) {
		if err != nil {
			err = fmt.Errorf("%s: %w", op, err)
		}
		r.void = true
		if !w.isCut(s.node(), c.node) {
			w.after(w.latency(), func() { finish(err) })
		}
	}
	deliver := func() {
		if !s.alive {
			refuse()
			return
		}
		s.receive(func() {
			switch {
			case r.void:
			case through != nil && through.gone(s):
				r.reply(fmt.Errorf("%w: %w", topology.ErrUnreachable, errKilled))
			default:
				s.remember(r)
				handle(r)
			}
		})
	}
	if w.isCut(c.node, s.node()) {
		if w.chance(3) { // the kernel sends it again when the network is repaired
			w.kept = append(w.kept, keptRequest{c.node, s.node(), deliver})
		}
	} else {
		boot := s.boot
		w.after(w.latency(), func() {
			if s.boot == boot {
				deliver()
			} else {
				refuse()
			}
		})
	}
	w.after(timeout, func() { abandon(context.DeadlineExceeded) })
	return abandon
}

// remember keeps the statements at work, so that their sessions can be killed.
func (s *server) remember(r *request) {
	kept := s.requests[:0]
	for _, other := range s.requests {
		if !other.void {
			kept = append(kept, other)
		}
	}
	s.requests = append(kept, r)
}

// change is call for statements that change the server.
func (c *control) change(ctx context.Context, op string, do func(*request)) error {
	return c.call(ctx, op, controlTimeout, func(r *request) {
		c.w.note(op, c.s.id, c.owner, 0)
		c.w.effect(c, op)
		do(r)
	})
}

// Status implements reach.Server.
func (c *control) Status(ctx context.Context) (topology.Facts, error) {
	var facts *topology.Facts
	err := c.call(ctx, "look", probe.StatusProbeTimeout, func(r *request) {
		if c.s.disk.blind() {
			return // and the time runs out
		}
		facts = c.s.facts()
		r.reply(nil)
	})
	if err != nil {
		return topology.Facts{}, err
	}
	return *facts, nil
}

// Position implements reach.Server.
func (c *control) Position(ctx context.Context) (uuid string, executed gtidset.Set, err error) {
	facts, err := c.Status(ctx)
	return facts.UUID, facts.Executed, err
}

// StopReceiver implements reach.Server.
func (c *control) StopReceiver(ctx context.Context) error {
	return c.change(ctx, "stop receiver", func(r *request) {
		l := c.s.link
		if l == nil || !l.ioOn {
			r.reply(nil)
			return
		}
		if c.s.disk.stuck { // the IO thread hangs in a write, or in that of its last position, and stops behind it
			c.s.disk.stop = true
			c.w.serverAfter(c.s, controlTimeout-50*time.Millisecond, func() { r.reply(topology.ErrNotYet) })
			return
		}
		if !l.hanging {
			l.stopIO()
			r.reply(nil)
			return
		}
		// The IO thread notices when its try to connect ends; the stop stays ordered.
		thread := l.threads
		c.w.serverAfter(c.s, c.w.between(10*time.Millisecond, netTimeout), func() {
			if l.threads == thread { // else another stop has seen it end, and a new one runs
				l.stopIO()
			}
			r.reply(nil)
		})
		c.w.serverAfter(c.s, controlTimeout-50*time.Millisecond, func() {
			if !r.void {
				r.reply(topology.ErrNotYet)
			}
		})
	})
}

var errNoLink = errors.New("error 1200: the server is not configured as replica")

// StartReceiver implements reach.Server.
func (c *control) StartReceiver(ctx context.Context) error {
	return c.onLink(ctx, "start receiver", func(l *link) { l.startIO() })
}

// StartApplier implements reach.Server.
func (c *control) StartApplier(ctx context.Context) error {
	return c.onLink(ctx, "start applier", func(l *link) {
		l.sqlOn, l.sqlErr = true, ""
		l.kick()
	})
}

func (c *control) onLink(ctx context.Context, op string, do func(*link)) error {
	return c.change(ctx, op, func(r *request) {
		if c.s.link == nil {
			r.reply(errNoLink)
			return
		}
		do(c.s.link)
		r.reply(nil)
	})
}

// ForgetSource implements reach.Server.
func (c *control) ForgetSource(ctx context.Context) error {
	return c.change(ctx, "forget source", func(r *request) {
		c.ifDrained(r, func() {
			c.s.forget()
			c.s.delay = 0 // the options of the link go with it
		})
	})
}

// DropRelayLog implements reach.Server.
func (c *control) DropRelayLog(ctx context.Context) error {
	return c.change(ctx, "drop relay log", func(r *request) {
		c.s.forget()
		c.s.delay = 0
		r.reply(nil)
	})
}

// ifDrained stops replication if all that was received is executed, as the adapter
// does. A master's own transactions, which came round to it, are.
func (c *control) ifDrained(r *request, do func()) {
	if l := c.s.link; l != nil {
		if c.s.disk.stuck {
			c.s.disk.stop = true
			r.reply(fmt.Errorf("the receiver hangs: %w", topology.ErrNotYet))
			return
		}
		l.stopIO()
		if !c.s.executed.contains(l.received) || l.awaits {
			r.reply(fmt.Errorf("the relay log holds what is not executed: %w", topology.ErrNotYet))
			return
		}
	}
	do()
	r.reply(nil)
}

// AwaitStatements implements reach.Server. No statement takes long here but a commit that waits, which the closing meets.
func (c *control) AwaitStatements(context.Context, ...uint64) error { return nil }

// ForceReadOnly implements reach.Server.
func (c *control) ForceReadOnly(ctx context.Context) (string, error) {
	return "", c.SetSuperReadOnly(ctx, true)
}

// SetSuperReadOnly implements reach.Server. An order to open that is read too
// late has no effect, as in the adapter.
func (c *control) SetSuperReadOnly(ctx context.Context, on bool) error {
	if on {
		return c.change(ctx, "close", func(r *request) { c.s.setClosed(true, r) })
	}
	var until time.Duration
	err := c.call(ctx, "ask the time", controlTimeout, func(r *request) {
		until = c.w.now + openWithin
		r.reply(nil)
	})
	if err != nil {
		return err
	}
	return c.call(ctx, "open", controlTimeout, func(r *request) {
		if c.w.now >= until && c.w.opts.Break != BreakDeadline {
			r.reply(errors.New("the server read the order too late and stayed closed"))
			return
		}
		if c.s.stopping {
			r.reply(errors.New("the server is being stopped"))
			return
		}
		c.w.note("open", c.s.id, c.owner, 0)
		c.w.effect(c, "open")
		c.s.setClosed(false, r)
	})
}

// SetOffline implements reach.Server.
func (c *control) SetOffline(ctx context.Context, on bool) error {
	return c.change(ctx, onOff("offline", on), func(r *request) {
		c.s.setOffline(on)
		r.reply(nil)
	})
}

// SetSourceSemiSync implements reach.Server.
func (c *control) SetSourceSemiSync(ctx context.Context, acks int) error {
	return c.change(ctx, onOff("source semi-sync", acks > 0), func(r *request) {
		c.s.setSourceSync(acks)
		r.reply(nil)
	})
}

// SetReplicaSemiSync implements reach.Server.
func (c *control) SetReplicaSemiSync(ctx context.Context, on bool) error {
	return c.change(ctx, onOff("replica semi-sync", on), func(r *request) {
		c.s.replicaSync = on
		r.reply(nil)
	})
}

func onOff(what string, on bool) string {
	if on {
		return what + " on"
	}
	return what + " off"
}

func (c *control) now() time.Duration {
	if c.real != nil {
		return c.real.now()
	}
	return c.w.now
}

// KillOlderSessions implements reach.Server.
func (c *control) KillOlderSessions(ctx context.Context) error {
	return c.call(ctx, "kill older sessions", controlTimeout, func(r *request) {
		c.s.endSessions(c.owner)
		r.reply(nil)
	})
}

// KillSession finds no session, for the dump threads of a simulated server have no ID.
func (c *control) KillSession(ctx context.Context, _ uint64) error {
	return c.call(ctx, "kill session", controlTimeout, func(r *request) { r.reply(nil) })
}
