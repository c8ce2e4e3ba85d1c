package cluster

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/failoverd/failoverd/internal/pki"
)

// certRecheckInterval is how often the certificates of open connections are checked again with Config.Check.
const certRecheckInterval = time.Second

// PeerCertificates returns the certificate that each other member showed when this node last called it, by ID.
func (n *Node) PeerCertificates() map[string]pki.Identity {
	out := map[string]pki.Identity{}
	if n.stream == nil {
		return out
	}
	peers := n.Peers()
	n.stream.mu.Lock()
	defer n.stream.mu.Unlock()
	for _, p := range peers {
		if identity, known := n.stream.shown[p.Addr]; known {
			out[p.ID] = identity
		}
	}
	return out
}

// verifyPeer checks the peer's certificate after the TLS handshake, and registers the connection for rechecks. dialled is the address that
// this node called, or "".
func (s *tlsStreamLayer) verifyPeer(conn *tls.Conn, dialled string) error {
	state := conn.ConnectionState()
	if err := s.check(&state); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted[conn] = &state
	if dialled != "" {
		s.shown[dialled] = pki.Identify(&state)
	}
	return nil
}

// recheckCertificates ends the connections whose certificates no longer pass the check, until the stream is closed.
func (s *tlsStreamLayer) recheckCertificates() {
	for again := time.Tick(certRecheckInterval); ; {
		select {
		case <-again:
		case <-s.closed:
			return
		}
		for conn, state := range s.stillOpen() {
			if err := s.check(state); err != nil {
				s.log.Warn("watcher connection ended", "with", conn.RemoteAddr().String(), "error", err)
				s.closeConn(conn)
			}
		}
	}
}

// stillOpen returns the accepted connections that are open, and forgets the others.
func (s *tlsStreamLayer) stillOpen() map[net.Conn]*tls.ConnectionState {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := map[net.Conn]*tls.ConnectionState{}
	for conn, state := range s.accepted {
		if _, tracked := s.conns[conn]; tracked {
			open[conn] = state
		} else {
			delete(s.accepted, conn)
		}
	}
	return open
}
