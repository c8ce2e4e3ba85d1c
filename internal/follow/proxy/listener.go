package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/host/socket"
)

// listener is one port of the proxy: its open sessions, and the route for new ones.
type listener struct {
	port
	p     *Proxy
	done  chan struct{} // closed with the listener
	slots chan struct{} // taken while a connection is made
	queue queue

	mu       sync.Mutex
	socket   net.Listener
	route    route
	holds    int           // while there is one, new connections do not go to the writer
	over     chan struct{} // closed when the route is replaced, or a hold changes it
	sessions map[*session]struct{}
	servers  map[string]*serverStats
}

// serverStats is what a listener counts for one server.
type serverStats struct {
	connections int // those that are being made included
	served      int
	failed      time.Time
}

const (
	// atOnce bounds how many connections are being made at a time: after a failover thousands may wait for one server.
	atOnce = 256
	// failedFor is how long a server that could not be reached is tried last.
	failedFor = 3 * time.Second
	// grace is how long a connection may go on with what it does when its server is no reader any more.
	grace = time.Minute
	// quietFor is how long it must be silent after an answer to be closed before that.
	quietFor = time.Second
	// acceptPause is how long the listener waits when the process has too many files open.
	acceptPause = 100 * time.Millisecond
)

func newListener(p *Proxy, at port) *listener {
	d := &listener{p: p, port: at, slots: make(chan struct{}, atOnce), over: make(chan struct{}),
		done:  make(chan struct{}),
		route: route{why: "no config was received yet"}, sessions: map[*session]struct{}{}, servers: map[string]*serverStats{}}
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
	d.socket = l
	d.p.logger.Info("listening", "addr", d.addr, "for", string(d.purpose))
	go d.accept(l)
	return nil
}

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

func (d *listener) accept(l net.Listener) {
	crowded := false
	for {
		client, err := l.Accept()
		switch {
		case err == nil:
			crowded = false
			go d.serve(client)
			continue
		case d.closed():
			return
		case !crowded:
			crowded = true
			d.p.logger.Error("connections are not accepted and wait", "addr", d.addr, "error", advise(err))
		}
		select {
		case <-d.done:
			return
		case <-time.After(acceptPause):
		}
	}
}

// advise says what to do when the process may open no more files.
func advise(err error) error {
	if errors.Is(err, syscall.EMFILE) {
		return fmt.Errorf("%w: raise LimitNOFILE of the service; each connection needs two", err)
	}
	return err
}

// close closes the port and cuts its sessions.
func (d *listener) close() {
	d.mu.Lock()
	if !d.closed() {
		close(d.done)
		d.endRoute()
		if d.socket != nil {
			_ = d.socket.Close()
		}
	}
	sessions := slices.Collect(maps.Keys(d.sessions))
	d.mu.Unlock()
	cutAll(sessions)
}

// endRoute has the connections that are being made ask for the route again. The caller holds d.mu.
func (d *listener) endRoute() {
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

// hasServer says whether the route has a server.
func (d *listener) hasServer() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.route.servers) > 0
}

// setRoute replaces the route, and returns when the connections to an old master are cut.
func (d *listener) setRoute(now route) (changed bool) {
	d.mu.Lock()
	before := d.route
	if now.same(before) {
		d.mu.Unlock()
		return false
	}
	d.route = now
	d.endRoute()
	var dead, leaving []*session
	for s := range d.sessions {
		switch fateOf(s.addr, before, now) {
		case dies:
			dead = append(dead, s)
		case leaves:
			leaving = append(leaving, s)
		}
	}
	d.mu.Unlock()
	start, waiting := time.Now(), d.queue.length()
	cutAll(dead)
	d.p.logger.Info("connections lead elsewhere", "for", string(d.purpose), "epoch", now.epoch, "to", now.String(),
		"cut", len(dead), "took", time.Since(start).Round(time.Microsecond), "leaving", len(leaving), "waiting", waiting)
	if len(leaving) > 0 {
		go d.drainReaders(leaving)
	}
	return true
}

// drainReaders closes connections to servers that are no readers any more: as soon as they are silent outside a transaction, and
// all of them after the grace.
func (d *listener) drainReaders(leaving []*session) {
	end := time.After(grace)
	look := time.NewTicker(quietFor)
	defer look.Stop()
	for len(leaving) > 0 {
		late := false
		select {
		case <-d.done:
			return
		case <-end:
			late = true
		case <-look.C:
		}
		var quiet, busy []*session
		for _, s := range d.stillLeaving(leaving) {
			if late || s.gate.unusedFor(quietFor, time.Now()) {
				quiet = append(quiet, s)
			} else {
				busy = append(busy, s)
			}
		}
		cutAll(quiet)
		leaving = busy
	}
}

// stillLeaving keeps the sessions that are open and whose server has not become a reader again.
func (d *listener) stillLeaving(some []*session) []*session {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []*session
	for _, s := range some {
		if _, there := d.sessions[s]; there && !d.route.leadsTo(s.addr) {
			out = append(out, s)
		}
	}
	return out
}

// admit takes a connection in, unless the route was replaced since it was begun.
func (d *listener) admit(s *session, begun <-chan struct{}) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.over != begun || d.closed() {
		return false
	}
	d.sessions[s] = struct{}{}
	return true
}

func (d *listener) ended(s *session) {
	s.ended.Store(true)
	d.mu.Lock()
	delete(d.sessions, s)
	d.mu.Unlock()
	d.release(s.addr, false)
}

// rankServers returns the servers of a route, the best first.
func (d *listener) rankServers(r route) []server {
	if len(r.servers) == 1 {
		return r.servers
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return inOrder(r.servers, d.p.cfg.Zone, func(addr string) burden {
		known := d.servers[addr]
		if known == nil {
			return burden{}
		}
		return burden{known.connections, known.served, time.Since(known.failed) < failedFor}
	})
}

// reserve counts a connection that is about to be made, so that those made at the same time go elsewhere.
func (d *listener) reserve(addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.servers[addr] == nil {
		d.servers[addr] = &serverStats{}
	}
	d.servers[addr].connections++
	d.servers[addr].served++
}

// release takes back a reservation, or a connection that ended. failed says that the server could not be reached.
func (d *listener) release(addr string, failed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := d.servers[addr]
	known.connections--
	if failed {
		known.failed = time.Now()
	}
	if known.connections == 0 && !d.route.leadsTo(addr) {
		delete(d.servers, addr)
	}
}

// local is the address that the listener listens on.
func (d *listener) local() netip.AddrPort {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.socket == nil || d.isSocket() {
		return netip.AddrPort{}
	}
	at := d.socket.Addr().(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
