package hosts

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// ServerCertificates verifies MySQL servers by the journal's pins and the installation's CA, and remembers what each presented last. It
// implements conn.Verifier.
type ServerCertificates struct {
	// Trust is zero where the installation issues no certificates to MySQL.
	Trust pki.MySQLTrust
	// ByCA is true if mysql.ca verifies the servers of this site. Their pins then only follow, for the dump services and the commands.
	ByCA  bool
	State func() *journal.State
	Now   func() time.Time

	mu      sync.Mutex
	latest  map[string]presented      // by the server's address
	changed chan struct{}             // closed when a server presents another certificate, or its pin changes
	files   map[string]authorityFiles // by the server's address
	givenUp map[link]topology.SourceProof
	terms   atomic.Int32 // more than 0 while this watcher leads
}

// presented is what a server showed in a handshake. leaf is nil unless it is a certificate of the installation. pin is "" without TLS.
type presented struct {
	leaf *x509.Certificate
	pin  string
	at   time.Time

	digest    [sha256.Size]byte // of the whole chain
	authority pki.Authority
	issuer    string    // the name of the leaf's
	ends      time.Time // the leaf's last moment
	named     bool      // the leaf names the server's host
}

// examine returns what the server at addr shows by this chain. It checks signatures only if that differs from its latest.
func (c *ServerCertificates) examine(addr string, chain []*x509.Certificate) presented {
	if len(chain) == 0 {
		return presented{}
	}
	var all []byte
	for _, cert := range chain {
		all = append(all, cert.Raw...)
	}
	shown := presented{pin: pki.Pin(chain), digest: sha256.Sum256(all), issuer: string(chain[0].RawIssuer), ends: chain[0].NotAfter}
	if latest := c.of(addr); latest.pin == shown.pin && latest.digest == shown.digest {
		return latest
	}
	host, _, _ := net.SplitHostPort(addr)
	if c.Trust.Recognizes(chain, host) {
		shown.leaf = chain[0]
	}
	shown.authority = pki.AuthorityOf(chain)
	shown.named = chain[0].VerifyHostname(host) == nil
	return shown
}

// Verify notes the chain that the server at addr presents, and reports whether a login may go on.
func (c *ServerCertificates) Verify(addr string, chain []*x509.Certificate) bool {
	shown := c.examine(addr, chain)
	shown.at = c.Now()
	admitted := c.admits(addr, shown)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		c.latest = map[string]presented{}
	}
	if before := c.latest[addr]; before.pin != shown.pin || before.digest != shown.digest {
		c.announceChange()
	}
	c.latest[addr] = shown
	return admitted
}

// admits decides whether a server has proved who it is. One that has never shown a certificate has nothing to prove.
func (c *ServerCertificates) admits(addr string, shown presented) bool {
	state := c.State()
	pin := state.Pins[addr]
	switch {
	case shown.leaf != nil, pin != "" && pin == shown.pin:
		return true
	case state.IsCertified(addr):
		return false
	}
	return pin == "" || c.ByCA && shown.pin != "" && !state.IsPeerHost(addr)
}

// Requires reports whether the server must present a certificate.
func (c *ServerCertificates) Requires(addr string) bool { return !c.admits(addr, presented{}) }

// Refused reports whether what it presented last is not admitted now.
func (c *ServerCertificates) Refused(addr string) bool {
	shown := c.of(addr)
	return !shown.at.IsZero() && !c.admits(addr, shown)
}

// hasLost reports whether the server had a certificate of the installation, and presented none in its latest handshake.
func (c *ServerCertificates) hasLost(addr string) bool {
	shown := c.of(addr)
	return !shown.at.IsZero() && shown.leaf == nil && c.State().IsCertified(addr)
}

// of returns the server's latest handshake. It is zero if there was none, or if c is nil.
func (c *ServerCertificates) of(addr string) presented {
	if c == nil {
		return presented{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest[addr]
}

func (c *ServerCertificates) forget(addr string) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.latest, addr)
}

// nextChange returns a channel that is closed when a server presents another certificate, or its pin changes.
func (c *ServerCertificates) nextChange() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return c.changed
}

// announceChange closes the channel of nextChange. The caller holds c.mu.
func (c *ServerCertificates) announceChange() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// pinChanged lets the guards fetch the CA of a certificate that is admitted now.
func (c *ServerCertificates) pinChanged() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.announceChange()
}

// addTo adds the servers of the caller's products to in: their certificates of the installation, and those that are refused.
func (c *ServerCertificates) addTo(in *summary.Installation, state *journal.State, by requests.Caller) {
	if c == nil {
		return
	}
	taken := map[string]bool{}
	for server := range state.MySQLServers() {
		if !by.Sees(server.Product) {
			continue
		}
		name, shown := server.Name, c.of(server.Addr)
		if taken[name] { // two products may each have a db1
			name += "@" + server.Addr
		}
		taken[name] = true
		switch leaf := shown.leaf; {
		case leaf != nil && !server.OfPeer:
			in.Certificates = append(in.Certificates,
				summary.Certificate{Role: summary.MySQLRole, Name: name, Begins: leaf.NotBefore, Expires: leaf.NotAfter, Enrolled: true})
		case shown.pin == "" && c.Now().Sub(shown.at) >= certifyWithin: // a mysqld that stops can break its last handshake off
		case c.Refused(server.Addr):
			in.Unverified = append(in.Unverified,
				summary.UnverifiedServer{Subject: name, Product: server.Product, Name: server.Name, Pin: shown.pin})
		}
	}
}

const (
	certifyEvery = 2 * time.Second
	// certifyWithin is how recent a handshake must be. An older one may be of a machine that has been replaced since.
	certifyWithin = 10 * time.Second
)

// CertifyServers pins each certificate that is admitted, and records which are of the installation, until the term ends.
func (s *Service) CertifyServers(term context.Context) {
	if s.serverCerts == nil {
		return
	}
	s.serverCerts.terms.Add(1)
	defer s.serverCerts.terms.Add(-1)
	// A watcher of 0.7.0 leaves the pins out of its snapshots. So all are sent at first, and again when the last one has been upgraded.
	for sentAt, protocol := -1, 0; term.Err() == nil; {
		if s.protocol != nil {
			protocol = s.protocol()
		}
		if s.certifyServers(term, protocol != sentAt) == nil {
			sentAt = protocol
		}
		s.clock.Await(term, certifyEvery, func() (bool, <-chan struct{}) { return false, nil })
	}
}

// certifyServers commits what is new, and with again also what the journal has.
func (s *Service) certifyServers(ctx context.Context, again bool) error {
	s.certifyMu.Lock()
	defer s.certifyMu.Unlock()
	state, now := s.watcher.State(), s.clock.Now()
	change := journal.SetCertified{Pins: map[string]string{}, Reason: "a CA vouches for it"}
	if again {
		change.Add = slices.Clone(state.Certified)
		maps.Copy(change.Pins, state.Pins)
	}
	for server := range state.MySQLServers() {
		addr, shown := server.Addr, s.serverCerts.of(server.Addr)
		if shown.pin == "" || now.Sub(shown.at) >= certifyWithin {
			continue
		}
		if shown.leaf != nil && !server.OfPeer && !state.IsCertified(addr) {
			change.Add = append(change.Add, addr)
		}
		if shown.pin != state.Pins[addr] && s.serverCerts.admits(addr, shown) {
			change.Pins[addr] = shown.pin
		}
	}
	if len(change.Add)+len(change.Pins) == 0 {
		return nil
	}
	return s.runner.Commit(ctx, requests.Caller{Actor: "failoverd"}, journal.Command{Certified: &change})
}
