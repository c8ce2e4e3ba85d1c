package proxy

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// The timeouts of a shutdown. The systemd unit's TimeoutStopSec is longer than their sum plus a switchover hold.
const (
	// openWorkTimeout is how long a shutdown waits for open transactions.
	openWorkTimeout = 10 * time.Second
	// finalDrainTimeout is how long the shutdown then drains the sessions that it cannot hand over.
	finalDrainTimeout = 5 * time.Second
)

// AwaitOpenWork is the first step of a shutdown: it waits for open statements and transactions, and for a switchover in progress. The
// proxies keep serving meanwhile. It runs before a handover too, because the next process may never start.
func AwaitOpenWork(proxies ...*Proxy) {
	var listeners []*listener
	for _, p := range proxies {
		listeners = append(listeners, p.listeners...)
	}
	limit := time.Now().Add(openWorkTimeout)
	for long := true; long; { // long work can begin during a wait, so only a short wait is the last
		began := time.Now()
		var open []*session
		for _, d := range listeners {
			open = append(open, d.openSessions()...)
		}
		for ; len(open) > 0 && time.Now().Before(limit); time.Sleep(drainPoll) {
			open = slices.DeleteFunc(open, func(s *session) bool { return s.ended.Load() || s.gate.workEndedSince(began, time.Now()) })
		}
		long = time.Since(began) > poolReturnTimeout
	}
	for slices.ContainsFunc(listeners, (*listener).isHeld) {
		time.Sleep(drainPoll)
	}
}

// isHeld reports whether a switchover is blocking new connections to the writer.
func (d *listener) isHeld() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.holds > 0
}

// Finish drains the sessions that cannot be passed to the next process (all of them, unless handsOver is set), as before a switchover.
// Their ports stop accepting. Call it after AwaitOpenWork. The error counts the sessions that are still busy.
func (p *Proxy) Finish(handsOver bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), finalDrainTimeout)
	defer cancel()
	failed := make([]error, len(p.listeners))
	var all sync.WaitGroup
	for i, d := range p.listeners {
		if handsOver && !d.isSocket() {
			continue
		}
		all.Go(func() {
			d.stopAccepting(handsOver)
			// The state of a TLS connection that the proxy has made cannot leave the process.
			failed[i] = drain(ctx, slices.DeleteFunc(d.openSessions(), func(s *session) bool { return handsOver && s.protection != encrypted }))
		})
	}
	all.Wait()
	return errors.Join(failed...)
}
