package app

import (
	"crypto/tls"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/pki"
)

func TestMySQLCertificateIsVerifiedWithTheConfiguredCA(t *testing.T) {
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	require.NoError(t, pki.CreateCA(path("ca.crt"), path("ca.key")))
	require.NoError(t, pki.CreateCA(path("other.crt"), path("other.key")))
	require.NoError(t, pki.Issue(path("ca.crt"), path("ca.key"), path("db1.crt"), path("db1.key"),
		pki.Request{Role: pki.RoleWatcher, Name: "db1", Hosts: []string{"db1"}}))
	pair, err := tls.LoadX509KeyPair(path("db1.crt"), path("db1.key"))
	require.NoError(t, err)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.(*tls.Conn).Handshake()
			conn.Close()
		}
	}()
	for _, c := range []struct{ ca, verify, host, refusal string }{
		{"ca.crt", "", "db1", ""},
		{"ca.crt", "", "db2", "not db2"},
		{"ca.crt", config.VerifyCA, "db2", ""},
		{"other.crt", "", "db1", "unknown authority"},
		{"other.crt", config.VerifyCA, "db1", "unknown authority"},
		{"ca.key", "", "db1", "holds no PEM certificate"},
		{"none.crt", "", "db1", "mysql.ca: open"},
	} {
		credentials, err := Credentials(config.MySQL{CA: path(c.ca), Verify: c.verify})
		if err == nil {
			credentials.TLS.ServerName = c.host
			var conn *tls.Conn
			if conn, err = tls.Dial("tcp", listener.Addr().String(), credentials.TLS); err == nil {
				conn.Close()
			}
		}
		if c.refusal == "" {
			assert.NoError(t, err, c)
		} else {
			assert.ErrorContains(t, err, c.refusal, c)
		}
	}
}
