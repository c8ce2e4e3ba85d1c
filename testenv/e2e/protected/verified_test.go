package protected

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestWatchersVerifyAServerAndFailOverToAnExpiredOne(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Issuer: true})
	servers := []*testenv.Server{d.Master, d.Candidate, d.Slave}
	for _, s := range servers {
		d.present(s, s.Host, 365*24*time.Hour)
	}
	for _, s := range servers[1:] {
		d.AwaitValue(s, "SELECT SSL_CA_FILE"+ofLink, topology.OwnCA)
		d.GetsAllWrites(s)
	}

	d.Eventually("the slave is refused", func(context.Context) error {
		d.present(d.Slave, d.Slave.Host, time.Hour)
		d.doctorSays(d.Slave, "its certificate ends")
		d.WritesFlowFor(3 * time.Second) // the leader records it meanwhile
		d.present(d.Slave, "another.example.net", time.Hour)
		return d.finds(t.Context(), d.Slave, "is sent no password")
	})

	const brief = 10 * time.Second // MySQL reloads no certificate that has ended
	for _, s := range servers {
		d.present(s, s.Host, brief)
		d.doctorSays(s, "its certificate ends")
	}
	d.WritesFlowFor(brief)
	d.Await("the product is protected", func(p api.Product) bool { return p.Protected && e2e.Settled(p) })
	d.Master.Kill()
	d.FailsOver()
	d.Recovers()
}

func TestFailoverThatWaitsForARefusedServerGoesOnAfterUnverify(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Issuer: true})
	unverify := []string{"tls", "unverify", d.Product, d.Candidate.Name, "--reason", "ours"}
	d.Eventually("the candidate is refused", func(context.Context) error {
		d.present(d.Candidate, d.Candidate.Host, time.Hour)
		d.doctorSays(d.Candidate, "its certificate ends")
		d.Refuses("would be verified again", unverify...)
		d.WritesFlowFor(3 * time.Second) // the leader records it meanwhile
		d.present(d.Candidate, "proxy.example.net", time.Hour)
		return d.finds(t.Context(), d.Candidate, "failoverd tls unverify")
	})
	// New watchers have no session from before the change, and no time to choose another acker.
	for _, w := range d.Watchers {
		w.Kill()
	}
	d.Master.Kill()
	for _, w := range d.Watchers {
		require.NoError(t, w.Start())
	}
	d.StatusPrints(strings.Join(unverify[:5], " "))
	require.NoError(t, testenv.Pause(t.Context(), 5*time.Second))
	require.Equal(t, d.Master.Name, d.MasterNow().Name, "the failover waits")

	began := time.Now()
	d.Run(unverify...)
	d.FailsOver()
	t.Logf("writes were back %s after the command", time.Since(began).Round(time.Millisecond))
	d.NothingIsLost()
	d.Recovers()
}

// The candidate's certificate is replaced unnoticed, and the master dies before the watchers log in there again.
func TestGuardConfirmsANewCertificateInAFailover(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Issuer: true, Rewind: true})
	history := func() string { return d.Run("history", d.Product) }
	d.Eventually("the slave's guard confirms a key that follows a pinned one", func(ctx context.Context) error {
		d.present(d.Slave, "another.example.net", time.Hour)
		d.WritesFlowFor(3 * time.Second)
		_, _ = d.Client.Doctor(ctx, d.Product) // it logs in
		d.WritesFlowFor(3 * time.Second)
		if !strings.Contains(history(), journal.CertificateAccepted) {
			return errors.New("the history has no such entry")
		}
		return nil
	})
	d.present(d.Candidate, "another.example.net", time.Hour)
	for _, w := range d.Watchers {
		w.Kill()
	}
	d.Master.Kill()
	for _, w := range d.Watchers {
		require.NoError(t, w.Start())
	}
	d.FailsOver()
	d.NothingIsLost()
	require.Contains(t, history(), d.Candidate.Addr()+" has another certificate")
}

// present lets a server present a certificate of the stage's issuer for host, which has this much time left.
func (d *deployment) present(s *testenv.Server, host string, left time.Duration) {
	d.T.Helper()
	path := func(name string) string { return filepath.Join(d.Dir, name) }
	read := func(name string) []byte { return e2e.Must(os.ReadFile(path(name))) }
	write := func(name string, content []byte) {
		require.NoError(d.T, os.WriteFile(filepath.Join(s.Dir, "data", name), content, 0o644))
	}
	issuer := e2e.Must(pki.LoadIssuer(path("ca.pem"), path("issuer.pem"), path("issuer.key")))
	own := e2e.Must(tls.LoadX509KeyPair(filepath.Join(s.Dir, "data", "server-cert.pem"), filepath.Join(s.Dir, "data", "server-key.pem")))
	public := own.Leaf.PublicKey
	if host != s.Host { // its pinned key would prove who it is
		key, der, err := pki.NewMySQLKey()
		require.NoError(d.T, err)
		write("server-key.pem", key)
		public = e2e.Must(x509.ParsePKIXPublicKey(der))
	}
	chain := e2e.Must(issuer.SignMySQL(public, s.Name, host))
	write("server-cert.pem", e2e.Must(testenv.Aged(chain, append(read("issuer.pem"), read("issuer.key")...), left)))
	write("ca.pem", pki.Bundle(read("ca.pem"), chain))
	d.SQL(s, "ALTER INSTANCE RELOAD TLS")
}

func (d *deployment) doctorSays(s *testenv.Server, text string) {
	d.T.Helper()
	d.Eventually("doctor says "+text, func(ctx context.Context) error { return d.finds(ctx, s, text) })
}

// finds returns nil if doctor has a warning or an error with this text for the server.
func (d *deployment) finds(ctx context.Context, s *testenv.Server, text string) error {
	all, err := d.Client.Doctor(ctx, d.Product)
	all = slices.DeleteFunc(all, func(f api.Finding) bool { return f.Server != s.Name || f.Level == api.LevelOK })
	if err != nil || slices.ContainsFunc(all, func(f api.Finding) bool { return strings.Contains(f.Text+f.Fix, text) }) {
		return err
	}
	return fmt.Errorf("it finds %+v", all)
}
