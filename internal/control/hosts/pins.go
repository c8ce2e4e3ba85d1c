package hosts

import (
	"context"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// certificatePoll limits the wait of a guard that asks whether its server's certificate is wanted.
	certificatePoll = 3 * time.Second
	// lookTimeout limits the login by which the leader learns what a server presents now.
	lookTimeout = 3 * time.Second
)

// Pins returns the pins of the servers of the caller's products.
func (s *Service) Pins(by requests.Caller) []api.ServerPin {
	state, all := s.watcher.State(), []api.ServerPin{}
	for server := range state.MySQLServers() {
		if by.Sees(server.Product) {
			all = append(all, api.ServerPin{Product: server.Product, Server: server.Name, Addr: server.Addr, Pin: state.Pins[server.Addr]})
		}
	}
	return all
}

// ReportCertificate accepts a certificate that the leader has refused at a server's address, if the server's own host finds the same one
// there. Neither a stranger at the address nor a copy of the host can bring both about.
func (s *Service) ReportCertificate(ctx context.Context, by requests.Caller, ask api.CertificateReport) (api.CertificateReply, error) {
	if !by.Guard || s.serverCerts == nil {
		return api.CertificateReply{}, api.Errorf(api.Refused, "only the guard of a server can confirm its certificate")
	}
	if ask.Pin == "" {
		wanted := s.clock.Await(ctx, certificatePoll, func() (bool, <-chan struct{}) {
			changed := s.serverCerts.nextChange()
			return len(s.awaitingHost(by, ask.UUID)) > 0, changed
		})
		return api.CertificateReply{Wanted: wanted}, nil
	}
	s.certifyMu.Lock()
	defer s.certifyMu.Unlock()
	awaiting := s.awaitingHost(by, ask.UUID)
	for _, addr := range awaiting {
		if s.serverCerts.of(addr).pin == ask.Pin {
			return api.CertificateReply{}, s.pin(ctx, by, addr, ask.Pin)
		}
	}
	return api.CertificateReply{Wanted: len(awaiting) > 0}, nil
}

// awaitingHost returns the addresses of the calling guard's servers whose certificates are refused. uuid is what the guard has found, if
// anything.
func (s *Service) awaitingHost(by requests.Caller, uuid string) (addrs []string) {
	state := s.watcher.State()
	for product, p := range state.Products {
		for i := range p.Chain.Servers {
			server := &p.Chain.Servers[i]
			if !isGuardOf(by, product, server) {
				continue
			}
			// No failover needs a new data directory. The host's timer gives it the installation's keys before it is cloned.
			isRenewed := by.Identity.Issued && state.IsCertified(server.Addr()) && uuid != "" && uuid != server.UUID
			if !isRenewed && s.serverCerts.Refused(server.Addr()) && s.serverCerts.of(server.Addr()).pin != "" {
				addrs = append(addrs, server.Addr())
			}
		}
	}
	return addrs
}

// isGuardOf reports whether the calling guard's certificate fits this server of the product.
func isGuardOf(by requests.Caller, product string, server *topology.Server) bool {
	return (by.Actor == server.Name || by.Actor == server.Host) && by.Sees(product)
}

// pinEnrolled pins what an enrolling host has found at its server, before the watchers first log in there. A token gives no say over a
// server of another product.
func (s *Service) pinEnrolled(ctx context.Context, by requests.Caller, product, addr, pin string) error {
	s.certifyMu.Lock()
	defer s.certifyMu.Unlock()
	state := s.watcher.State()
	if pin == "" || state.Pins[addr] == pin {
		return nil
	}
	for server := range state.MySQLServers() {
		if server.Addr == addr && server.Product != product {
			return nil
		}
	}
	s.serverCerts.forget(addr) // it may be of the machine that had the address before
	return s.pin(ctx, by, addr, pin)
}

func (s *Service) pin(ctx context.Context, by requests.Caller, addr, pin string) error {
	defer s.serverCerts.pinChanged()
	return s.runner.Commit(ctx, by, journal.Command{Certified: &journal.SetCertified{Pins: map[string]string{addr: pin}}})
}

// Unverify accepts what a server, or a host of the peer, presents now. It makes no plan, so it works while a failover waits for that
// server.
func (s *Service) Unverify(ctx context.Context, by requests.Caller, product string, ask api.UnverifyRequest) error {
	p, err := s.runner.Product(product)
	if err != nil {
		return err
	}
	server, listed := p.Chain.Server(ask.Server)
	addr := server.Addr()
	switch {
	case strings.TrimSpace(ask.Reason) == "":
		return api.BadRequestf("reason is missing: the history must say why the server has another certificate")
	case !listed && s.watcher.State().IsPeerHost(ask.Server):
		addr = ask.Server
	case !listed:
		return requests.NoServerError(p.Chain, ask.Server)
	case s.serverCerts != nil && !s.serverCerts.Refused(addr): // open sessions outlast a change of the certificate
		looking, cancel := context.WithTimeout(ctx, lookTimeout)
		s.doctor.Examine(looking, topology.Chain{Product: product, Policy: p.Chain.Policy, Servers: []topology.Server{server}})
		cancel()
	}
	s.certifyMu.Lock()
	defer s.certifyMu.Unlock()
	state, shown := s.watcher.State(), s.serverCerts.of(addr)
	switch pin := state.Pins[addr]; {
	case shown.leaf != nil:
		return api.Errorf(api.Refused, "%s presented its certificate at the leader's last login, and would be verified again", ask.Server).
			WithHelp("make the change first, and repeat this command")
	case !state.IsCertified(addr) && (pin == "" || pin == shown.pin):
		return nil
	}
	return s.release(ctx, by, journal.SetCertified{Release: addr, Product: product, Reason: ask.Reason}, shown.pin)
}

// release commits change, after which the released server has the given pin, or none.
func (s *Service) release(ctx context.Context, by requests.Caller, change journal.SetCertified, pin string) error {
	defer s.serverCerts.pinChanged()
	if pin != "" {
		change.Pins = map[string]string{change.Release: pin}
	}
	return s.runner.Commit(ctx, by, journal.Command{Certified: &change})
}
