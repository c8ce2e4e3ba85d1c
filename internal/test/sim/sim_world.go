package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// World implements watcher.Around.
func (x *simWatcher) World(topology.Chain) reach.World { return simWorld{x} }

// simWorld are the servers of the chain as one watcher works on them.
type simWorld struct{ x *simWatcher }

// Server implements reach.World.
func (v simWorld) Server(s topology.Server) reach.Server {
	return &control{w: v.x.w, s: v.x.w.byName(s.Name), owner: v.x.owner, node: v.x.node(), watcher: v.x}
}

// Each implements reach.World.
func (v simWorld) Each(ctx context.Context, servers []topology.Server, f func(context.Context, topology.Server) error) map[string]error {
	w := v.x.w
	p := w.running
	out := make(map[string]error, len(servers))
	if len(servers) == 1 {
		out[servers[0].Name] = f(ctx, servers[0])
		return out
	}
	ticket, open := p.ticket(), len(servers)
	for _, s := range servers {
		p.children = append(p.children, w.spawn(p.held, func(*proc) {
			out[s.Name] = f(ctx, s)
			if open--; open == 0 {
				p.wake(ticket)
			}
		}))
	}
	if open > 0 {
		p.pause()
	}
	p.children = nil
	return out
}

// Publish implements reach.World.
func (v simWorld) Publish(ctx context.Context, _ string) error { return v.x.announce(ctx) }

// AnnounceSwitchover implements reach.World. The simulated clients are never held, so the invariants hold without its help.
func (v simWorld) AnnounceSwitchover(ctx context.Context, _ string, _ uint64) string {
	if wait := v.x.w.drainTakes; wait > 0 {
		_ = v.Pause(ctx, wait) // the step's next call fails when ctx has ended
	}
	return ""
}

// drainOf returns how long a world's followers take to drain: in a quarter of the worlds one is silent, and in another it has work to end.
func drainOf(seed uint64) time.Duration {
	return [...]time.Duration{0, 0, 30 * time.Millisecond, wire.DrainLimit}[seed%4]
}

// WithdrawSwitchover implements reach.World.
func (simWorld) WithdrawSwitchover(string, uint64) {}

// Pause implements reach.World.
func (v simWorld) Pause(ctx context.Context, d time.Duration) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	p := v.x.w.running
	ticket := p.ticket()
	v.x.w.afterNumber(d, p.wakes, ticket)
	cancel := onCancel(ctx, func() { p.wake(ticket) })
	p.pause()
	cancel()
	return ctx.Err()
}

var errLostBinlog = errors.New("the binary log cannot be read")

// Save implements reach.World.
func (v simWorld) Save(ctx context.Context, product string, server topology.Server, set gtidset.Set) (string, error) {
	w, s := v.x.w, v.x.w.byName(server.Name)
	if err := v.Pause(ctx, w.between(20*time.Millisecond, 400*time.Millisecond)); err != nil {
		return "", err
	}
	if !set.Empty() && w.saved[s.id].Contains(set) && !w.store.out() && !w.isCut(v.x.node(), storeNode) {
		return "errant/" + product + "/" + server.Name, nil // the store has it, whatever became of the server
	}
	switch {
	case !s.up() || w.isCut(v.x.node(), s.node()) || w.isCut(s.node(), v.x.node()):
		return "", fmt.Errorf("save: %w: %w", topology.ErrUnreachable, errLostBinlog)
	case s.hollow:
		return "", errLostBinlog
	case w.store.out() || w.isCut(v.x.node(), storeNode):
		return "", errAway
	}
	gone := set.Common(s.cutOff).Minus(w.saved[s.id])
	w.saved[s.id] = w.saved[s.id].Union(set.Minus(gone))
	if w.pair != nil {
		w.pair.keep(s, set)
	}
	w.note("saved", s.id, int(set.Count()), int(gone.Count()))
	if !gone.Empty() {
		return "", &topology.UnsavedError{Set: gone, Where: "errant/" + product + "/" + server.Name}
	}
	return "errant/" + product + "/" + server.Name, nil
}
