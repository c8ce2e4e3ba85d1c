package api

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// GuardRequest comes from the guard of a database server, again and again.
type GuardRequest struct {
	// UUID is the server's.
	UUID string `json:"uuid"`
	// Confirm asks whether the order of the answer before still holds: that answer may have been under way for long.
	// Ended says that it was carried out, and mysqld does not run any more.
	Confirm bool `json:"confirm,omitempty"`
	Ended   bool `json:"ended,omitempty"`
	// Failed says why the order was not carried out: the guard cannot tell whether mysqld runs, or mysqld shuts down cleanly.
	Failed string `json:"failed,omitempty"`
}

// GuardReply comes when there is something to do, or after a while.
type GuardReply struct {
	// End orders the guard to end mysqld without mercy. Its supervisor starts it again.
	End bool   `json:"end,omitempty"`
	Why string `json:"why,omitempty"`
}

const (
	// guardWait is how long a guard's question may stay open. After a fault of the network it asks anew soon.
	guardWait = 3 * time.Second
	// endPatience is how long a guard may take to end mysqld.
	endPatience = time.Second
	// guardIsNear is how long a guard that was there lately is waited for, as after a fault of the network.
	guardIsNear = 3 * time.Second
	guardLately = 10 * time.Minute
	// guardedDeadAfter takes the place of a longer deadAfter where a guard can end the master for certain. A wrong
	// suspicion costs a failover then, and no copy.
	guardedDeadAfter = topology.Duration(850 * time.Millisecond)
	hastenEvery      = 50 * time.Millisecond
	guardRest        = 10 * time.Second
)

// Guards are the guards of database servers that wait for orders of this watcher.
type Guards struct {
	mu    sync.Mutex
	posts map[string]*post // by the server's address
}

// post is the guard of one server.
type post struct {
	waits int       // questions that are open
	seen  time.Time // when one was open last
	// waiting says that commits of the server wait for acknowledgements, so that it can be left open for a moment.
	waiting bool
	order   string        // the present one's reason, empty without one
	changed chan struct{} // closed at each change
	ended   bool          // the order was carried out
}

func (g *Guards) at(addr string) *post {
	if g.posts == nil {
		g.posts = map[string]*post{}
	}
	if g.posts[addr] == nil {
		g.posts[addr] = &post{changed: make(chan struct{})}
	}
	return g.posts[addr]
}

func (p *post) change() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// End has mysqld ended on the host of a server, and says whether that is certain. Without a guard there it returns false
// at once. The order ends with this call: a guard that hears of it later does nothing.
func (g *Guards) End(ctx context.Context, s topology.Server, why string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.at(s.Addr())
	patience := endPatience
	if p.waits == 0 {
		if !p.waiting || time.Since(p.seen) > guardLately {
			return false
		}
		patience = guardIsNear
	}
	p.order, p.ended = why, false
	p.change()
	defer func() { p.order = "" }()
	g.await(ctx, p, patience, func() bool { return p.ended })
	return p.ended
}

// await waits until it is done, or the time is over. It is called with the lock held, and lets go of it meanwhile.
func (g *Guards) await(ctx context.Context, p *post, atMost time.Duration, done func() bool) {
	over := time.NewTimer(atMost)
	defer over.Stop()
	for late := false; !late && !done(); {
		changed := p.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-over.C:
			late = true
		case <-ctx.Done():
			late = true
		}
		g.mu.Lock()
	}
}

// Watched says that a guard waits at the server.
func (g *Guards) Watched(s topology.Server) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.at(s.Addr()).waits > 0
}

func (g *Guards) any() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.posts {
		if p.waits > 0 {
			return true
		}
	}
	return false
}

// wait returns the present order to a guard, or the next one that comes in time.
func (g *Guards) wait(ctx context.Context, addr string, waiting bool, ask GuardRequest) GuardReply {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.at(addr)
	p.waiting, p.seen = waiting, time.Now()
	if ask.Ended && p.order != "" {
		p.order, p.ended = "", true
		p.change()
	}
	p.waits++
	defer func() { p.waits, p.seen = p.waits-1, time.Now() }()
	g.await(ctx, p, guardWait, func() bool { return p.order != "" || ask.Confirm })
	return GuardReply{End: p.order != "", Why: p.order}
}

func (h *handler) stand(ctx context.Context, c *call) (any, error) {
	var ask GuardRequest
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	p, server, err := h.itself(c, ask.UUID)
	if err != nil {
		return nil, err
	}
	if p == nil || h.guards == nil {
		return nil, &Error{Code: NotFound, Message: fmt.Sprintf("no product has a server with the UUID %q", ask.UUID)}
	}
	return h.guards.wait(ctx, server.Addr(), p.Chain.Policy.Durability == topology.SemiSync, ask), nil
}

// hasten ends masters that hang, where a guard can do it for certain: the failover need not wait as long as for one that
// might go on.
func (h *handler) hasten(ctx context.Context) {
	tick := time.NewTicker(hastenEvery)
	defer tick.Stop()
	rests := map[string]time.Time{}            // by product: what is seen of a master that was just ended is old
	brake := func(state *journal.State) bool { // as it will hold once the plans for those that were ended are made
		lately := 0
		for _, until := range rests {
			if time.Now().Before(until) {
				lately++
			}
		}
		b := brakeOf(state, h.now())
		return b.Holds || b.Mode == journal.BrakeWatch && lately > 0 && lately+len(b.Failed) >= b.Most
	}
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if !h.backend.IsLeader() || !h.guards.any() {
			continue
		}
		state := h.backend.State()
		for name, p := range state.Products {
			master, known := p.Chain.Server(p.Chain.Master())
			if !known || p.Open != nil || !h.guards.Watched(master) || time.Now().Before(rests[name]) || brake(state) {
				continue
			}
			if why := h.hangs(ctx, name, master.Name); why != "" {
				h.logger.Warn("a master that hangs is ended by its guard", "product", name, "server", master.Name, "why", why)
				h.guards.End(ctx, master, why)
				rests[name] = time.Now().Add(guardRest)
			}
		}
	}
}

// hangs says why a failover would begin now if a master were given up after guardedDeadAfter; empty when none would.
func (h *handler) hangs(ctx context.Context, product, master string) string {
	for _, look := range []bool{false, true} { // the servers are asked only when the watchers have no answer
		live, err := h.backend.Live(ctx, product, look)
		if err != nil || live.Case.Chain.Policy.DeadAfter <= guardedDeadAfter || !live.Case.Digest().Missed(master) {
			return ""
		}
		sooner := live.Case
		sooner.Chain.Policy.DeadAfter = guardedDeadAfter
		sooner.Chain.Policy.LinkDeadAfter = min(sooner.Chain.Policy.LinkDeadAfter, guardedDeadAfter)
		v := topology.Judge(sooner)
		if may, _ := sooner.Chain.MayAct(sooner.Now, v.Action); may && v.Action == topology.Failover {
			return v.Why
		}
		if sooner.Digest().MissedFor(master) < guardedDeadAfter {
			return ""
		}
	}
	return ""
}
