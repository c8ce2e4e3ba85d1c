package pki

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"slices"
	"time"
)

// Authority is the certificate by which MySQL, as a replica or as the recipient of a clone, can verify one server. MySQL knows no pins:
// it takes only a CA, and only from a file on its own host.
type Authority struct {
	// PEM is the content of that file. It is empty if the server presents no chain that could be verified.
	PEM string
	// IsRoot is true for a self-signed CA that has signed another certificate of the chain.
	IsRoot bool

	from, until time.Time // while all certificates of the chain are valid
}

// AuthorityOf returns the Authority of a chain, which has the leaf first. The caller must have verified the leaf's key.
func AuthorityOf(chain []*x509.Certificate) Authority {
	if len(chain) == 0 {
		return Authority{}
	}
	top := chain[len(chain)-1]
	selfSigned := bytes.Equal(top.RawIssuer, top.RawSubject)
	if len(top.Raw) == 0 || (len(chain) == 1 && !selfSigned) {
		return Authority{}
	}
	a := Authority{IsRoot: selfSigned && len(chain) > 1}
	a.from = slices.MaxFunc(chain, func(x, y *x509.Certificate) int { return x.NotBefore.Compare(y.NotBefore) }).NotBefore
	a.until = slices.MinFunc(chain, func(x, y *x509.Certificate) int { return x.NotAfter.Compare(y.NotAfter) }).NotAfter
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: a.from}
	options.Roots.AddCert(top)
	for _, between := range chain[1:] {
		options.Intermediates.AddCert(between)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return Authority{}
	}
	block := pem.Block{Type: "CERTIFICATE", Bytes: top.Raw}
	if !selfSigned {
		block = pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: slices.Concat(top.Raw, trustedForServers())}
	}
	a.PEM = string(pem.EncodeToMemory(&block))
	return a
}

// trustedForServers returns what "openssl x509 -addtrust serverAuth" appends to a certificate. Without it, OpenSSL ends a chain only at a
// self-signed one.
func trustedForServers() []byte {
	serverAuth := asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 1}
	der, _ := asn1.Marshal(struct{ Trust []asn1.ObjectIdentifier }{[]asn1.ObjectIdentifier{serverAuth}}) // a constant value
	return der
}

// VerifiesAt reports whether MySQL accepts the chain by a.PEM at that time. It cannot be told to ignore dates.
func (a Authority) VerifiesAt(now time.Time) bool {
	return a.PEM != "" && !now.Before(a.from) && now.Before(a.until)
}
