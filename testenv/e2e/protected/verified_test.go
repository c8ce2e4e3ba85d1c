package protected

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestWatchersVerifyAServerAndFailOverToAnExpiredOne(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Issuer: true})
	servers := []*testenv.Server{d.master, d.candidate, d.slave}
	d.doctorSays(d.slave, "the watchers' link to it is not verified")
	for _, s := range servers {
		d.present(s, s.Host, 365*24*time.Hour)
	}
	for _, s := range servers[1:] {
		d.doctorSays(s, "Mode auto starts it verified")
		d.sql(s, "STOP REPLICA IO_THREAD")
		d.awaitValue(s, "SELECT SSL_CA_FILE"+ofLink, topology.OwnCA)
		d.getsAllWrites(s)
	}

	d.eventually("the slave is refused", func(context.Context) error {
		d.present(d.slave, d.slave.Host, time.Hour)
		d.doctorSays(d.slave, "its certificate ends")
		d.writesFlowFor(3 * time.Second) // the leader records it meanwhile
		d.present(d.slave, "another.example.net", time.Hour)
		return d.finds(t.Context(), d.slave, "is sent no password")
	})

	const brief = 10 * time.Second // MySQL reloads no certificate that has ended
	for _, s := range servers {
		d.present(s, s.Host, brief)
		d.doctorSays(s, "its certificate ends")
	}
	d.writesFlowFor(brief)
	d.await("the product is protected", func(p api.Product) bool { return p.Protected && settled(p) })
	d.master.Kill()
	d.failsOver()
	d.recovers()
}

func TestFailoverThatWaitsForARefusedServerGoesOnAfterUnverify(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Issuer: true})
	unverify := []string{"tls", "unverify", d.Product, d.candidate.Name, "--reason", "ours"}
	d.eventually("the candidate is refused", func(context.Context) error {
		d.present(d.candidate, d.candidate.Host, time.Hour)
		d.doctorSays(d.candidate, "its certificate ends")
		d.refuses("would be verified again", unverify...)
		d.writesFlowFor(3 * time.Second) // the leader records it meanwhile
		d.present(d.candidate, "proxy.example.net", time.Hour)
		return d.finds(t.Context(), d.candidate, "failoverd tls unverify")
	})
	// New watchers have no session from before the change, and no time to choose another acker.
	for _, w := range d.Watchers {
		w.Kill()
	}
	d.master.Kill()
	for _, w := range d.Watchers {
		require.NoError(t, w.Start())
	}
	d.statusPrints(strings.Join(unverify[:5], " "))
	require.NoError(t, testenv.Pause(t.Context(), 5*time.Second))
	require.Equal(t, d.master.Name, d.masterNow().Name, "the failover waits")

	began := time.Now()
	d.run(unverify...)
	d.failsOver()
	t.Logf("writes were back %s after the command", time.Since(began).Round(time.Millisecond))
	d.nothingIsLost()
	d.recovers()
}

// present lets a server present a certificate of the stage's issuer for host, which has this much time left.
func (d *deployment) present(s *testenv.Server, host string, left time.Duration) {
	d.t.Helper()
	path := func(name string) string { return filepath.Join(d.Dir, name) }
	read := func(name string) []byte { return e2e.Must(os.ReadFile(path(name))) }
	write := func(name string, content []byte) {
		require.NoError(d.t, os.WriteFile(filepath.Join(s.Dir, "data", name), content, 0o644))
	}
	issuer := e2e.Must(pki.LoadIssuer(path("ca.pem"), path("issuer.pem"), path("issuer.key")))
	own := e2e.Must(tls.LoadX509KeyPair(filepath.Join(s.Dir, "data", "server-cert.pem"), filepath.Join(s.Dir, "data", "server-key.pem")))
	chain := e2e.Must(issuer.SignMySQL(own.Leaf.PublicKey, s.Name, host))
	write("server-cert.pem", e2e.Must(testenv.Aged(chain, append(read("issuer.pem"), read("issuer.key")...), left)))
	write("ca.pem", pki.Bundle(read("ca.pem"), chain))
	d.sql(s, "ALTER INSTANCE RELOAD TLS")
}

func (d *deployment) doctorSays(s *testenv.Server, text string) {
	d.t.Helper()
	d.eventually("doctor says "+text, func(ctx context.Context) error { return d.finds(ctx, s, text) })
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
