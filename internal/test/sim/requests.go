package sim

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher"
)

// send carries a request from a host to the leading watcher, where the product's own service answers it. answered is called
// once: with the reply, or with an error when none came in time.
func send[T any](w *World, from int, timeout time.Duration, ask func(context.Context, *simWatcher) (T, error), answered func(T, error)) {
	over := false
	finish := func(reply T, err error) {
		if !over {
			over = true
			answered(reply, err)
		}
	}
	failed := func() { finish(*new(T), api.ErrNoQuorum) }
	x := w.raft.leader
	if x == nil || w.isCut(from, x.node()) || w.isCut(x.node(), from) {
		w.after(min(timeout, dialTimeout), failed)
		return
	}
	w.after(timeout, failed)
	w.after(w.latency(), func() {
		x.run(func() {
			t := x.term
			if !x.alive || t == nil || x.controller == nil || w.raft.leader != x {
				failed()
				return
			}
			x.calls = slices.DeleteFunc(x.calls, func(p *proc) bool { return p.ended })
			x.calls = append(x.calls, w.spawn(func(*proc) bool { return x.paused }, func(*proc) {
				reply, err := ask(t, x)
				if !w.isCut(x.node(), from) {
					w.after(w.latency(), func() { finish(reply, err) })
				}
			}))
		})
	})
}

const (
	// dialTimeout is what an endpoint costs that does not answer.
	dialTimeout = time.Second
	// journalPoll is how often a request that waits for the journal reads it.
	journalPoll = 20 * time.Millisecond
)

// backend is a watcher as its service for requests sees it: a requests.Watcher and a requests.Clock.
type backend struct {
	x       *simWatcher
	waiters []waiter
}

// waiter is a process that waits for a channel to be closed.
type waiter struct {
	changed <-chan struct{}
	p       *proc
	ticket  int
}

func (b *backend) State() *journal.State {
	p, _ := b.x.Product(Product)
	state := *b.x.state
	state.Products = map[string]*journal.Product{Product: &p}
	return &state
}

// Changed has no channel: Await polls then.
func (b *backend) Changed() <-chan struct{} { return nil }

func (b *backend) Confirm(context.Context) error {
	if r := b.x.w.raft; r.leader != b.x || r.termNo != b.x.termNo {
		return api.ErrNotLeader
	}
	return nil
}

func (b *backend) Live(ctx context.Context, product string, look bool) (requests.Live, error) {
	p, _ := b.x.Product(product)
	c := watcher.GatherCase(ctx, b.x, p, look)
	b.x.controller.AddOwnState(&c)
	for i := range c.Views { // the next tick uses their memory again
		c.Views[i].Sightings = maps.Clone(c.Views[i].Sightings)
	}
	status := b.x.controller.Status()
	return requests.Live{Case: c, Verdict: status.Verdict, Waiting: status.Waiting, Failing: status.Failing}, nil
}

func (b *backend) Propose(ctx context.Context, c journal.Command) (uint64, error) {
	err := b.x.Propose(ctx, c)
	b.x.wakeController()
	return b.x.state.Plans, err
}

func (b *backend) keepLog(ctx context.Context, _ string, _ uint64, s topology.Server, set gtidset.Set,
	_ string, _ []byte) (string, error) {
	w := b.x.w
	if err := (simWorld{b.x}).Pause(ctx, w.between(20*time.Millisecond, 400*time.Millisecond)); err != nil {
		return "", err
	}
	if w.store.out() || w.isCut(b.x.node(), storeNode) {
		return "", errAway
	}
	id := w.byName(s.Name).id
	w.saved[id] = w.saved[id].Union(set)
	return "errant/" + s.Name, nil
}

func (b *backend) Now() time.Time { return b.x.Now() }

// wakeWaiters wakes those whose channels were closed.
func (b *backend) wakeWaiters() {
	b.waiters = slices.DeleteFunc(b.waiters, func(other waiter) bool {
		select {
		case <-other.changed:
			other.p.wake(other.ticket)
			return true
		default:
			return other.p.waits != other.ticket
		}
	})
}

// Await first wakes the waiters: whoever closes a channel for another process waits next.
func (b *backend) Await(ctx context.Context, timeout time.Duration, until requests.Condition) bool {
	b.wakeWaiters()
	w, p := b.x.w, b.x.w.running
	for deadline := w.now + timeout; ; {
		holds, changed := until()
		if holds || w.now >= deadline || ctx.Err() != nil {
			return holds
		}
		ticket, pause := p.ticket(), deadline-w.now
		if changed == nil {
			pause = min(pause, journalPoll)
		}
		b.waiters = append(b.waiters, waiter{changed, p, ticket})
		w.afterNumber(pause, p.wakes, ticket)
		cancel := onCancel(ctx, func() { p.wake(ticket) })
		p.pause()
		cancel()
	}
}
