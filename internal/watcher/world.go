package watcher

import (
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// serverPool holds the leader's MySQL connections for one term. They are kept between plans, because connecting would lengthen an outage.
type serverPool struct {
	open    func(topology.Server) reach.Server              // connects to a server
	publish func(ctx context.Context, product string) error // updates the config for web servers
	saver   *errantSaver                                    // saves errant transactions in the background

	mu      sync.Mutex
	servers map[string]reach.Server // by address
}

// newServerPool returns an empty pool of the leader's MySQL connections. open connects to a server, publish updates a product's config for
// web servers, and s saves errant transactions.
func newServerPool(open func(topology.Server) reach.Server, publish func(context.Context, string) error, s *errantSaver) *serverPool {
	return &serverPool{open: open, publish: publish, saver: s, servers: map[string]reach.Server{}}
}

// chainWorld gives one chain's plans access to the outside (reach.World): MySQL servers, guards, web servers (Followers) and the store for
// errant transactions.
type chainWorld struct {
	*serverPool
	Guards
	Followers
	*probe.Peers
	epoch uint64
}

// Save copies a server's errant transactions (set) to the object store, and returns their location. If that takes too long, it returns
// topology.ErrUnderway and the copy goes on in the background.
func (w chainWorld) Save(ctx context.Context, product string, s topology.Server, set gtidset.Set) (string, error) {
	return w.saver.await(ctx, product, w.epoch, s, set)
}

// Server returns the pooled connection to the server, and creates it on first use.
func (w *serverPool) Server(s topology.Server) reach.Server {
	w.mu.Lock()
	defer w.mu.Unlock()
	server, ok := w.servers[s.Addr()]
	if !ok {
		server = w.open(s)
		w.servers[s.Addr()] = server
	}
	return server
}

// Each calls f for all servers in parallel, waits for all calls, and returns each call's error by server name.
func (w *serverPool) Each(ctx context.Context, servers []topology.Server, f func(context.Context, topology.Server) error) map[string]error {
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := map[string]error{}
	for _, s := range servers {
		wg.Go(func() {
			err := f(ctx, s)
			mu.Lock()
			defer mu.Unlock()
			out[s.Name] = err
		})
	}
	wg.Wait()
	return out
}

// Publish makes the config for web servers show the product's current chain.
func (w *serverPool) Publish(ctx context.Context, product string) error {
	return w.publish(ctx, product)
}

// Pause sleeps for d. It returns early with an error if ctx ends.
func (w *serverPool) Pause(ctx context.Context, d time.Duration) error {
	retry.Sleep(ctx, d)
	return ctx.Err()
}

// close waits for running saves of errant transactions and closes all MySQL connections, at the end of a leadership term.
func (w *serverPool) close() {
	w.saver.wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, server := range w.servers {
		if c, ok := server.(interface{ Close() error }); ok {
			_ = c.Close() // nothing depends on a clean goodbye
		}
	}
	w.servers = map[string]reach.Server{}
}

// Sessions returns the leader's open sessions at a server, or nil if this watcher does not lead.
func (w *Watcher) Sessions(s topology.Server) reach.Server {
	if pool := w.pool.Load(); pool != nil {
		return pool.Server(s)
	}
	return nil
}

// Activity reads a server's sessions that have been at work for long.
func (w *Watcher) Activity(ctx context.Context, s topology.Server, long time.Duration) (topology.Activity, error) {
	conn, err := w.probers.Conn(s)
	if err != nil {
		return topology.Activity{}, err
	}
	return conn.Activity(ctx, long)
}

// Counters reads what a server has counted of its clients, and with errors also who got which.
func (w *Watcher) Counters(ctx context.Context, s topology.Server, withErrors bool) (topology.Counters, error) {
	conn, err := w.probers.Conn(s)
	if err != nil {
		return topology.Counters{}, err
	}
	return conn.Counters(ctx, withErrors)
}

// Traffic reads what a server's clients have asked since the call before.
func (w *Watcher) Traffic(ctx context.Context, s topology.Server) (topology.Traffic, error) {
	conn, err := w.probers.Conn(s)
	if err != nil {
		return topology.Traffic{}, err
	}
	return conn.Traffic(ctx)
}
