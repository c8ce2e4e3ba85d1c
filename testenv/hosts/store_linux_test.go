package hosts

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// privateStore is the site's store behind a private CA, and a policy that demands server-side encryption.
type privateStore struct {
	endpoint, ca string
	// newKeyAt has the addresses of the hosts from which a request came that is signed with newStoreKey.
	newKeyAt sync.Map
}

const newStoreKey = "new-key"

func (t *trial) startPrivateStore() *privateStore {
	machine := t.site.Subnet.Machine()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(machine)}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	behind, err := url.Parse(t.site.Store.Endpoint)
	require.NoError(t, err)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(machine, "0"))
	require.NoError(t, err)

	s := &privateStore{ca: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))}
	serve := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && !r.URL.Query().Has("partNumber") && r.Header.Get("X-Amz-Server-Side-Encryption") == "" {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		if from, _, _ := net.SplitHostPort(r.RemoteAddr); strings.Contains(r.Header.Get("Authorization"), "="+newStoreKey+"/") {
			s.newKeyAt.Store(from, true)
		}
		httputil.NewSingleHostReverseProxy(behind).ServeHTTP(w, r)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(serve)},
		TLS: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	s.endpoint = server.URL
	return s
}

// Only the first host is given the CA, in a place that no service can read. Then the keys change, one file after the other.
func privateStoreGetsNewKeys(t *trial) {
	real, front := t.site.Store, t.startPrivateStore()
	require.NoError(t, real.AddUser(t.Context(), newStoreKey, "new-secret"))
	require.NoError(t, real.SetPolicy(t.Context(), fmt.Sprintf(`{"Statement": [{"Effect": "Allow", "Principal": {"AWS": [%q]},
		"Action": "s3:*", "Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%[2]s/*"]}]}`, newStoreKey, real.Bucket)))
	t.run(t.db(1), "umask 077; echo '"+front.ca+"' >/srv/ca.pem")
	typed := *real
	typed.Endpoint = front.endpoint + "&ca=/srv/ca.pem&sse=AES256"
	t.site.Store = &typed
	t.setUpWithShop()

	const processes = "systemctl show --property MainPID failoverd-watcher failoverd-dump"
	before := map[*Host]string{}
	for _, h := range t.site.Hosts {
		before[h] = t.run(h, processes)
	}
	change := func(files, value string) {
		t.each(t.site.Hosts, "for f in /etc/failoverd/secrets/"+files+"; do echo "+value+" >$f; done; systemctl start failoverd-refresh")
	}
	change("*-access-key", newStoreKey)
	t.await("the new key from each host", func() error {
		for _, h := range t.site.Hosts {
			if _, seen := front.newKeyAt.Load(h.Address); !seen {
				return fmt.Errorf("%s has not tried it", h.Name)
			}
		}
		return nil
	})
	t.run(t.desk(), "failoverd backup now shop") // a service keeps the former pair, which a command that reads the store lacks

	change("*-secret-key", "new-secret")
	for _, h := range t.site.Hosts {
		t.awaitScript(h, "grep -q new-secret /run/failoverd-*/*-secret-key")
	}
	restore(t)
	t.switchover()
	for _, h := range t.site.Hosts {
		assert.Equal(t, before[h], t.run(h, processes), "%s has restarted a service", h.Name)
	}
}
