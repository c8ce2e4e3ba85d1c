package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	// dialTimeout makes the proxy redial sooner than the kernel resends: its second SYN comes after a second, its fourth after seven.
	dialTimeout = 2 * time.Second
	// greetingTimeout is how long a server may take to send its greeting if there are others to try.
	greetingTimeout = time.Second
	retryMin        = 20 * time.Millisecond
	retryMax        = 500 * time.Millisecond
	// errorWriteTimeout limits the write of an error packet to a client that does not read.
	errorWriteTimeout = time.Second
)

// serve connects a new client to a server and starts its session, or sends it an error after Config.Wait.
func (d *listener) serve(client net.Conn) {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), d.p.cfg.Wait)
	defer cancel()
	present := watchClient(client, cancel)
	d.queue.enter()
	count := d.counts.begin()
	s, server, greeting, err := d.connect(ctx)
	how := connected
	if !present() {
		how = gone
		if err == nil {
			_ = server.Close()
			d.unregister(s)
		}
		_ = client.Close()
	} else if errors.Is(err, errClosed) && d.keepForHandover(client) {
		how = handedOver
	} else if err != nil {
		how = refused
		refuseClient(client, greeting, err, time.Since(begin))
	} else if _, err := client.Write(greeting); err != nil {
		how = gone
		_ = server.Close()
		_ = client.Close()
		d.unregister(s)
	} else {
		s.attach(client, server)
		s.start()
	}
	d.queue.leave(how, time.Since(begin))
	count(how, greeting, err)
}

// watchClient calls giveUp if a waiting client disconnects, or sends data before the greeting, which no MySQL client does. The returned
// function ends the watch and reports whether the client is still connected.
func watchClient(client net.Conn, giveUp func()) (present func() bool) {
	left := make(chan bool, 1)
	go func() {
		_, err := client.Read(make([]byte, 1))
		timeout, ok := err.(net.Error)
		stays := ok && timeout.Timeout()
		if !stays {
			giveUp()
		}
		left <- !stays
	}()
	return func() bool {
		_ = client.SetReadDeadline(pastDeadline)
		if <-left {
			return false
		}
		return client.SetReadDeadline(time.Time{}) == nil
	}
}

// connect tries the servers of the current route until one sends a greeting or ctx ends. The returned session is registered, so a route
// change can abort it. The bytes are the server's greeting, or, with an error, the error packet that a server sent instead.
func (d *listener) connect(ctx context.Context) (*session, *net.TCPConn, []byte, error) {
	pause := retryMin
	var reason error
	for {
		r, over := d.currentRoute()
		if d.closed() {
			return nil, nil, nil, errClosed
		}
		if len(r.servers) == 0 {
			reason = noServerError(r.why)
			select {
			case <-over:
				continue
			case <-ctx.Done():
				return nil, nil, nil, reason
			}
		}
		s, server, greeting, err := d.tryServers(ctx, r, over, pause)
		if err == nil || len(greeting) > 0 {
			return s, server, greeting, err
		}
		pause = retry.Backoff{Max: retryMax}.Next(pause)
		if reason == nil || ctx.Err() == nil && !errors.Is(err, errRouteChanged) { // what the end of our time interrupted says less
			reason = err
		}
		if ctx.Err() != nil {
			return nil, nil, nil, reason
		}
	}
}

var (
	// errRouteChanged means that the route was replaced while a connection was being made.
	errRouteChanged = errors.New("the config changed meanwhile")
	errClosed       = errors.New("the proxy is being stopped")
)

// tryServers tries each server of a route once, and sleeps for pause if none is reachable. It counts against maxParallelDials meanwhile, so
// that waiting clients do not overrun a server that comes back. over is closed when the route is replaced. The bytes are the server's
// greeting, or, with an error, the error packet that a server sent instead.
func (d *listener) tryServers(ctx context.Context, r route, over <-chan struct{}, pause time.Duration) (*session, *net.TCPConn, []byte,
	error) {
	select {
	case d.slots <- struct{}{}:
	case <-over:
		return nil, nil, nil, errRouteChanged
	case <-ctx.Done():
		return nil, nil, nil, fmt.Errorf("%s does not answer, and other connections wait for it too", r.servers[0].addr)
	}
	defer func() { <-d.slots }()
	ctx, cancel := untilClosed(ctx, over)
	defer cancel()
	var failed error
	var refusal []byte
	for _, to := range d.rankServers(r) {
		server, greeting, err := d.dialServer(ctx, to.addr, len(r.servers) > 1)
		if err == nil {
			s := newSession(d, to.addr)
			s.onGreeting(greeting)
			if d.register(s, over) {
				return s, server, greeting, nil
			}
			_ = server.Close()
			return nil, nil, nil, errRouteChanged
		}
		if ctx.Err() != nil && failed == nil || ctx.Err() == nil {
			failed = err
		}
		if ctx.Err() != nil {
			break
		}
		d.markUnreachable(to.addr)
		if len(greeting) > 0 {
			refusal = greeting
		}
	}
	if len(refusal) == 0 {
		retry.Sleep(ctx, pause)
	}
	return nil, nil, refusal, failed
}

// untilClosed returns a context that also ends when the channel is closed.
func untilClosed(ctx context.Context, closed <-chan struct{}) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-closed:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
