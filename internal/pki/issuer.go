package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// Issuer is the intermediate CA with which the watchers sign the certificates of machines, so that the root's key can stay offline.
type Issuer struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// ErrNoIntermediate means that the CA may not sign an intermediate CA. That holds for CAs created before 0.3.0.
var ErrNoIntermediate = errors.New("this CA may not sign an issuer (its path length is 0)")

// CreateIssuer creates the intermediate CA, valid as long as the root. It never replaces an existing file (errors.Is fs.ErrExist).
func CreateIssuer(caCertPath, caKeyPath, certPath, keyPath string) error {
	root, rootKey, err := loadAuthority(caCertPath, caKeyPath)
	if err != nil {
		return err
	}
	if root.MaxPathLenZero {
		return fmt.Errorf("%s: %w; replace the CA, as docs/access.md describes, or go on with `failoverd tls cert`", caCertPath,
			ErrNoIntermediate)
	}
	subject := pkix.Name{CommonName: "failoverd issuer", OrganizationalUnit: []string{RoleIssuer}}
	return createAuthority(certPath, keyPath, subject, root, rootKey)
}

// LoadIssuer reads the intermediate CA's certificate and key, and checks that a CA in the file caPath signed it.
func LoadIssuer(caPath, certPath, keyPath string) (*Issuer, error) {
	const remedy = "`failoverd tls issuer` makes it, where ca.key is"
	roots, err := loadPool(caPath)
	if err != nil {
		return nil, err
	}
	for _, path := range []string{certPath, keyPath} {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: %w; %s", path, fs.ErrNotExist, remedy)
		}
	}
	if _, err := (&reloadingPair{certPath: certPath, keyPath: keyPath}).statFiles(); err != nil { // the key must be private
		return nil, err
	}
	cert, key, err := loadAuthority(certPath, keyPath)
	if err != nil {
		return nil, err
	}
	if organizationalUnit(cert.Subject) != RoleIssuer {
		return nil, fmt.Errorf("%s is not an issuer's certificate; %s", certPath, remedy)
	}
	if err := verifyChain([]*x509.Certificate{cert}, roots); err != nil {
		return nil, fmt.Errorf("%s is not signed by %s: %w; %s", certPath, caPath, err, remedy)
	}
	return &Issuer{cert, key}, nil
}

// Sign returns a machine's certificate for the public key, followed by the intermediate CA's certificate, in PEM form.
func (i *Issuer) Sign(public crypto.PublicKey, req Request) (chainPEM []byte, err error) {
	if IsPersonRole(req.Role) {
		return nil, fmt.Errorf("the issuer signs no certificate for the role %s; make it with `failoverd tls cert`, where ca.key is", req.Role)
	}
	if err := req.check(); err != nil {
		return nil, err
	}
	if now := time.Now(); now.After(i.cert.NotAfter) {
		return nil, fmt.Errorf("the issuer expired on %s, with its CA; replace both", i.cert.NotAfter.Format(time.DateOnly))
	}
	return i.signChain(req.template(i.cert), public)
}

// signChain signs a certificate and returns it, followed by the intermediate CA's certificate, in PEM form.
func (i *Issuer) signChain(template *x509.Certificate, public crypto.PublicKey) ([]byte, error) {
	der, err := sign(template, public, i.cert, i.key)
	if err != nil {
		return nil, err
	}
	return append(encodeCertificate(der), encodeCertificate(i.cert.Raw)...), nil
}

// Expires returns when the issuer ends, and with it all that it signs.
func (i *Issuer) Expires() time.Time { return i.cert.NotAfter }

// Signed reports whether this issuer has signed the certificate.
func (i *Issuer) Signed(cert *x509.Certificate) bool { return cert.CheckSignatureFrom(i.cert) == nil }
