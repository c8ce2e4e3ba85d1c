package control

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// GuardPoll limits one long poll of a guard. It is short, so that a guard reconnects soon after a network fault.
	GuardPoll = 3 * time.Second
	// killTimeout is how long a guard may take to kill mysqld.
	killTimeout = time.Second
	// reconnectTimeout is how long to wait for a guard to reconnect, as after a partition. It applies only if the guard has polled within
	// guardRemembered.
	reconnectTimeout = 3 * time.Second
	guardRemembered  = 10 * time.Minute
)

// PollGuard answers the long poll of a guard, the agent beside mysqld. It waits up to GuardPoll for a request to kill that mysqld.
func (s *Service) PollGuard(ctx context.Context, by requests.Caller, ask api.GuardRequest) (api.GuardReply, error) {
	p, server, err := s.callingServer(by, ask.UUID)
	if err != nil {
		return api.GuardReply{}, err
	}
	if p == nil {
		return api.GuardReply{}, api.Errorf(api.NotFound, "no product has a server with the UUID %q", ask.UUID)
	}
	if ask.Confirm { // a watcher that was cut off or stopped may not know yet that another one leads
		if err := s.watcher.Confirm(ctx); err != nil {
			return api.GuardReply{}, err
		}
	}
	reply := s.Guards.poll(ctx, server.Addr(), p.Chain.Policy.Durability == topology.SemiSync, ask)
	now := s.watcher.State().Products[p.Chain.Product] // the poll may have taken seconds
	reply.NoAcker = now != nil && !now.Chain.IsAcker(server.Name)
	if now != nil {
		reply.Syncs = s.mayBeRelaxed(ctx, now.Chain, server.Name)
		s.completeMasterReply(ctx, now.Chain, server.Name, ask, &reply)
	}
	return reply, nil
}

// Guards tracks the guards that poll this watcher, and passes kill requests to them. A guard is the agent that can kill a frozen mysqld.
type Guards struct {
	clock requests.Clock

	mu     sync.Mutex
	byAddr map[string]*guardState // by the server's address
	// restarts are the reports of guards that know how to restart mysqld, by the server's address.
	restarts map[string]restartReport
}

// guardState is what the leader knows of one guard, the agent that can kill a frozen mysqld.
type guardState struct {
	polls int       // the number of open polls
	seen  time.Time // when a poll was last open
	// semiSync is true if the server's commits wait for semi-sync acknowledgements, so it is safe if it stays writable for a moment.
	semiSync    bool
	rootDenied  bool          // root cannot log in at the server
	startLoses  []string      // the settings that the server would not start with
	disks       api.Disks     // the free disk space at the latest poll
	freeReserve bool          // the next reply asks for that
	pending     *killRequest  // nil if no kill is requested
	changed     chan struct{} // closed when pending changes
}

// killRequest is the progress of one call of Guards.Kill: whether the guard has received it, confirmed it and killed mysqld.
type killRequest struct {
	why                     string // the reason for the kill
	sent, confirmed, killed bool
	failed                  string // why mysqld was not killed, or ""
}

// newGuards returns an empty registry of guards.
func newGuards(clock requests.Clock) *Guards {
	return &Guards{clock: clock, byAddr: map[string]*guardState{}, restarts: map[string]restartReport{}}
}

// Guarded returns the names of the chain's servers that have a reachable guard, so that Kill can be used on them.
func (g *Guards) Guarded(chain topology.Chain) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.byAddr) == 0 {
		return nil
	}
	var names []string
	for _, s := range chain.Servers {
		if g.byAddr[s.Addr()].timeout(s, g.clock.Now()) > 0 {
			names = append(names, s.Name)
		}
	}
	return names
}

// timeout returns how long to wait for this guard to kill the server's mysqld, or 0 if the guard is not reachable.
func (s *guardState) timeout(server topology.Server, now time.Time) time.Duration {
	switch {
	case s == nil:
		return 0
	case server.Seat != topology.Master && s.semiSync && now.Sub(s.seen) < guardRemembered: // no failover waits for this one
		return reconnectTimeout
	case s.polls > 0 || now.Sub(s.seen) < requests.MaxPollGap:
		return killTimeout
	}
	return 0
}

// Kill asks the server's guard to kill mysqld, and returns nil once the guard reports the kill. why is passed on to the guard. It fails at
// once without a guard. After a timeout it withdraws the request, and the error says whether mysqld may have been killed.
func (g *Guards) Kill(ctx context.Context, s topology.Server, why string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	guard := g.byAddr[s.Addr()]
	timeout := guard.timeout(s, g.clock.Now())
	if timeout == 0 {
		return fmt.Errorf("no guard of %s polls this watcher", s.Name)
	}
	request := &killRequest{why: why}
	guard.setPending(request)
	if !g.await(ctx, guard, timeout, func() bool { return guard.pending != request }) {
		guard.setPending(nil)
	}
	switch {
	case request.killed:
		return nil
	case request.failed != "":
		return fmt.Errorf("the guard of %s did not kill mysqld: %s", s.Name, request.failed)
	case request.confirmed:
		return fmt.Errorf("the guard of %s took the request and has not reported in time: it may have killed mysqld", s.Name)
	}
	return fmt.Errorf("the guard of %s has not answered in time: mysqld was not killed", s.Name)
}

// poll answers the long poll of the guard at addr: it records any reported kill, then waits up to GuardPoll for a kill request. If the
// guard only asks whether a request still stands (ask.Confirm), poll answers at once. semiSync says whether the product uses semi-sync,
// which affects how long Kill waits.
func (g *Guards) poll(ctx context.Context, addr string, semiSync bool, ask api.GuardRequest) api.GuardReply {
	g.mu.Lock()
	defer g.mu.Unlock()
	guard := g.byAddr[addr]
	if guard == nil {
		guard = &guardState{changed: make(chan struct{})}
		g.byAddr[addr] = guard
	}
	switch request := guard.pending; {
	case request == nil:
	case ask.Failed != "" && request.sent:
		request.failed = printable.Reason(ask.Failed)
		guard.setPending(nil)
	case ask.Ended && request.confirmed:
		request.killed = true
		guard.setPending(nil)
	}
	guard.semiSync, guard.seen, guard.disks, guard.rootDenied = semiSync, g.clock.Now(), ask.Disks, ask.RootDenied
	guard.startLoses = ask.StartLoses
	guard.polls++
	g.await(ctx, guard, GuardPoll, func() bool { return guard.pending != nil || ask.Confirm || guard.freeReserve })
	guard.polls--
	guard.seen = g.clock.Now()
	request := guard.pending
	if request == nil {
		reply := api.GuardReply{FreeReserve: guard.freeReserve}
		guard.freeReserve = false
		return reply
	}
	request.sent, request.confirmed = true, request.confirmed || ask.Confirm
	return api.GuardReply{End: true, Why: request.why}
}

// setPending replaces the pending request to kill mysqld (nil for none), and wakes all waiters.
func (s *guardState) setPending(request *killRequest) {
	s.pending = request
	close(s.changed)
	s.changed = make(chan struct{})
}

// await waits up to timeout for done to return true, and reports whether it did. The caller holds g.mu, which is released during the wait.
// done is checked again whenever the pending kill request of guard changes.
func (g *Guards) await(ctx context.Context, guard *guardState, timeout time.Duration, done func() bool) bool {
	g.mu.Unlock()
	defer g.mu.Lock()
	return g.clock.Await(ctx, timeout, func() (bool, <-chan struct{}) {
		g.mu.Lock()
		defer g.mu.Unlock()
		return done(), guard.changed
	})
}

// startLoses returns, by server, the settings that its guard says it would not start with.
func (g *Guards) startLoses(servers []api.Server) map[string][]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	loses := map[string][]string{}
	for _, server := range servers {
		if guard := g.byAddr[server.Addr()]; guard != nil && g.clock.Now().Sub(guard.seen) <= maxDiskReportAge {
			loses[server.Name] = guard.startLoses
		}
	}
	return loses
}
