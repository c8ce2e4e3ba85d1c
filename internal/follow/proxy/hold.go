package proxy

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

const (
	// requestAge is the age up to which a connection is taken for that of one request, which ends by itself. Older ones are a pool's.
	requestAge = 3 * time.Second
	// lastCall is how long before the limit of a drain requests are treated as pooled connections.
	lastCall = 150 * time.Millisecond
	// lastStatement is how long before that limit no more statements begin. They would meet a read-only master.
	lastStatement = 20 * time.Millisecond
	// drainPoll is how often a drain looks at the sessions that still work.
	drainPoll = 2 * time.Millisecond
)

// Hold keeps new connections from the product's writer, and returns when the open ones have ended or wait between two transactions, or
// when ctx ends. It closes none: Follow does, if the master moves. After release all that are left go on. It implements follow.Holder.
func (p *Proxy) Hold(ctx context.Context, d *publish.Document, product string) (release func(context.Context) error, err error) {
	var held []*listener
	var sessions []*session
	for _, l := range p.listeners {
		if atWriter, holds := l.hold(product, d.Products[product].Epoch); holds {
			held, sessions = append(held, l), append(sessions, atWriter...)
		}
	}
	if len(held) == 0 {
		return nil, nil
	}
	return func(context.Context) error {
		for _, s := range sessions {
			s.gate.open()
			s.carrier.resume()
		}
		for _, l := range held {
			l.endHold()
		}
		return nil
	}, drain(ctx, slices.Clone(sessions))
}

// drain shuts the gates of the sessions, each at the best moment that the time allows. The error counts those that had no good one.
func drain(ctx context.Context, working []*session) error {
	began, late := time.Now(), 0
	isRequest := func(s *session) bool { return began.Sub(s.began) < requestAge }
	poll := time.NewTicker(drainPoll)
	defer poll.Stop()
	for {
		now, left := time.Now(), timeLeft(ctx)
		working = slices.DeleteFunc(working, func(s *session) bool { return s.ended.Load() })
		requestsRun := slices.ContainsFunc(working, isRequest)
		working = slices.DeleteFunc(working, func(s *session) bool { return s.gate.shutAt(momentFor(isRequest(s), requestsRun, left), now) })
		if left <= lastStatement {
			for _, s := range working {
				s.gate.shutAt(afterAnswer, now)
			}
			late = len(working)
			break
		}
		if len(working) == 0 {
			break
		}
		select {
		case <-ctx.Done():
		case <-poll.C:
		}
	}
	if late > 0 {
		return fmt.Errorf("connections still in a statement or a transaction after %s: %d", time.Since(began).Round(time.Millisecond), late)
	}
	return nil
}

// momentFor decides when a session's gate shuts while there is time left. Silence is trusted only once the requests have ended: it may be
// a pause within a transaction, whose locks they wait for.
func momentFor(isRequest, requestsRun bool, left time.Duration) moment {
	switch {
	case left <= lastCall || !requestsRun:
		return atSilence
	case isRequest:
		return never
	}
	return atBoundary
}

func timeLeft(ctx context.Context) time.Duration {
	if ctx.Err() != nil {
		return 0
	}
	if deadline, limited := ctx.Deadline(); limited {
		return time.Until(deadline)
	}
	return math.MaxInt64
}

// hold keeps new connections from the writer, and returns the sessions that it has. It does nothing for another product, or when the
// route has left that epoch already.
func (d *listener) hold(product string, epoch uint64) (atWriter []*session, holds bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.route.product != product || d.route.epoch > epoch {
		return nil, false
	}
	d.setHolds(d.holds + 1)
	for s := range d.sessions {
		if s.addr == d.route.writer {
			atWriter = append(atWriter, s)
		}
	}
	return atWriter, true
}

func (d *listener) endHold() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.setHolds(d.holds - 1)
}

// setHolds has the connections that are being made begin anew, if the writer is among their servers. The caller holds d.mu.
func (d *listener) setHolds(n int) {
	d.holds = n
	if d.route.leadsTo(d.route.writer) {
		d.endRoute()
	}
}
