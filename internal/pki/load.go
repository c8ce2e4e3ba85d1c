package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// LoadTLS reads a CA, a certificate and its key, and returns the server and client configs for mutual TLS 1.3. The server requires a
// client certificate from that CA, and the client presents ours.
//
// The certificate and key are read again whenever the files change, so renewing needs no restart. As long as the new
// pair is incomplete or wrong, the old one stays in use until it expires. The authority is read once: to move to a new
// one, put both into the file and restart.
//
// Errors name the file and say how to repair it.
func LoadTLS(caPath, certPath, keyPath string) (server, client *tls.Config, err error) {
	authorities, err := loadPool(caPath)
	if err != nil {
		return nil, nil, err
	}
	pair := &reloadingPair{certPath: certPath, keyPath: keyPath}
	if _, err := pair.get(); err != nil {
		return nil, nil, err
	}
	chain, err := readChain(certPath)
	if err != nil {
		return nil, nil, err
	}
	// A certificate of another authority would fail only at the first handshake, at the far end, with
	// nothing in our own log that says why.
	if err := verifyChain(chain, authorities); err != nil {
		return nil, nil, fmt.Errorf("%s is not signed by %s: %w; issue it again with `failoverd tls cert --replace`", certPath, caPath, err)
	}
	server = &tls.Config{
		MinVersion: tls.VersionTLS13,
		ClientAuth: tls.RequireAndVerifyClientCert,
		ClientCAs:  authorities,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return pair.get()
		},
	}
	client = &tls.Config{
		MinVersion:       tls.VersionTLS13,
		RootCAs:          authorities,
		VerifyConnection: rejectMySQLCert,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return pair.get()
		},
	}
	return server, client, nil
}

// reloadingPair is a certificate and its key that are reloaded when their files change.
type reloadingPair struct {
	certPath, keyPath string

	mu      sync.Mutex
	current *tls.Certificate
	seen    [2]fileVersion // the versions of the two files from which current was read
}

// fileVersion is a file's mtime and size, which detect a change without reading the file.
type fileVersion struct {
	modified time.Time
	bytes    int64
}

// get returns the certificate, and reloads it if its files have changed. It runs at every handshake: two stat calls are cheap in
// comparison, and need no background goroutine.
func (p *reloadingPair) get() (*tls.Certificate, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	seen, err := p.statFiles()
	if err == nil && (p.current == nil || seen != p.seen) {
		var cert *tls.Certificate
		if cert, err = p.read(); err == nil {
			p.current, p.seen = cert, seen
		}
	}
	if p.current == nil {
		return nil, err
	}
	if expired := checkValidity(p.certPath, p.current.Leaf, time.Now()); expired != nil {
		if err != nil { // the expired one is still in use because its successor could not be read
			return nil, fmt.Errorf("%w (reading the files again failed: %w)", expired, err)
		}
		return nil, expired
	}
	return p.current, nil
}

// statFiles returns the mtime and size of the certificate and the key. It fails if all users can access the key.
func (p *reloadingPair) statFiles() (v [2]fileVersion, err error) {
	for i, path := range []string{p.certPath, p.keyPath} {
		info, err := os.Stat(path)
		if err != nil {
			return v, fileError(path, err)
		}
		v[i] = fileVersion{info.ModTime(), info.Size()}
		if i == 1 && info.Mode().Perm()&0o007 != 0 {
			return v, fmt.Errorf("%s: every user of this machine can use this private key (mode %04o); run `chmod 600 %s`", path,
				info.Mode().Perm(), path)
		}
	}
	return v, nil
}

// read loads the certificate and its key from their files, and checks that the certificate is valid now.
func (p *reloadingPair) read() (*tls.Certificate, error) {
	certPEM, err := textfile.Read(p.certPath)
	if err != nil {
		return nil, fileError(p.certPath, err)
	}
	keyPEM, err := textfile.Read(p.keyPath)
	if err != nil {
		return nil, fileError(p.keyPath, err)
	}
	cert, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("%s and %s are not a certificate and its key: %w; issue them again with `failoverd tls cert --replace`",
			p.certPath, p.keyPath, err)
	}
	if err := checkValidity(p.certPath, cert.Leaf, time.Now()); err != nil {
		return nil, err
	}
	return &cert, nil
}

// checkValidity returns an error with advice if the certificate has expired or is not valid yet.
func checkValidity(path string, cert *x509.Certificate, now time.Time) error {
	switch {
	case now.After(cert.NotAfter) && describeCertificate(cert).Issued:
		return fmt.Errorf("%s: the certificate of %q expired on %s; enroll this host again, with a token from `failoverd token create`. "+
			"If no watcher works, %s, with issuer.crt and issuer.key beside it",
			path, cert.Subject.CommonName, cert.NotAfter.UTC().Format("2006-01-02 15:04 MST"), renewAdvice(path))
	case now.After(cert.NotAfter):
		return fmt.Errorf("%s: the certificate of %q expired on %s (%s ago); %s",
			path, cert.Subject.CommonName, cert.NotAfter.UTC().Format("2006-01-02 15:04 MST"), now.Sub(cert.NotAfter).Round(time.Minute),
			renewAdvice(path))
	case now.Before(cert.NotBefore):
		return fmt.Errorf("%s: the certificate of %q is valid only from %s, and this machine's clock says %s; set the clock",
			path, cert.Subject.CommonName, cert.NotBefore.UTC().Format("2006-01-02 15:04 MST"), now.UTC().Format("2006-01-02 15:04 MST"))
	}
	return nil
}

// renewAdvice says how to renew the certificate in a file. "tls renew" takes the name of a .crt file, which may not be its owner's.
func renewAdvice(path string) string {
	name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	return fmt.Sprintf("run `failoverd tls renew %s` in a directory that has ca.crt, ca.key and this file as %[1]s.crt", name)
}

// loadPool reads the CA certificates of a PEM file.
func loadPool(caPath string) (*x509.CertPool, error) {
	content, err := textfile.Read(caPath)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: no such file; make a CA once with `failoverd tls ca` and copy its certificate here", caPath)
		}
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s: holds no certificate in PEM form; copy the file that `failoverd tls ca` wrote", caPath)
	}
	return pool, nil
}

// fileError adds advice to the error for a missing certificate or key file.
func fileError(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w; issue it with `failoverd tls cert` (after `failoverd tls ca`)", path, fs.ErrNotExist)
	}
	return err // an os.PathError, which names the path
}
