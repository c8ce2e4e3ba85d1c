package scratch

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

// handshakeTimeout limits the look at a source or donor.
const handshakeTimeout = 30 * time.Second

// trust verifies the server at addr as account does, and returns the TLS by which s can do the same. MySQL knows no pins, so s gets a file
// with that server's CA. Only a certificate that has ended, or comes without its CA, leaves s nothing to verify.
func (s *Server) trust(ctx context.Context, addr string, account mysql.Account) (topology.LinkTLS, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	chain, err := account.VerifiedChain(ctx, addr)
	if err != nil {
		return topology.LinkTLS{}, err
	}
	authority := pki.AuthorityOf(chain)
	if !authority.VerifiesAt(time.Now()) {
		return topology.LinkTLS{On: len(chain) > 0}, nil
	}
	file := filepath.Join(s.dataDirPath(), topology.AuthorityFile(addr))
	if err := os.WriteFile(file, []byte(authority.PEM), 0o644); err != nil {
		return topology.LinkTLS{}, err
	}
	host, _, _ := net.SplitHostPort(addr) // the handshake has checked it
	named := chain[0].VerifyHostname(host) == nil
	return topology.LinkTLS{On: true, CA: file, Verify: named}, os.Chmod(file, 0o644) // whatever the umask
}
