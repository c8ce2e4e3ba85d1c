package hosts

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// filesTrustedFor is how long a guard's list of its files counts. Without a guard, the data directory may be replaced unnoticed.
	filesTrustedFor = 15 * time.Second
	// authoritiesProtocol is the first api.Protocol whose leader changes a link's file along with its source.
	authoritiesProtocol = 3
)

// authorityFiles is what a guard has found in its data directory: the api.AuthorityDigest of each file, by name.
type authorityFiles struct {
	digests map[string]string
	at      time.Time
}

// link is a server and its source, by their addresses.
type link struct{ replica, source string }

// Authorities notes which CAs a guard's server has, and returns those that it lacks. It waits a few seconds for one.
func (s *Service) Authorities(ctx context.Context, by requests.Caller, ask api.AuthoritiesRequest) (api.AuthoritiesReply, error) {
	if !by.Guard || s.serverCerts == nil {
		return api.AuthoritiesReply{}, api.Errorf(api.Refused, "only the guard of a server is sent the CAs of its sources")
	}
	own, sources := s.sourcesOfGuard(by, ask.UUID)
	if own != "" && (s.protocol == nil || s.protocol() >= authoritiesProtocol) {
		s.serverCerts.noteFiles(own, ask.Has)
	}
	reply := api.AuthoritiesReply{Files: map[string][]byte{}}
	s.clock.Await(ctx, certificatePoll, func() (bool, <-chan struct{}) {
		changed := s.serverCerts.nextChange()
		for _, addr := range sources {
			name := topology.AuthorityFile(addr)
			content := []byte(s.serverCerts.admitted(addr).authority.PEM)
			if len(content) > 0 && ask.Has[name] != api.AuthorityDigest(content) {
				reply.Files[name] = content
			}
		}
		return len(reply.Files) > 0, changed
	})
	return reply, nil
}

// sourcesOfGuard returns the address of the calling guard's server, and those of all servers that may become its source or donor. uuid
// tells apart the servers that have one name or one host.
func (s *Service) sourcesOfGuard(by requests.Caller, uuid string) (own string, sources []string) {
	var chain *topology.Chain
	namesakes := 0
	for product, p := range s.watcher.State().Products {
		for i := range p.Chain.Servers {
			server := &p.Chain.Servers[i]
			if !isGuardOf(by, product, server) {
				continue
			}
			if server.UUID == uuid {
				return server.Addr(), sourcesIn(&p.Chain, server.Addr())
			}
			namesakes++
			chain = &p.Chain
			own = server.Addr()
		}
	}
	if namesakes != 1 {
		return "", nil
	}
	return own, sourcesIn(chain, own)
}

// sourcesIn returns the addresses of the chain's servers other than own, and of its peer's hosts.
func sourcesIn(chain *topology.Chain, own string) (addrs []string) {
	for i := range chain.Servers {
		if addr := chain.Servers[i].Addr(); addr != own {
			addrs = append(addrs, addr)
		}
	}
	if chain.Site != nil {
		addrs = append(addrs, chain.Site.Peer.Hosts...)
	}
	return addrs
}

func (c *ServerCertificates) noteFiles(addr string, digests map[string]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.files == nil {
		c.files = map[string]authorityFiles{}
	}
	c.files[addr] = authorityFiles{digests, c.Now()}
}

// admitted returns the server's latest handshake, or the zero value if that is refused.
func (c *ServerCertificates) admitted(addr string) presented {
	shown := c.of(addr)
	if !c.admits(addr, shown) {
		return presented{}
	}
	return shown
}

// Proof says how the server at replica can verify the one at source. It implements conn.LinkAdviser.
func (c *ServerCertificates) Proof(replica, source string) topology.SourceProof {
	own := c.admitted(replica)
	theirs := c.admitted(source)
	now := c.Now()
	proof := topology.SourceProof{Pin: theirs.pin}
	if theirs.pin == "" || now.After(theirs.ends) {
		return proof
	}
	installed := own.leaf != nil && theirs.leaf != nil
	proof.Named = theirs.named && theirs.leaf == nil
	proof.SameIssuer = installed || (own.issuer == theirs.issuer && own.authority.PEM == theirs.authority.PEM)
	if !theirs.authority.VerifiesAt(now) {
		return proof
	}
	// MySQL completes its own chain from ssl_ca, and "enroll" installs the CA along with the certificate.
	proof.SameCA = own.authority.PEM == theirs.authority.PEM && (own.authority.IsRoot || installed)
	proof.SameIssuer = proof.SameIssuer || proof.SameCA
	c.mu.Lock()
	defer c.mu.Unlock()
	files := c.files[replica]
	isCurrent := files.digests[topology.AuthorityFile(source)] == api.AuthorityDigest([]byte(theirs.authority.PEM))
	proof.Filed = isCurrent && now.Sub(files.at) < filesTrustedFor
	return proof
}

// Untried reports whether a link that does not verify its source should try that now. It implements conn.LinkAdviser. Only the leader
// knows the guards' files, and what it has tried.
func (c *ServerCertificates) Untried(replica, source string) bool {
	if c.terms.Load() == 0 {
		return false
	}
	proof := c.Proof(replica, source)
	c.mu.Lock()
	defer c.mu.Unlock()
	return (proof.SameIssuer || proof.Filed) && c.givenUp[link{replica, source}] != proof
}

// GiveUp notes that a link does not verify its source in spite of this proof. It implements conn.LinkAdviser.
func (c *ServerCertificates) GiveUp(replica, source string, proof topology.SourceProof) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.givenUp == nil {
		c.givenUp = map[link]topology.SourceProof{}
	}
	c.givenUp[link{replica, source}] = proof
}
