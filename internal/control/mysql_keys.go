package control

import (
	"context"
	"crypto/x509"
	"errors"

	"github.com/failoverd/failoverd/internal/api"
)

// MySQLKeys returns the TLS certificate and the RSA login key pair for an enrolled host's MySQL server. The caller is that host's guard
// (agent). The server's name, address and product come from the enrollment.
func (s *Service) MySQLKeys(_ context.Context, by Caller, ask api.MySQLKeysRequest) (api.MySQLKeys, error) {
	if s.installation == nil {
		return api.MySQLKeys{}, errNoIssuer
	}
	token, err := tokenOfGuard(s.watcher.State(), by)
	if err != nil || s.installation.VerifiesWithOtherCA() {
		return api.MySQLKeys{}, err
	}
	key, err := x509.ParsePKIXPublicKey(ask.PublicKey)
	if err != nil {
		return api.MySQLKeys{}, api.BadRequestf("publicKey: this is no key in PKIX form")
	}
	chain, unsigned := s.installation.SignMySQL(key, token.Host.Name, token.Host.Address)
	private, public, err := s.installation.LoginKeys(token.Product)
	if err = errors.Join(unsigned, err); err != nil {
		return api.MySQLKeys{}, InternalError(err)
	}
	return api.MySQLKeys{Certificate: string(chain), PrivateRSA: string(private), PublicRSA: string(public)}, nil
}
