package hosts

import (
	"context"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
)

// ServerCertificates verifies the MySQL servers that have once presented a certificate of the installation, and remembers what each
// presented last. It implements conn.Verifier.
type ServerCertificates struct {
	Trust pki.MySQLTrust
	State func() *journal.State
	Now   func() time.Time

	mu     sync.Mutex
	latest map[string]presented // by the server's address
}

// presented is what a server showed in a handshake. leaf is nil unless it is a certificate of the installation.
type presented struct {
	leaf *x509.Certificate
	at   time.Time
}

// Verify notes the chain that the server at addr presents, and reports whether a login may go on.
func (c *ServerCertificates) Verify(addr string, chain []*x509.Certificate) bool {
	shown := presented{at: c.Now()}
	if host, _, _ := net.SplitHostPort(addr); c.Trust.Recognizes(chain, host) {
		shown.leaf = chain[0]
	}
	c.mu.Lock()
	if c.latest == nil {
		c.latest = map[string]presented{}
	}
	c.latest[addr] = shown
	c.mu.Unlock()
	return shown.leaf != nil || !c.Requires(addr)
}

// Requires reports whether the server must present a certificate of the installation.
func (c *ServerCertificates) Requires(addr string) bool { return c.State().IsCertified(addr) }

// Presents reports whether it did so in its latest handshake.
func (c *ServerCertificates) Presents(addr string) bool { return c.of(addr).leaf != nil }

// Refused reports whether it had to, and did not.
func (c *ServerCertificates) Refused(addr string) bool {
	shown := c.of(addr)
	return !shown.at.IsZero() && shown.leaf == nil && c.Requires(addr)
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

// addTo adds the servers of the caller's products to in: their certificates of the installation, and those that are refused.
func (c *ServerCertificates) addTo(in *summary.Installation, state *journal.State, by requests.Caller) {
	if c == nil {
		return
	}
	taken := map[string]bool{}
	for _, product := range slices.DeleteFunc(state.Names(), func(product string) bool { return !by.Sees(product) }) {
		for _, server := range state.Products[product].Chain.Servers {
			name, addr := server.Name, server.Addr()
			if taken[name] { // two products may each have a db1
				name += "@" + addr
			}
			taken[name] = true
			if leaf := c.of(addr).leaf; leaf != nil {
				in.Certificates = append(in.Certificates,
					summary.Certificate{Role: summary.MySQLRole, Name: name, Begins: leaf.NotBefore, Expires: leaf.NotAfter, Enrolled: true})
			} else if c.Refused(addr) {
				in.Unverified = append(in.Unverified, summary.UnverifiedServer{Subject: name, Product: product, Name: server.Name})
			}
		}
	}
}

const (
	certifyEvery = 2 * time.Second
	// certifyWithin is how recent a handshake must be. An older one may be of a machine that has been replaced since.
	certifyWithin = 10 * time.Second
)

// CertifyServers records in the journal which servers have presented a certificate of the installation, until the term ends.
func (s *Service) CertifyServers(term context.Context) {
	if s.serverCerts == nil {
		return
	}
	known := s.watcher.State().Certified // once more, for a watcher that has been upgraded since
	for term.Err() == nil {
		if s.certifyServers(term, known) == nil {
			known = nil
		}
		s.clock.Await(term, certifyEvery, func() (bool, <-chan struct{}) { return false, nil })
	}
}

// certifyServers commits the servers that are newly certified, and those of again that still are.
func (s *Service) certifyServers(ctx context.Context, again []string) error {
	s.certifyMu.Lock()
	defer s.certifyMu.Unlock()
	state, now := s.watcher.State(), s.clock.Now()
	add := slices.DeleteFunc(slices.Clone(again), func(addr string) bool { return !state.IsCertified(addr) })
	for _, p := range state.Products {
		for _, server := range p.Chain.Servers {
			addr := server.Addr()
			if shown := s.serverCerts.of(addr); shown.leaf != nil && now.Sub(shown.at) < certifyWithin && !state.IsCertified(addr) {
				add = append(add, addr)
			}
		}
	}
	if len(add) == 0 {
		return nil
	}
	return s.runner.Commit(ctx, requests.Caller{Actor: "failoverd"}, journal.Command{Certified: &journal.SetCertified{Add: add}})
}

// Unverify ends the verification of a server, until it presents a certificate of the installation again. It makes no plan, so it works
// while a failover waits for that server.
func (s *Service) Unverify(ctx context.Context, by requests.Caller, product string, ask api.UnverifyRequest) error {
	p, err := s.runner.Product(product)
	if err != nil {
		return err
	}
	s.certifyMu.Lock()
	defer s.certifyMu.Unlock()
	server, listed := p.Chain.Server(ask.Server)
	switch {
	case strings.TrimSpace(ask.Reason) == "":
		return api.BadRequestf("reason is missing: the history must say why the server is no longer verified")
	case !listed:
		return requests.NoServerError(p.Chain, ask.Server)
	case s.serverCerts.Presents(server.Addr()):
		return api.Errorf(api.Refused, "%s presented its certificate at the leader's last login, and would be verified again", server.Name).
			WithHelp("make the change first. Then run \"failoverd doctor %s\", which logs in, and repeat this command", product)
	case !s.watcher.State().IsCertified(server.Addr()):
		return nil
	}
	return s.runner.Commit(ctx, by, journal.Command{Certified: &journal.SetCertified{Release: server.Addr(), Product: product,
		Reason: ask.Reason}})
}
