package changes

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/go-mysql-org/go-mysql/server"
)

// selfSignedTLS returns the TLS settings of one replay. The replica cannot verify the certificate, for it takes a CA only from a file
// on its own host.
func selfSignedTLS(key *rsa.PrivateKey) (*tls.Config, error) {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "failoverd replay"}, NotAfter: time.Now().AddDate(1, 0, 0),
		NotBefore: time.Now().AddDate(0, 0, -1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("certificate of the replay: %w", err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MinVersion: tls.VersionTLS12}, nil
}

// linkStatement returns the CHANGE REPLICATION SOURCE that points a replica to s. Its placeholders are the host, user and password.
func (s *source) linkStatement() string {
	ssl := 0
	if s.useTLS {
		ssl = 1
	}
	return fmt.Sprintf(changeSourceSQL, s.port(), ssl)
}

// writerOf returns the writer for the events to a logged-in replica. It refuses a replica that must use TLS and does not.
func (s *source) writerOf(c *server.Conn) (io.Writer, error) {
	if _, secure := c.Conn.Conn.(*tls.Conn); s.useTLS && !secure {
		return nil, errors.New("the replica connected without TLS")
	}
	return c.Conn.Conn, nil
}
