package pki

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// WritePKCS12 writes a certificate, its key and its CA to a PKCS #12 file that browsers can import. It returns the file's new random
// password.
func WritePKCS12(caPath, certPath, keyPath, path string) (password string, err error) {
	authority, err := readCertificate(caPath)
	if err != nil {
		return "", err
	}
	cert, err := readCertificate(certPath)
	if err != nil {
		return "", err
	}
	content, err := textfile.Read(keyPath)
	if err != nil {
		return "", fileError(keyPath, err)
	}
	block, _ := pem.Decode(content)
	if block == nil {
		return "", fmt.Errorf("%s: holds no key in PEM form", keyPath)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return "", fmt.Errorf("%s: %w", keyPath, err)
	}
	password = rand.Text()
	data, err := pkcs12.Modern2023.Encode(key, cert, []*x509.Certificate{authority}, password)
	if err != nil {
		return "", err
	}
	return password, createFile(path, data, keyMode)
}
