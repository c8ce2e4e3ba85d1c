package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/pki"
)

// handshakeTimeout limits the time in which a caller must show its certificate.
const handshakeTimeout = 5 * time.Second

var (
	errDisconnected = errors.New("this watcher has disconnected itself")
	errClosed       = errors.New("the Raft listener is closed")
)

// tlsStreamLayer carries Raft's connections over mutual TLS, and tracks them so that it can cut all at once. Raft keeps sending heartbeats
// while its main loop waits for a hanging disk, so such a leader would otherwise never be replaced.
type tlsStreamLayer struct {
	listener       net.Listener
	advertise      hostPort
	server, client *tls.Config
	check          func(*tls.ConnectionState) error
	log            hclog.Logger
	ready          chan net.Conn // accepted connections whose peer has proved to be a watcher

	parted chan struct{} // signals that a watcher has closed its last connection to this one

	mu       sync.Mutex
	conns    map[net.Conn]string               // the value is the calling watcher's name; "" for outgoing connections
	dialled  map[net.Conn]string               // the address of each outgoing connection
	callers  map[string]bool                   // the watchers that have connected since the start
	isCut    bool                              // true while all connections are refused
	contact  map[string]time.Time              // peer address → when it last answered us
	shown    map[string]pki.Identity           // peer address → the certificate that it showed last
	accepted map[net.Conn]*tls.ConnectionState // the connections that recheckCertificates checks

	closeOnce sync.Once
	closed    chan struct{}
	workers   sync.WaitGroup
}

// hostPort is a net.Addr that may hold a host name, which peers resolve each time they dial.
type hostPort string

func (hostPort) Network() string  { return "tcp" }
func (a hostPort) String() string { return string(a) }

func listen(cfg Config, log hclog.Logger) (*tlsStreamLayer, error) {
	l := cfg.testing.listener
	if l == nil {
		var err error
		if l, err = net.Listen("tcp", cfg.Bind); err != nil {
			return nil, fmt.Errorf("listen for watchers on %q: %w", cfg.Bind, err)
		}
	}
	advertise := cfg.Advertise
	if advertise == "" {
		advertise = l.Addr().String()
		if a, ok := l.Addr().(*net.TCPAddr); ok && a.IP.IsUnspecified() {
			return nil, errors.Join(
				fmt.Errorf("the other watchers cannot connect to %s: set the address under which they reach this one", advertise),
				l.Close())
		}
	}
	s := &tlsStreamLayer{
		listener:  l,
		advertise: hostPort(advertise),
		server:    pki.RequireRole(cfg.ServerTLS, pki.RoleWatcher),
		client:    pki.RequireRole(cfg.ClientTLS, pki.RoleWatcher),
		log:       log,
		ready:     make(chan net.Conn),
		parted:    make(chan struct{}, 1),
		conns:     map[net.Conn]string{},
		callers:   map[string]bool{},
		dialled:   map[net.Conn]string{},
		contact:   map[string]time.Time{},
		closed:    make(chan struct{}),
		check:     cfg.Check,
		shown:     map[string]pki.Identity{},
		accepted:  map[net.Conn]*tls.ConnectionState{},
	}
	// Watchers offer no protocol. An HTTP client does, and so learns that this is the wrong port before its certificate is refused.
	s.server.NextProtos = []string{"failoverd-raft"}
	if s.check == nil {
		s.check = func(*tls.ConnectionState) error { return nil }
	}
	s.workers.Go(s.recheckCertificates)
	s.workers.Go(s.acceptLoop)
	return s, nil
}

// acceptLoop accepts connections, and runs each TLS handshake in its own goroutine so that a silent caller blocks no other.
func (s *tlsStreamLayer) acceptLoop() {
	for {
		raw, err := s.listener.Accept()
		if err != nil {
			select {
			case <-s.closed:
				return
			case <-time.After(50 * time.Millisecond): // out of file descriptors, most likely
				s.log.Error("watcher connection not accepted", "error", err)
				continue
			}
		}
		s.workers.Go(func() { s.handshake(raw) })
	}
}

// handshake runs the TLS handshake of an incoming connection, verifies the peer, and queues the connection for Accept.
func (s *tlsStreamLayer) handshake(raw net.Conn) {
	conn := tls.Server(raw, s.server)
	if !s.track(conn, "") {
		raw.Close()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	err := conn.HandshakeContext(ctx)
	if err == nil {
		err = s.verifyPeer(conn, "")
	}
	if err != nil {
		s.closeConn(conn)
		// A port check that says nothing is no news, and neither is what our own cut ended.
		if !s.isDisconnected() && !errors.Is(err, io.EOF) {
			s.log.Warn("watcher connection refused", "from", raw.RemoteAddr().String(), "error", err)
		}
		return
	}
	state := conn.ConnectionState()
	if !s.track(conn, pki.Subject(&state)) {
		conn.Close()
		return
	}
	select {
	case s.ready <- &peerConn{Conn: conn, stream: s}:
	case <-s.closed:
		s.closeConn(conn)
	}
}

// Accept returns the next incoming connection that has passed the TLS handshake as a watcher.
func (s *tlsStreamLayer) Accept() (net.Conn, error) {
	select {
	case conn := <-s.ready:
		return conn, nil
	case <-s.closed:
		return nil, errClosed
	}
}

// Dial opens a TLS connection to a peer. The peer's certificate must be a watcher's, and must name the dialled host.
func (s *tlsStreamLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return s.dial(ctx, string(to))
}

func (s *tlsStreamLayer) dial(ctx context.Context, to string) (net.Conn, error) {
	if s.isDisconnected() {
		return nil, errDisconnected
	}
	conn, err := s.connect(ctx, to)
	if err != nil {
		return nil, fmt.Errorf("dial watcher %s: %w", to, err)
	}
	if !s.track(conn, "") {
		conn.Close()
		return nil, errDisconnected
	}
	if err := s.verifyPeer(conn, to); err != nil {
		s.closeConn(conn)
		return nil, fmt.Errorf("dial watcher %s: %w", to, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialled[conn] = to
	return &peerConn{Conn: conn, stream: s, dialled: to}, nil
}

// connect connects to a peer, and agrees on TLS for the peer's host name.
func (s *tlsStreamLayer) connect(ctx context.Context, to string) (*tls.Conn, error) {
	socket, err := dial.Dialer{}.DialContext(ctx, "tcp", to)
	if err != nil {
		return nil, err
	}
	config := s.client.Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(to) // the dial has checked it
	}
	conn := tls.Client(socket, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, err
	}
	return conn, nil
}

// Close closes the listener and every connection. Raft's own transport would leave the connections open.
func (s *tlsStreamLayer) Close() error {
	var err error
	s.closeOnce.Do(func() {
		close(s.closed)
		err = s.listener.Close()
		s.disconnectAll()
		s.workers.Wait()
	})
	return err
}

// Addr returns the address that is advertised to the peers.
func (s *tlsStreamLayer) Addr() net.Addr { return s.advertise }

// disconnectAll closes every connection, and refuses new ones until allowConnections.
func (s *tlsStreamLayer) disconnectAll() {
	s.mu.Lock()
	s.isCut = true
	conns := s.conns
	s.conns = map[net.Conn]string{}
	clear(s.dialled)
	s.mu.Unlock()
	for conn := range conns {
		closeNow(conn)
	}
}

// allowConnections lets the node connect to its peers again after it has disconnected itself.
func (s *tlsStreamLayer) allowConnections() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isCut = false
}

// isDisconnected reports whether this node has disconnected itself from its peers.
func (s *tlsStreamLayer) isDisconnected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isCut
}

// lastContact returns when the peer at an address last sent us anything on a connection that we began; zero
// when it never did.
func (s *tlsStreamLayer) lastContact(addr string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.contact[addr]
}

// hasDialled reports whether a connection that this node has begun is open to the peer at an address.
func (s *tlsStreamLayer) hasDialled(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(slices.Collect(maps.Values(s.dialled)), addr)
}

// track registers a connection and, once known, the calling watcher's name. It returns false while connections are refused.
func (s *tlsStreamLayer) track(conn net.Conn, caller string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isCut {
		return false
	}
	s.conns[conn] = caller
	if caller != "" {
		s.callers[caller] = true
	}
	return true
}

// closeConn closes and forgets conn. It signals on s.parted if that was a watcher's last connection to this node.
func (s *tlsStreamLayer) closeConn(conn net.Conn) {
	s.mu.Lock()
	caller := s.conns[conn]
	delete(s.conns, conn)
	delete(s.dialled, conn)
	s.mu.Unlock()
	closeNow(conn)
	if caller != "" && s.hasDisconnected(caller) {
		select {
		case s.parted <- struct{}{}:
		default:
		}
	}
}

// hasDisconnected reports whether watcher id had connections to this node and has none left. It is always false for a watcher whose
// certificate's name differs from its ID.
func (s *tlsStreamLayer) hasDisconnected(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.callers[id] {
		return false
	}
	for _, caller := range s.conns {
		if caller == id {
			return false
		}
	}
	return true
}

// closeNow closes the socket below TLS: TLS's own goodbye may wait up to 5 s for a peer that does not read.
func closeNow(conn net.Conn) {
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	conn.Close()
}

// peerConn is a tracked connection to another watcher. It records when a dialled peer last sent data.
type peerConn struct {
	net.Conn
	stream  *tlsStreamLayer
	dialled string // the address that this node dialled; "" for an incoming connection
}

func (c *peerConn) Read(p []byte) (int, error) {
	k, err := c.Conn.Read(p)
	if k > 0 && c.dialled != "" {
		c.stream.mu.Lock()
		c.stream.contact[c.dialled] = time.Now()
		c.stream.mu.Unlock()
	}
	return k, err
}

func (c *peerConn) Close() error {
	c.stream.closeConn(c.Conn)
	return nil
}
