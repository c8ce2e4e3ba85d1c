package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/host/socket"
)

// listener is one port of the proxy: its open sessions, and the route for new ones.
type listener struct {
	port
	p      *Proxy
	done   chan struct{} // closed with the listener
	slots  chan struct{} // a semaphore that limits concurrent connection attempts
	queue  waitQueue
	counts counter

	serving sync.WaitGroup // the loop that accepts, and the clients that have no server yet

	mu       sync.Mutex
	socket   net.Listener
	route    route
	holds    int           // active switchover holds; while above 0, no new connection goes to the writer
	over     chan struct{} // closed when the route is replaced, or a hold changes it
	sessions map[*session]struct{}
	failed   map[string]time.Time // by address: when a connection attempt last failed

	kept      *os.File    // the listening socket, kept for the next process
	left      []net.Conn  // clients without a server yet, kept for the next process
	inherited []*session  // sessions from the previous process, paused until a config arrives
	noConfig  *time.Timer // closes the inherited sessions if no config arrives
}

const (
	// maxParallelDials limits concurrent connection attempts: after a failover thousands of clients may wait for one server.
	maxParallelDials = 256
	// dialFailurePenalty is how long an unreachable server is tried last.
	dialFailurePenalty = 3 * time.Second
	// readerGrace is how long a connection may keep working after its server was removed from the readers.
	readerGrace = time.Minute
	// minCancellableAge is how long a statement must have run before its client may want to cancel it.
	minCancellableAge = 50 * time.Millisecond
	// acceptPause is how long the listener waits when the process has too many files open.
	acceptPause = 100 * time.Millisecond
)

// newListener returns p's listener for the address at. It is not open yet, and has no server to route to.
func newListener(p *Proxy, at port) *listener {
	d := &listener{p: p, port: at, slots: make(chan struct{}, maxParallelDials), over: make(chan struct{}),
		done:  make(chan struct{}),
		route: route{why: "no config was received yet"}, sessions: map[*session]struct{}{}, failed: map[string]time.Time{}}
	d.queue.logger = p.logger.With("for", string(at.purpose))
	return d
}

// listen opens the port if it is not open.
func (d *listener) listen(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.socket != nil || d.closed() {
		return nil
	}
	l, err := d.open(ctx)
	if err != nil {
		return err
	}
	d.startAccepting(l)
	return nil
}

// startAccepting starts the accept loop on l. The caller holds d.mu.
func (d *listener) startAccepting(l net.Listener) {
	d.socket = l
	d.p.logger.Info("listening", "addr", d.addr, "for", string(d.purpose))
	d.serving.Go(func() { d.accept(l) })
}

// open starts listening on the port's TCP address or Unix socket.
func (p port) open(ctx context.Context) (net.Listener, error) {
	if p.isSocket() {
		l, err := socket.Listen(p.addr)
		if err != nil {
			return nil, fmt.Errorf("socket %s: %w", p.addr, err)
		}
		return l, nil
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", p.addr)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("port %s is in use by another program: stop that one, or choose another port", p.addr)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("port %s may only be opened by root or with CAP_NET_BIND_SERVICE", p.addr)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("%s is no address of this machine", p.addr)
	case err != nil:
		return nil, fmt.Errorf("port %s: %w", p.addr, err)
	}
	return l, nil
}

// accept serves each client of l in its own goroutine until d is closed. It retries a failed Accept after a pause.
func (d *listener) accept(l net.Listener) {
	crowded := false
	for {
		client, err := l.Accept()
		switch {
		case err == nil:
			crowded = false
			d.serving.Go(func() { d.serve(client) })
			continue
		case d.closed():
			return
		case !crowded:
			crowded = true
			d.p.logger.Error("connections are not accepted and wait", "addr", d.addr, "error", withFileLimitHint(err))
		}
		d.counts.fail(wire.NoSocket, withFileLimitHint(err))
		select {
		case <-d.done:
			return
		case <-time.After(acceptPause):
		}
	}
}

// withFileLimitHint adds advice about LimitNOFILE to a "too many open files" error.
func withFileLimitHint(err error) error {
	if errors.Is(err, syscall.EMFILE) {
		return fmt.Errorf("%w: raise LimitNOFILE of the service; each connection needs two", err)
	}
	return err
}

// close closes the port and aborts its sessions.
func (d *listener) close() {
	d.stopAccepting(false)
	d.startInherited(true)
	cutAll(d.openSessions())
	for _, client := range d.left {
		_ = client.Close()
	}
	_ = d.kept.Close() // nil if there is none
}

// stopAccepting returns when no new session can start. If keep is set, the port stays open and its clients wait for the next process.
func (d *listener) stopAccepting(keep bool) {
	defer d.serving.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed() {
		return
	}
	close(d.done)
	d.signalRouteChange()
	switch {
	case d.socket == nil:
	case keep:
		var err error
		if d.kept, err = socket.Detach(d.socket); err != nil {
			d.p.logger.Error("port closed", "addr", d.addr, "error", withFileLimitHint(err))
		}
	default:
		_ = d.socket.Close()
	}
}

// keepForHandover keeps a client that has no server yet for the next process. It returns false if no handover is in progress.
func (d *listener) keepForHandover(client net.Conn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.kept != nil {
		d.left = append(d.left, client)
	}
	return d.kept != nil
}

func (d *listener) openSessions() []*session {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.sessions))
}

// signalRouteChange makes pending connection attempts read the route again. The caller holds d.mu.
func (d *listener) signalRouteChange() {
	close(d.over)
	d.over = make(chan struct{})
}

func (d *listener) closed() bool {
	select {
	case <-d.done:
		return true
	default:
		return false
	}
}

// currentRoute returns the route for new connections, and a channel that is closed when it is replaced.
func (d *listener) currentRoute() (route, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.holds > 0 {
		return d.route.withoutWriter(), d.over
	}
	return d.route, d.over
}

// hasServer reports whether the current route has at least one server.
func (d *listener) hasServer() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.route.servers) > 0
}

// setRoute replaces the route, and returns when the connections to an old master are aborted. It reports whether the route changed.
func (d *listener) setRoute(now route) (changed bool) {
	d.mu.Lock()
	before := d.route
	if now.same(before) {
		d.mu.Unlock()
		return false
	}
	d.route = now
	maps.DeleteFunc(d.failed, func(addr string, _ time.Time) bool { return !now.includes(addr) })
	d.signalRouteChange()
	var dead, leaving []*session
	for s := range d.sessions {
		switch fateOf(s.addr, before, now) {
		case cutSession:
			dead = append(dead, s)
		case drainSession:
			leaving = append(leaving, s)
		}
	}
	d.mu.Unlock()
	start, waiting := time.Now(), d.queue.length()
	cutAll(dead)
	d.startInherited(false)
	d.p.logger.Info("connections lead elsewhere", "for", string(d.purpose), "epoch", now.epoch, "to", now.String(),
		"cut", len(dead), "took", time.Since(start).Round(time.Microsecond), "leaving", len(leaving), "waiting", waiting)
	if len(leaving) > 0 {
		go d.drainReaders(leaving)
	}
	return true
}

// register adds a session to the listener. begun is the route's change channel from when the connection attempt began. It returns false if
// the route has changed since, or the listener is closed.
func (d *listener) register(s *session, begun <-chan struct{}) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.over != begun || d.closed() {
		return false
	}
	d.sessions[s] = struct{}{}
	return true
}

// unregister marks s as ended and removes it from the listener's open sessions.
func (d *listener) unregister(s *session) {
	s.ended.Store(true)
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.sessions, s)
}

// rankServers returns the servers of a route, the best first.
func (d *listener) rankServers(r route) []server {
	if len(r.servers) == 1 {
		return r.servers
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	now, merits := time.Now(), map[string]serverStats{}
	for addr, at := range d.failed {
		merits[addr] = serverStats{failing: now.Sub(at) < dialFailurePenalty}
	}
	for s := range d.sessions {
		if running := s.gate.statementAge(now); running >= minCancellableAge {
			merits[s.addr] = serverStats{merits[s.addr].failing, max(merits[s.addr].running, running)}
		}
	}
	return sortServers(r.servers, d.p.machine, d.p.cfg.Zone, merits)
}

// markUnreachable records a failed connection attempt, so that the server is tried last for a while.
func (d *listener) markUnreachable(addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed[addr] = time.Now()
}

// localAddr returns the bound TCP address. It is zero for a Unix socket, and before the port is open.
func (d *listener) localAddr() netip.AddrPort {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.socket == nil || d.isSocket() {
		return netip.AddrPort{}
	}
	at := d.socket.Addr().(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
