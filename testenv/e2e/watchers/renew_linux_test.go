package watchers

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestWatcherServesARenewedCertificateWithoutRestart(t *testing.T) {
	l := startLone(t)
	require.NoError(t, pki.Issue(l.path("ca.crt"), l.path("ca.key"), l.path("alice.crt"), l.path("alice.key"),
		pki.Request{Name: "alice", Role: pki.RoleOperator, Validity: 10 * 24 * time.Hour}))
	shown := func() time.Time {
		_, client, err := pki.LoadTLS(l.path("ca.crt"), l.path("alice.crt"), l.path("alice.key"))
		require.NoError(t, err)
		connection, err := tls.Dial("tcp", l.api, client)
		require.NoError(t, err)
		defer connection.Close()
		return connection.ConnectionState().PeerCertificates[0].NotAfter
	}
	before := shown()

	code, out, errs := e2e.Run(t, "tls", "renew", "--days", "500", "--dir", l.dir)
	require.Equal(t, e2e.ExitDone, code, errs)
	assert.Contains(t, out, "operator alice")
	assert.Contains(t, out, "watcher w1 (127.0.0.1)")
	assert.Greater(t, shown().Sub(before), 100*24*time.Hour)
	assert.NotContains(t, l.log(), "watcher stopped")
}
