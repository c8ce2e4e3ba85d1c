package watchers

import (
	"crypto/tls"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// age signs the certificate NAME.crt again with SIGNER.key, with both dates moved so that it has this much time left.
func (l *lone) age(name, signer string, left time.Duration) {
	l.t.Helper()
	read := func(name string) []byte { return e2e.Must(os.ReadFile(l.path(name))) }
	l.write(name+".crt", string(e2e.Must(testenv.Aged(read(name+".crt"), append(read(signer+".crt"), read(signer+".key")...), left))))
}

// clientOf returns a client with NAME.crt, which keeps its connection.
func (l *lone) clientOf(name string) *api.Client {
	_, config, err := pki.LoadTLS(l.path("ca.crt"), l.path(name+".crt"), l.path(name+".key"))
	require.NoError(l.t, err)
	return e2e.Must(api.NewClient([]string{l.api}, config))
}

func TestEndingCertificateNeedsAPersonUntilItIsRenewed(t *testing.T) {
	const day = 24 * time.Hour
	l := startLone(t)
	run := func(line string, more ...string) string {
		t.Helper()
		code, out, errs := e2e.Run(t, append(strings.Fields(strings.TrimPrefix(line, "failoverd ")), more...)...)
		require.Equal(t, e2e.ExitDone, code, errs)
		return out
	}
	t.Chdir(l.dir)
	run("tls cert --role operator --name alice")
	run("tls cert --role dump --name db4")
	run("tls cert --role dump --name brief --days 1")
	run("tls cert --role dump --name db5")
	run("tls issuer")
	issuer := e2e.Must(pki.LoadIssuer("ca.crt", "issuer.crt", "issuer.key"))
	l.write("db5.crt", string(e2e.Must(issuer.Sign(e2e.Must(tls.LoadX509KeyPair("db5.crt", "db5.key")).Leaf.PublicKey,
		pki.Request{Role: pki.RoleDump, Name: "db5"}))))
	seenBy := func(c *api.Client) summary.Problems {
		t.Helper()
		status, err := c.Status(t.Context(), false)
		require.NoError(t, err)
		return status.Problems.Of(summary.CertificateEnds)
	}
	only := func(all summary.Problems, subject string) summary.Task {
		t.Helper()
		require.Len(t, all, 1)
		assert.Equal(t, subject, all[0].Subject)
		assert.Equal(t, summary.NeedsYou, all[0].Level)
		return all[0].Remedy
	}
	for _, name := range []string{"alice", "db4", "brief", "db5"} {
		assert.Empty(t, seenBy(l.clientOf(name)), "%s is new", name)
	}
	l.age("db5", "issuer", 182*day)
	assert.Empty(t, seenBy(l.clientOf("db5")), "its timer renews it within a minute")
	l.age("db5", "issuer", 20*day)
	assert.Equal(t, "failoverd tls refresh", only(seenBy(l.clientOf("db5")), "dump db5").Command)
	l.age("db5", "issuer", 365*day)
	assert.Empty(t, seenBy(l.clientOf("db5")))

	l.age("db4", "ca", 30*time.Minute)
	lasting := l.clientOf("db4")
	run(only(seenBy(lasting), "dump db4").Command)
	assert.Empty(t, seenBy(l.clientOf("db4")))
	assert.Empty(t, seenBy(lasting), "a connection from before the renewal does not bring it back")

	alice := l.clientOf("alice")
	l.age("w1", "ca", 30*time.Minute)
	run(only(seenBy(alice), "watcher w1").Command)
	assert.Empty(t, seenBy(alice))

	l.age("ca", "ca", 300*day)
	run("tls renew")
	assert.Contains(t, run(only(seenBy(alice), "the CA failoverd CA").Command), "failoverd tls ca --dir new")
	l.age("ca", "ca", 19*day)
	run("tls renew")
	only(seenBy(l.clientOf("db4")), "the CA failoverd CA") // the others end with it
}
