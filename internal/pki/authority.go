// Package pki creates and reads the certificates with which the parts of failoverd recognize each other. The package must not decide what a
// role may do: package api/server does.
//
// Each installation has one certificate authority. Every certificate carries its owner's role as the subject's
// organizational unit, so that a web server's key can never pass for a watcher's. The role is always read from the
// verified connection, never from a request.
package pki

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/renameio/v2"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

const (
	caValidity   = 10 * 365 * 24 * time.Hour
	leafValidity = 365 * 24 * time.Hour

	// backdate is how long before its creation a certificate becomes valid. Clocks may differ by hours, and a new certificate must not be
	// rejected for that.
	backdate = 24 * time.Hour

	keyMode  fs.FileMode = 0o600
	certMode fs.FileMode = 0o644
)

// CreateCA makes a certificate authority: an ECDSA P-256 key (mode 0600) and a self-signed certificate that
// is valid for ten years. It refuses to replace a file that is there (errors.Is fs.ErrExist): a new authority
// would lock out every certificate that the old one issued.
func CreateCA(certPath, keyPath string) error {
	return createAuthority(certPath, keyPath, pkix.Name{CommonName: "failoverd CA"}, nil, nil)
}

// createAuthority creates a CA signed by root, or a root CA if root is nil. A root may sign one level of intermediate CA: the Issuer.
func createAuthority(certPath, keyPath string, subject pkix.Name, root *x509.Certificate, rootKey *ecdsa.PrivateKey) error {
	key, err := generateKey()
	if err != nil {
		return err
	}
	t := &x509.Certificate{Subject: subject, NotBefore: time.Now().Add(-backdate), IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	if root == nil {
		t.NotAfter, t.MaxPathLen, root, rootKey = time.Now().Add(caValidity), 1, t, key
	} else {
		t.NotAfter, t.MaxPathLenZero = root.NotAfter, true
	}
	der, err := sign(t, key.Public(), root, rootKey)
	if err != nil {
		return err
	}
	return writePair(certPath, keyPath, der, key, false)
}

// Request describes the certificate to issue: its role, owner, hosts and validity.
type Request struct {
	Role string // one of Roles
	Name string // the subject's common name, which identifies the owner in logs and the audit trail

	// Hosts are the names and IP addresses under which the owner is reached. A watcher needs at least one; a certificate without any can only
	// be used as a client certificate.
	Hosts []string

	// Products binds the certificate to these products. Without any it is valid for all.
	Products []string

	// Since is when the key got its first certificate; zero means now. A renewal keeps it, so that a revocation by name still applies.
	Since time.Time

	Validity time.Duration // one year if zero; never beyond the expiry of the CA
	Replace  bool          // overwrite an existing certificate and key
}

// Issue signs a certificate with a new key and writes both (the key with mode 0600). Without Replace it
// refuses to touch files that are there (errors.Is fs.ErrExist).
func Issue(caCertPath, caKeyPath, certPath, keyPath string, req Request) error {
	if err := req.check(); err != nil {
		return err
	}
	caCert, caKey, err := loadAuthority(caCertPath, caKeyPath)
	if err != nil {
		return err
	}
	key, err := generateKey()
	if err != nil {
		return err
	}
	der, err := sign(req.template(caCert), key.Public(), caCert, caKey)
	if err != nil {
		return err
	}
	return writePair(certPath, keyPath, der, key, req.Replace)
}

func (r Request) check() error {
	if !isKnownRole(r.Role) {
		return fmt.Errorf("role %q is not one of %v", r.Role, Roles)
	}
	if r.Name == "" {
		return errors.New("a certificate needs a name for its owner")
	}
	if r.Role == RoleWatcher && len(r.Hosts) == 0 {
		return errors.New("a watcher's certificate needs the host names or IP addresses under which the other watchers reach it")
	}
	if r.Role == RoleWatcher && len(r.Products) > 0 {
		return errors.New("a watcher's certificate cannot be bound to a product: a watcher watches all")
	}
	if slices.Contains(r.Products, "") {
		return errors.New("a product's name is empty")
	}
	if r.Validity < 0 {
		return fmt.Errorf("validity %s is negative", r.Validity)
	}
	return nil
}

// sign returns the certificate for the public key, in DER form. It gets a random serial number.
func sign(template *x509.Certificate, public crypto.PublicKey, ca *x509.Certificate, caKey *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, ca, public, caKey)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", template.Subject.CommonName, err)
	}
	return der, nil
}

// template returns the X.509 template for the request. It never expires later than ca.
func (r Request) template(ca *x509.Certificate) *x509.Certificate {
	validity := cmp.Or(r.Validity, leafValidity)
	now := time.Now()
	notAfter := now.Add(validity)
	if notAfter.After(ca.NotAfter) {
		notAfter = ca.NotAfter
	}
	t := &x509.Certificate{
		Subject:               pkix.Name{CommonName: r.Name, OrganizationalUnit: []string{r.Role}},
		NotBefore:             now.Add(-backdate),
		NotAfter:              notAfter,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if r.Role == RoleOperator && len(r.Products) > 0 {
		t.Subject.OrganizationalUnit = []string{boundOperatorUnit}
	}
	for _, product := range slices.Compact(slices.Sorted(slices.Values(r.Products))) {
		t.URIs = append(t.URIs, urn(productURN, product))
	}
	t.URIs = append(t.URIs, urn(sinceURN, cmp.Or(r.Since, now).UTC().Format(time.RFC3339Nano)))
	for _, host := range r.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, host)
		}
	}
	if len(r.Hosts) > 0 {
		t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	return t
}

// loadAuthority reads a CA's certificate and key. It fails if the certificate is no CA, has expired or does not match the key.
func loadAuthority(certPath, keyPath string) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	for _, path := range []string{certPath, keyPath} {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return nil, nil, fmt.Errorf("%s: %w; certificates are issued where `failoverd tls ca` made the CA, with its ca.crt and ca.key",
				path, fs.ErrNotExist)
		}
	}
	cert, err := readCertificate(certPath)
	if err != nil {
		return nil, nil, err
	}
	if !cert.IsCA {
		return nil, nil, fmt.Errorf("%s: this certificate is not a CA; make one with `failoverd tls ca`", certPath)
	}
	if now := time.Now(); now.After(cert.NotAfter) {
		return nil, nil, fmt.Errorf("%s: the CA expired on %s; make a new one with `failoverd tls ca`", certPath,
			cert.NotAfter.Format(time.DateOnly))
	}
	content, err := textfile.Read(keyPath)
	if err != nil {
		return nil, nil, err
	}
	key, err := ParseKey(content)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", keyPath, err)
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, nil, fmt.Errorf("%s is not the key of %s", keyPath, certPath)
	}
	return cert, key, nil
}

// writePair writes a certificate and its key. The key goes first: a key alone is harmless, but a certificate alone looks complete.
func writePair(certPath, keyPath string, der []byte, key *ecdsa.PrivateKey, replace bool) error {
	keyPEM, err := encodeKey(key)
	if err != nil {
		return err
	}
	certPEM := encodeCertificate(der)

	if replace {
		if err := renameio.WriteFile(keyPath, keyPEM, keyMode, renameio.IgnoreUmask()); err != nil {
			return fmt.Errorf("write key: %w", err)
		}
		if err := renameio.WriteFile(certPath, certPEM, certMode, renameio.IgnoreUmask()); err != nil {
			return fmt.Errorf("write certificate: %w", err)
		}
		return nil
	}
	for _, path := range []string{certPath, keyPath} {
		if _, err := os.Lstat(path); err == nil {
			return fmt.Errorf("%s: %w, and it is not overwritten; move it away or choose another name", path, fs.ErrExist)
		}
	}
	if err := createFile(keyPath, keyPEM, keyMode); err != nil {
		return err
	}
	if err := createFile(certPath, certPEM, certMode); err != nil {
		return errors.Join(err, os.Remove(keyPath))
	}
	return nil
}

// createFile creates a file atomically, and fails if it exists: link(2) never replaces, and the content is on disk before the name is.
func createFile(path string, content []byte, mode fs.FileMode) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer os.Remove(tmp.Name())
	_, err = tmp.Write(content)
	err = errors.Join(err, tmp.Chmod(mode), tmp.Sync(), tmp.Close())
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Link(tmp.Name(), path); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
