package conn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/topology"
)

// Verifier decides by a server's certificate whether it may be sent a password. addr is host:port.
type Verifier interface {
	// Verify is given each certificate chain that a server presents, leaf first. It is empty for a session without TLS.
	Verify(addr string, chain []*x509.Certificate) (admitted bool)
	// Requires reports whether Verify admits no session without TLS.
	Requires(addr string) bool
	// Refused reports whether it did not admit the latest chain, and would not now.
	Refused(addr string) bool
}

// Adviser is a Verifier that has its own way on after a refusal, in place of HelpUnverified.
type Adviser interface {
	Help(addr string) string
}

// ErrUnverified is the error of a login that the Verifier has stopped before the password was sent.
var ErrUnverified = errors.New("it no longer presents its certificate, and is sent no password")

// HelpUnverified is the way on after ErrUnverified.
const HelpUnverified = `its guard, if it has one, confirms a new certificate within seconds. ` +
	`Otherwise, if you have changed it: "failoverd tls unverify PRODUCT SERVER --reason TEXT"`

// VerifyingLinksSQL has a row for each replication link of a server that verifies its source by a CA which a person has chosen.
const VerifyingLinksSQL = `SELECT 1 FROM performance_schema.replication_connection_configuration
 WHERE SSL_ALLOWED = 'YES' AND (SSL_CA_PATH <> '' OR
  SSL_CA_FILE NOT IN ('', '` + topology.OwnCA + `') AND SSL_CA_FILE NOT REGEXP '` + topology.ChosenCAPattern + `')`

// WithVerifier returns a copy of the account that logs in only where v admits it. v may be nil.
func (a Account) WithVerifier(v Verifier) Account {
	a.verifier = v
	return a
}

// Verifier returns the account's Verifier, or nil.
func (a Account) Verifier() Verifier { return a.verifier }

// Negotiate calls login with the TLS for the server at addr, for a client other than go-sql-driver. That TLS ends the handshake with a
// server that the account's Verifier does not admit.
func (a Account) Negotiate(ctx context.Context, addr string, configured *tls.Config, login func(*tls.Config) error) error {
	if err := a.verifyFirst(ctx, Login{Addr: addr}.DriverConfig()); err != nil {
		return err
	}
	return a.negotiate(addr, configured, login)
}

func (a Account) negotiate(addr string, configured *tls.Config, login func(*tls.Config) error) error {
	if a.verifier == nil {
		return preferTLS(addr, configured, login)
	}
	return preferTLS(addr, configured, func(secure *tls.Config) error {
		if secure == nil {
			if err := a.verify(addr, nil); err != nil {
				return err
			}
			return login(nil)
		}
		before := secure.VerifyConnection
		secure.VerifyConnection = func(state tls.ConnectionState) error {
			if before != nil {
				if err := before(state); err != nil {
					return err
				}
			}
			return a.verify(addr, state.PeerCertificates)
		}
		return login(secure)
	})
}

func (a Account) verify(addr string, chain []*x509.Certificate) error {
	if a.verifier.Verify(addr, chain) {
		return nil
	}
	if adviser, is := a.verifier.(Adviser); is {
		return fmt.Errorf("%w: %s", ErrUnverified, adviser.Help(addr))
	}
	return fmt.Errorf("%w: %s", ErrUnverified, HelpUnverified)
}

// verifyFirst looks at a server that is likely to be refused. MySQL counts a handshake that is broken off, and blocks the host at
// max_connect_errors. It does not count a denied login.
func (a Account) verifyFirst(ctx context.Context, config *mysqldriver.Config) error {
	if a.verifier == nil || !a.verifier.Refused(config.Addr) {
		return nil
	}
	chain, err := Certificates(ctx, config)
	if err != nil {
		return err
	}
	return a.verify(config.Addr, chain)
}

// VerifiedChain returns the chain that the server at addr presents now, or ErrUnverified if the account's Verifier does not admit it.
func (a Account) VerifiedChain(ctx context.Context, addr string) ([]*x509.Certificate, error) {
	chain, err := Certificates(ctx, Login{Addr: addr}.DriverConfig())
	if err != nil || a.verifier == nil {
		return chain, err
	}
	return chain, a.verify(addr, chain)
}

// Certificates returns the chain that a server presents, which is empty without TLS. It logs in as an account that does not exist, and
// sends no password.
func Certificates(ctx context.Context, config *mysqldriver.Config) (chain []*x509.Certificate, err error) {
	config = config.Clone()
	config.User, config.Passwd, config.TLS = "failoverd_tls_check", "", nil
	cn, err := connector{config: config, shown: &chain}.Connect(ctx)
	if err == nil {
		return chain, cn.Close()
	}
	// MySQL 8.4 gives an unknown account a plugin at random, also one that is not loaded.
	if n := ErrorNumber(err); len(chain) > 0 || n == CodeAccessDenied || n == CodeSecureTransport || n == CodePluginNotLoaded {
		return chain, nil
	}
	return nil, err
}
