package watcher

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/host/stall"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

const (
	// controllerTimeout is how long a controller may go without a call to its Environment before it counts as stalled. A step waits at
	// most half a minute, and is then retried.
	controllerTimeout = 2 * time.Minute
	// proberStallTimeout is how long one ping or probe may hang before its prober counts as stalled. Both have deadlines of about a
	// second.
	proberStallTimeout = time.Minute
	// leaderLoopTimeout is how long the leader's scan of the inventory may take before it counts as stalled.
	leaderLoopTimeout = time.Minute
)

// Stalled returns which loop is stuck and for how long, or "" if none is. It checks the controllers, the probers, and the loop that starts
// controllers. None of them waits for an object store or another watcher. ran is how long the process has run since the last call.
func (w *Watcher) Stalled(ran time.Duration) (what string, age time.Duration) {
	w.stalls.Advance(ran)
	return w.stalls.Stalled()
}

// monitoredEnv wraps a controller's Environment, and reports its calls as progress to the stall detector, which finds stuck loops.
type monitoredEnv struct {
	Environment
	loop *stall.Loop
}

// Product reports progress to the stall detector, and returns the product from the wrapped Environment.
func (b *monitoredEnv) Product(name string) (journal.Product, bool) {
	b.loop.Beat()
	return b.Environment.Product(name)
}

// Views reports progress to the stall detector, and returns the probe results from the wrapped Environment.
func (b *monitoredEnv) Views(ctx context.Context, product string, look bool) []topology.View {
	b.loop.Beat()
	return b.Environment.Views(ctx, product, look)
}

// Propose reports progress to the stall detector, and commits the command through the wrapped Environment.
func (b *monitoredEnv) Propose(ctx context.Context, c journal.Command) error {
	b.loop.Beat()
	return b.Environment.Propose(ctx, c)
}

// Before reports progress to the stall detector, and runs the wrapped Environment's hook before a promotion.
func (b *monitoredEnv) Before(ctx context.Context, p journal.Product) error {
	b.loop.Beat()
	return b.Environment.Before(ctx, p)
}

// World reports progress to the stall detector, and returns the wrapped Environment's access to the chain's servers.
func (b *monitoredEnv) World(chain topology.Chain) reach.World {
	b.loop.Beat()
	return b.Environment.World(chain)
}

// monitoredProbes wraps dial, which connects to a server, so that the detector of stuck loops (stalls) sees a hanging ping or probe.
func monitoredProbes(stalls *stall.Detector, dial func(topology.Server) probe.Conn) func(topology.Server) probe.Conn {
	return func(s topology.Server) probe.Conn {
		return &monitoredProbe{dial(s), stalls.Loop("the prober of "+s.Name, proberStallTimeout)}
	}
}

// monitoredProbe wraps a probe.Conn, so that the stall detector sees a ping or status probe that hangs.
type monitoredProbe struct {
	probe.Conn
	loop *stall.Loop
}

// Ping pings the server while the detector of stuck loops times the call.
func (b *monitoredProbe) Ping(ctx context.Context) (topology.Contact, error) {
	b.loop.Beat()
	defer b.loop.Idle()
	return b.Conn.Ping(ctx)
}

// Status runs a status probe while the stall detector times it.
func (b *monitoredProbe) Status(ctx context.Context) (*topology.Facts, error) {
	b.loop.Beat()
	defer b.loop.Idle()
	return b.Conn.Status(ctx)
}

func (b *monitoredProbe) Close() error {
	defer b.loop.End()
	return b.Conn.Close()
}
