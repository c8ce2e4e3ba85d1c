package testenv

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"time"
)

// Aged signs the first certificate of a chain again, with both dates moved so that it has this much time left. signer has a certificate
// and its key. All is in PEM form.
func Aged(chain, signer []byte, left time.Duration) ([]byte, error) {
	block, rest := pem.Decode(chain)
	if block == nil {
		return nil, errors.New("there is no certificate to age")
	}
	cert, unreadable := x509.ParseCertificate(block.Bytes)
	by, err := tls.X509KeyPair(signer, signer)
	if err = errors.Join(unreadable, err); err != nil {
		return nil, err
	}
	shift := left - time.Until(cert.NotAfter)
	cert.NotBefore, cert.NotAfter = cert.NotBefore.Add(shift), cert.NotAfter.Add(shift)
	block.Bytes, err = x509.CreateCertificate(rand.Reader, cert, by.Leaf, cert.PublicKey, by.PrivateKey)
	return append(pem.EncodeToMemory(block), rest...), err
}
