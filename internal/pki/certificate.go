package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// Certificate describes a certificate file, for `failoverd tls show` and for the alert on expiry.
type Certificate struct {
	Role      string // "" for a root, RoleIssuer for the issuer
	Name      string
	Hosts     []string
	NotBefore time.Time
	NotAfter  time.Time

	// Products are the products that the certificate is limited to. Empty means all.
	Products []string
	Key      string    // the SHA-256 of the public key, in hexadecimal
	Issued   bool      // true if the intermediate CA signed it, and not the root CA
	Since    time.Time // when the key got its first certificate
}

// Inspect reads the first certificate of a file without verifying it.
func Inspect(certPath string) (Certificate, error) {
	cert, err := readCertificate(certPath)
	if err != nil {
		return Certificate{}, err
	}
	return describeCertificate(cert), nil
}

// AuthorityKeyIDs returns the SHA-256 of the public key of each CA certificate in a file, in hexadecimal.
func AuthorityKeyIDs(caPath string) ([]string, error) {
	all, err := readChain(caPath)
	var keys []string
	for _, cert := range all {
		keys = append(keys, sha256Hex(cert.RawSubjectPublicKeyInfo))
	}
	return keys, err
}

func describeCertificate(cert *x509.Certificate) Certificate {
	c := Certificate{Role: organizationalUnit(cert.Subject), Name: cert.Subject.CommonName, NotBefore: cert.NotBefore, NotAfter: cert.NotAfter,
		Products: urnValues(cert, productURN), Key: sha256Hex(cert.RawSubjectPublicKeyInfo),
		Issued: organizationalUnit(cert.Issuer) == RoleIssuer,
		Since:  cert.NotBefore}
	if c.Role == boundOperatorUnit && len(c.Products) > 0 {
		c.Role = RoleOperator
	}
	c.Hosts = append(c.Hosts, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		c.Hosts = append(c.Hosts, ip.String())
	}
	for _, value := range urnValues(cert, sinceURN) {
		if since, err := time.Parse(time.RFC3339Nano, value); err == nil {
			c.Since = since
		}
	}
	return c
}

// organizationalUnit returns the OU of a subject or issuer, or "" unless there is exactly one.
func organizationalUnit(name pkix.Name) string {
	if len(name.OrganizationalUnit) != 1 {
		return ""
	}
	return name.OrganizationalUnit[0]
}

// verifyChain checks that chain[0] is signed by one of the roots, with the rest of chain as intermediates.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}

func readCertificate(path string) (*x509.Certificate, error) {
	chain, err := readChain(path)
	if err != nil {
		return nil, err
	}
	return chain[0], nil
}

// readChain returns all certificates of a PEM file. A file without one is an error.
func readChain(path string) ([]*x509.Certificate, error) {
	content, err := textfile.Read(path)
	if err != nil {
		return nil, fileError(path, err)
	}
	chain, err := parseChain(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return chain, nil
}

func parseChain(content []byte) ([]*x509.Certificate, error) {
	var chain []*x509.Certificate
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil && len(chain) == 0 {
			return nil, fmt.Errorf("no readable certificate: %w", err)
		}
		if err == nil { // crypto/tls skips the others too
			chain = append(chain, cert)
		}
	}
	if len(chain) == 0 {
		return nil, errors.New("holds no CERTIFICATE in PEM form")
	}
	return chain, nil
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
