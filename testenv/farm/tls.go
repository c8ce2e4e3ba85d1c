package farm

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"sync"
	"time"
)

// serverTLS has one certificate for all servers.
var serverTLS = sync.OnceValues(func() (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, SessionTicketsDisabled: true}, err
})

// encrypt switches to TLS, and returns the next packet.
func (w *wire) encrypt() ([]byte, error) {
	config, err := serverTLS()
	if err != nil {
		return nil, err
	}
	w.conn = tls.Server(buffered{w.conn, w.in}, config)
	w.in = bufio.NewReaderSize(w.conn, w.in.Size())
	return w.next()
}

// buffered is a connection whose next bytes may be in a buffer already.
type buffered struct {
	net.Conn
	in io.Reader
}

func (b buffered) Read(into []byte) (int, error) { return b.in.Read(into) }
