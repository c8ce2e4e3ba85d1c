package watcher

import (
	"context"
	"slices"
)

// probeQueue queues the requests for fresh probes to one other watcher. Few run at a time, and later callers share the next one: when a
// rack is lost, hundreds of chains want a probe at once.
type probeQueue struct {
	slots chan struct{} // holds a token for each request that may be under way
	next  *probeRequest // the request that waits for a free slot, or nil
}

// probeRequest is one request to another watcher for fresh probes of a batch of chains.
type probeRequest struct {
	queue    *probeQueue // the queue that the request belongs to
	products []string
	done     chan struct{}
	waiting  int                // the number of callers that wait for the request
	cancel   context.CancelFunc // called when no caller waits any more
}

const (
	// maxProbeRequests limits the concurrent requests for fresh probes to one watcher.
	maxProbeRequests = 4
	// maxChainsPerRequest keeps the URL of a request for fresh probes short enough for any HTTP server.
	maxChainsPerRequest = 200
)

// requestProbes makes the other watchers probe one chain again, except those named in silent, which do not answer. Waiting for a watcher
// that died with the master's host would delay the failover until the replicas' I/O threads reconnect, and then they take seconds to stop.
func (e *viewExchange) requestProbes(ctx context.Context, product string, silent ...string) {
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	for _, request := range e.enqueueProbe(ctx, product, silent) {
		select {
		case <-request.done:
		case <-ctx.Done():
		}
		e.stopWaiting(request)
	}
}

// stopWaiting records that one caller no longer waits for the probe request, and cancels the request if that was the last caller.
func (e *viewExchange) stopWaiting(request *probeRequest) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if request.waiting--; request.waiting == 0 {
		request.cancel()
		request.closeBatch()
	}
}

// closeBatch makes later callers start a new request instead of joining this one. The caller holds the exchange's lock.
func (e *probeRequest) closeBatch() {
	if e.queue.next == e {
		e.queue.next = nil
	}
}

// enqueueProbe adds the product to the next probe request to each other watcher except those in silent, and returns those requests.
func (e *viewExchange) enqueueProbe(ctx context.Context, product string, silent []string) (sent []*probeRequest) {
	others := e.peers.Others()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, other := range others {
		if slices.Contains(silent, other) {
			continue
		}
		l := e.probeQueues[other]
		if l == nil {
			l = &probeQueue{slots: make(chan struct{}, maxProbeRequests)}
			e.probeQueues[other] = l
		}
		if l.next == nil || len(l.next.products) == maxChainsPerRequest {
			work, cancel := context.WithCancel(context.WithoutCancel(ctx)) // others may wait for it, too
			l.next = &probeRequest{queue: l, done: make(chan struct{}), cancel: cancel}
			go e.sendProbeRequest(work, other, l.next)
		}
		if !slices.Contains(l.next.products, product) {
			l.next.products = append(l.next.products, product)
		}
		l.next.waiting++
		sent = append(sent, l.next)
	}
	return sent
}

// sendProbeRequest waits for a free slot, then sends the request for fresh probes to the watcher named other.
func (e *viewExchange) sendProbeRequest(ctx context.Context, other string, request *probeRequest) {
	defer close(request.done)
	select {
	case request.queue.slots <- struct{}{}:
		defer func() { <-request.queue.slots }()
	case <-ctx.Done():
	}
	e.mu.Lock()
	request.closeBatch()
	e.mu.Unlock()
	if ctx.Err() == nil {
		e.fetchViews(ctx, other, request.products, true)
	}
}
