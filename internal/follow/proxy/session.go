package proxy

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// session is one client connection and the MySQL server connection that it is forwarded to.
type session struct {
	listener   *listener
	addr       string // the address of the server
	began      time.Time
	protection passwordProtection
	gate       gate        // decides when a drain may close the session
	unsent     unsentBytes // owned by pump while that runs
	errorSent  bool        // true if pump has sent the client a final error packet

	started sync.Once
	resumed chan struct{} // signals that a drain was canceled
	over    chan struct{} // closed when the session is cut
	stopped chan struct{} // closed when the pump has ended
	parked  atomic.Bool   // true while the session is paused for a handover
	ended   atomic.Bool   // true once the listener has dropped the session

	sending sync.Mutex // held while bytes are between the gate and the client

	mu     sync.Mutex
	client net.Conn
	server *net.TCPConn
}

// unsentBytes is data that the proxy had accepted for forwarding, but not yet written, when the session was paused for a restart (see
// Handover).
type unsentBytes struct {
	ToServer, ToClient []byte
}

// newSession returns a session for a client of d that goes to the MySQL server at addr.
func newSession(d *listener, addr string) *session {
	return &session{listener: d, addr: addr, began: time.Now(),
		resumed: make(chan struct{}, 1), over: make(chan struct{}), stopped: make(chan struct{})}
}

// onGreeting starts protocol tracking with the server's greeting, and chooses the password protection for a Unix socket client.
func (s *session) onGreeting(greeting []byte) {
	s.gate.fromServer(greeting, s.began)
	if s.listener.isSocket() {
		s.protection = protectionFor(greeting)
	}
}

// attach gives the session its two connections. They are closed when forwarding ends.
func (s *session) attach(client net.Conn, server *net.TCPConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client, s.server = client, server
	if s.isCut() {
		s.interrupt()
	}
}

// start begins to forward bytes, once both connections are attached.
func (s *session) start() { s.started.Do(func() { go s.pump() }) }

// resume cancels a drain of the session, and retries the client's bytes that the drain held back.
func (s *session) resume() {
	if s.isCut() {
		return // its final error packet is still due
	}
	s.gate.cancelClose()
	select {
	case s.resumed <- struct{}{}:
	default:
	}
}

// signalEOF half-closes the client's connection at once, without waiting for the copying goroutines, because the client's pool may be
// checking the connection right now.
func (s *session) signalEOF() {
	if s.sending.TryLock() {
		defer s.sending.Unlock()
		s.closeWrite()
	}
}

// closeWrite shuts down the write side of the client's connection, and reports whether that succeeded.
func (s *session) closeWrite() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	half, can := s.client.(interface{ CloseWrite() error })
	return can && half.CloseWrite() == nil
}

// cut aborts the session, even before its connections are attached. Bytes in flight to the server are dropped, in the kernel too.
func (s *session) cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isCut() {
		return
	}
	close(s.over)
	if s.server != nil {
		s.interrupt()
	}
}

// isCut reports whether the session was aborted.
func (s *session) isCut() bool {
	select {
	case <-s.over:
		return true
	default:
		return false
	}
}

// interrupt resets the server connection and unblocks all I/O on the client's. The caller holds s.mu.
func (s *session) interrupt() {
	_ = s.server.SetLinger(0)
	_ = s.server.Close()
	_ = s.client.SetReadDeadline(pastDeadline)
	_ = s.client.SetWriteDeadline(time.Now().Add(errorWriteTimeout))
}

// pause stops forwarding and leaves both connections open, for a handover. It returns false if the session was cut.
func (s *session) pause() bool {
	s.parked.Store(true)
	_ = s.client.SetDeadline(pastDeadline)
	_ = s.server.SetDeadline(pastDeadline)
	s.resume()
	s.start()
	<-s.stopped
	return !s.isCut()
}

// pastDeadline is a deadline that makes blocked I/O return at once.
var pastDeadline = time.Unix(1, 0)

// cutAll aborts the sessions. When it returns, none of their bytes can reach a server.
func cutAll(sessions []*session) {
	for _, s := range sessions {
		s.cut()
	}
}
