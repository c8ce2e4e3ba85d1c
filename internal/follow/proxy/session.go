package proxy

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// session is a client that is joined to a server.
type session struct {
	listener *listener
	addr     string // the server's
	began    time.Time
	gate     gate
	carrier  carrier
	ended    atomic.Bool
}

// carrier moves the bytes of one session through its gate.
type carrier interface {
	// join takes the two connections over. They are closed when the session ends, or at once on error.
	join(client net.Conn, server *net.TCPConn) error
	// resume offers the gate again what it did not let through.
	resume()
	// cut ends the session, also before join. What is on its way to the server is dropped, in the kernel too; then done is called.
	cut(done func())
}

// newSession is for a server that has just sent this greeting.
func newSession(d *listener, addr string, greeting []byte) *session {
	s := &session{listener: d, addr: addr, began: time.Now()}
	s.gate.fromServer(greeting, s.began)
	if d.isSocket() {
		s.carrier = newPump(s, protectionFor(greeting))
	} else {
		s.carrier = d.p.relays.carrierFor(s)
	}
	return s
}

// cutAll returns when nothing of the sessions can reach a server any more.
func cutAll(sessions []*session) {
	var all sync.WaitGroup
	all.Add(len(sessions))
	for _, s := range sessions {
		s.carrier.cut(all.Done)
	}
	all.Wait()
}
