package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/google/renameio/v2"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// Renewal has the settings for renewing certificates. Role, name, hosts, products and key are kept, so only the certificate file changes,
// atomically. A concurrent reader gets a matching pair, and no private key has to be sent anywhere.
type Renewal struct {
	CACert, CAKey string // the authority that signs

	// Former is the certificate file of the CA that issued the old certificates, if that is a different CA.
	Former string

	// Issuer, if not nil, renews the certificates that it has signed itself. The watchers renew only such certificates.
	Issuer *Issuer

	// Validity is the lifetime of the new certificates. If it is zero, each keeps the lifetime of its old certificate, or gets a year if the
	// old certificate expired together with its CA.
	Validity time.Duration
}

// Pair is the paths of a certificate and its key. The key file may be missing.
type Pair struct{ Cert, Key string }

// Renew renews all the certificates. If one is invalid, it returns the reason and changes nothing.
func (r Renewal) Renew(pairs []Pair) error {
	caCert, caKey, err := loadAuthority(r.CACert, r.CAKey)
	if err != nil {
		return err
	}
	issuers := []*x509.Certificate{caCert}
	if r.Former != "" {
		former, err := readCertificate(r.Former)
		if err != nil {
			return err
		}
		issuers = append(issuers, former)
	}
	renewed := make([][]byte, len(pairs))
	for i, pair := range pairs {
		cert, issuer, err := pair.read(issuers)
		if err != nil {
			return err
		}
		old := describeCertificate(cert)
		request := Request{Role: old.Role, Name: old.Name, Hosts: old.Hosts, Products: old.Products, Since: old.Since, Validity: r.Validity}
		if r.Validity == 0 && old.NotAfter.Before(issuer.NotAfter) {
			request.Validity = old.NotAfter.Sub(old.NotBefore) - backdate
		}
		if err := request.check(); err != nil {
			return fmt.Errorf("%s: %w", pair.Cert, err)
		}
		if r.Issuer != nil && r.Issuer.Signed(cert) {
			renewed[i], err = r.Issuer.Sign(cert.PublicKey, request)
		} else {
			renewed[i], err = sign(request.template(caCert), cert.PublicKey, caCert, caKey)
			renewed[i] = encodeCertificate(renewed[i])
		}
		if err != nil {
			return err
		}
	}
	for i, pair := range pairs {
		if err := renameio.WriteFile(pair.Cert, renewed[i], certMode, renameio.IgnoreUmask()); err != nil {
			return fmt.Errorf("write certificate: %w", err)
		}
	}
	return nil
}

// read returns the certificate, and the CA among authorities that issued it. It checks that the key matches, if the key file exists.
func (p Pair) read(authorities []*x509.Certificate) (cert, issuer *x509.Certificate, err error) {
	chain, err := readChain(p.Cert)
	if err != nil {
		return nil, nil, err
	}
	cert, top := chain[0], chain[0]
	if len(chain) > 1 && organizationalUnit(chain[1].Subject) == RoleIssuer && cert.CheckSignatureFrom(chain[1]) == nil {
		// The root must not turn what the issuer may not sign into a valid certificate.
		if role := describeCertificate(cert).Role; IsPersonRole(role) {
			return nil, nil, fmt.Errorf("%s has the role %s and was signed by the issuer, which never signs that role: "+
				"the issuer's key is in other hands", p.Cert, role)
		}
		top = chain[1]
	}
	at := slices.IndexFunc(authorities, func(a *x509.Certificate) bool { return top.CheckSignatureFrom(a) == nil })
	if at < 0 {
		return nil, nil, fmt.Errorf("%s was issued by another CA than this one; renew it where that one's ca.key is, "+
			"or make a new pair here with `failoverd tls cert --replace`", p.Cert)
	}
	keyPEM, err := textfile.Read(p.Key)
	if errors.Is(err, fs.ErrNotExist) {
		return cert, authorities[at], nil
	}
	if err != nil {
		return nil, nil, err
	}
	if _, err := tls.X509KeyPair(encodeCertificate(cert.Raw), keyPEM); err != nil {
		return nil, nil, fmt.Errorf("%s is not the key of %s: %w; make a new pair with `failoverd tls cert --replace`", p.Key, p.Cert, err)
	}
	return cert, authorities[at], nil
}
