package mysql

import (
	"context"
	"database/sql/driver"
	"net"
	"sync"
	"time"
)

// pingConn is the connection for pings. The driver is always blocked reading the answer to a Ping, whose request the socket holds back
// until a caller wants to ping. So one read detects both the answer and a closed connection. A server that dies closes its connections, and
// is probed again at once. A frozen or unreachable one closes none, and is detected by the pings.
type pingConn struct {
	socket *gatedConn
	answer chan error    // the result of the ping that was sent
	ended  chan struct{} // closed when the connection has ended
}

// newPingConn takes over conn, which runs on socket. It calls lost when the server closes the connection while no ping is under way.
func newPingConn(conn driver.Conn, socket *gatedConn, lost func()) *pingConn {
	l := &pingConn{socket: socket, answer: make(chan error, 1), ended: make(chan struct{})}
	socket.holdWrites()
	go func() {
		defer close(l.answer)
		defer close(l.ended)
		defer conn.Close() // says goodbye to a server that still listens
		for {
			err := conn.(driver.Pinger).Ping(context.Background())
			if asked := socket.holdWrites(); asked {
				l.answer <- err
			} else if err != nil && !socket.isClosing() {
				lost()
			}
			if err != nil || socket.isClosing() {
				return
			}
		}
	}()
	return l
}

// ping sends the buffered ping and waits for the answer.
func (l *pingConn) ping(ctx context.Context) error {
	if err := l.socket.releaseWrites(); err != nil {
		return driver.ErrBadConn
	}
	select {
	case err, answered := <-l.answer:
		if !answered { // it ended before the ping was sent
			return driver.ErrBadConn
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isClosed reports whether the connection has ended.
func (l *pingConn) isClosed() bool {
	select {
	case <-l.ended:
		return true
	default:
		return false
	}
}

// abort drops the connection at once, for a server that does not answer.
func (l *pingConn) abort() { l.socket.abort() }

// lastPingTimeout is how long a server may take to answer the last ping before a clean disconnect.
const lastPingTimeout = 200 * time.Millisecond

// close disconnects cleanly, so that the server does not count an aborted connection.
func (l *pingConn) close() {
	_ = l.socket.SetReadDeadline(time.Now().Add(lastPingTimeout)) // fails for a closed connection, which has ended
	l.socket.beginClose()
	<-l.ended
}

// gatedConn is a TCP connection that can buffer writes until they are released. It remembers the network's own error, which the driver
// replaces with its "invalid connection".
type gatedConn struct {
	*net.TCPConn
	failure error // the network's error from Read

	mu      sync.Mutex
	holds   bool   // writes are being buffered
	held    []byte // the buffered bytes
	asked   bool   // a caller waits for the next answer
	closing bool   // this side has begun to close the connection
}

// Read reads from the connection, and remembers a network error.
func (s *gatedConn) Read(b []byte) (int, error) {
	n, err := s.TCPConn.Read(b)
	if err != nil && s.failure == nil {
		s.failure = err
	}
	return n, err
}

// Write buffers b while writes are held, and otherwise sends it.
func (s *gatedConn) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holds {
		s.held = append(s.held, b...)
		return len(b), nil
	}
	return s.TCPConn.Write(b)
}

// holdWrites buffers the next ping until it is released. asked reports whether a caller was waiting for the previous one.
func (s *gatedConn) holdWrites() (asked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked, s.asked, s.holds, s.held = s.asked, false, !s.closing, s.held[:0]
	return asked
}

// releaseWrites sends the buffered ping, or lets the next write through if none is buffered yet.
func (s *gatedConn) releaseWrites() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked, s.holds = true, false
	return s.flush()
}

// flush sends the buffered bytes. The caller holds mu.
func (s *gatedConn) flush() error {
	if len(s.held) == 0 {
		return nil
	}
	_, err := s.TCPConn.Write(s.held)
	return err
}

// beginClose sends the last ping and stops buffering, so that the driver can disconnect cleanly.
func (s *gatedConn) beginClose() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holds, s.closing = false, true
	_ = s.flush() // else the reading ends
}

// abort closes the connection at once.
func (s *gatedConn) abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closing = true
	s.TCPConn.Close()
}

// isClosing reports whether this side has begun to close the connection.
func (s *gatedConn) isClosing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing
}
