package testenv

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

// Certificate is a certificate of a site's own making, with its key.
type Certificate struct {
	*x509.Certificate
	Key *ecdsa.PrivateKey
}

// NewCA returns a CA that has signed itself, or that parent has signed.
func NewCA(name string, parent *Certificate) *Certificate {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, NotAfter: inAYear()}
	return certify(template, parent)
}

func inAYear() time.Time { return time.Now().AddDate(1, 0, 0) }

// Issue returns a server's certificate for these IP addresses. Like MySQL's own, it knows its CA only by name.
func (c *Certificate) Issue(hosts ...string) *Certificate { return c.IssueUntil(inAYear(), hosts...) }

// IssueUntil is Issue for a certificate that ends at that time.
func (c *Certificate) IssueUntil(end time.Time, hosts ...string) *Certificate {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "server"}, NotAfter: end}
	for _, host := range hosts {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(host))
	}
	return certify(template, c)
}

// certify panics at an error, which no argument can cause.
func certify(template *x509.Certificate, parent *Certificate) *Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	template.NotBefore = time.Now().Add(-time.Hour)
	if parent == nil {
		parent = &Certificate{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, &x509.Certificate{Subject: parent.Subject}, key.Public(), parent.Key)
	if err != nil {
		panic(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		panic(err)
	}
	return &Certificate{cert, key}
}

// PEM returns the certificate as a file has it.
func (c *Certificate) PEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

// KeyPEM returns the private key as a file has it.
func (c *Certificate) KeyPEM() []byte {
	der, _ := x509.MarshalPKCS8PrivateKey(c.Key) // it knows the curve
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}
