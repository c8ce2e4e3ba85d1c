package follow_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/pki"
)

func TestFollowerConnectsToWatchersOverTLS(t *testing.T) {
	w := newWorld(t)
	w.feed.Set(w.render(1, "db1"))
	server := httptest.NewUnstartedServer(w.feed)
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	t.Cleanup(server.Close)
	own := server.TLS.Certificates[0]
	der, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	require.NoError(t, err)
	cert := w.write("cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]})))
	key := w.write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))

	cfg := w.config()
	cfg.Store, cfg.Endpoints = nil, []string{server.URL}
	for name, c := range map[string]struct {
		tls  follow.TLS
		want string
	}{
		"an unknown CA":         {follow.TLS{Cert: cert, Key: key}, "certificate"},
		"no client certificate": {follow.TLS{CA: cert}, "certificate required"},
		"all in order":          {follow.TLS{CA: cert, Cert: cert, Key: key}, ""},
		"a file that is no CA":  {follow.TLS{CA: key}, "tls.ca: no certificate"},
	} {
		cfg.TLS = c.tls
		err := follow.RunOnce(t.Context(), cfg, w.logger())
		if c.want == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.want, name)
		}
	}
}

// A new pair is copied file by file, and a connection may be made between the two.
func TestRenewedCertificateIsUsedOnceItsKeyMatches(t *testing.T) {
	w := newWorld(t)
	w.feed.Set(w.render(1, "db1"))
	path := func(name string) string { return filepath.Join(w.dir, name) }
	require.NoError(t, pki.CreateCA(path("ca.crt"), path("ca.key")))
	issue := func(name, role string) {
		request := pki.Request{Role: role, Name: name, Hosts: []string{"127.0.0.1"}}
		require.NoError(t, pki.Issue(path("ca.crt"), path("ca.key"), path(name+".crt"), path(name+".key"), request))
	}
	for name, role := range map[string]string{"w1": pki.RoleWatcher, "old": pki.RoleFollower, "new": pki.RoleFollower} {
		issue(name, role)
	}
	var shown []string
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		shown = append(shown, pki.Subject(r.TLS))
		w.feed.ServeHTTP(rw, r)
	}))
	serverTLS, _, err := pki.LoadTLS(path("ca.crt"), path("w1.crt"), path("w1.key"))
	require.NoError(t, err)
	server.Listener = tls.NewListener(server.Listener, serverTLS)
	server.Start()
	t.Cleanup(server.Close)

	cfg := w.config()
	cfg.Store, cfg.Endpoints = nil, []string{"https://" + server.Listener.Addr().String()}
	cfg.TLS = follow.TLS{CA: path("ca.crt"), Cert: path("old.crt"), Key: path("old.key")}
	watcher, err := follow.NewSource(cfg, w.logger())
	require.NoError(t, err)
	require.NoError(t, watcher.Refresh(t.Context()))
	require.NoError(t, os.Rename(path("new.key"), path("old.key")))
	require.NoError(t, watcher.Refresh(t.Context()))
	require.NoError(t, os.Rename(path("new.crt"), path("old.crt")))
	require.NoError(t, watcher.Refresh(t.Context()))
	assert.Equal(t, []string{"old", "old", "new"}, shown)
}
