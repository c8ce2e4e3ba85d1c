package mysql

import (
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func receiving(f topology.Facts) bool { return f.Link.IO == topology.On && f.Link.SQL == topology.On }

func TestStartReceiverRepairsLoginThatLacksSourcePublicKey(t *testing.T) {
	w := world(t)
	a, b := w.A.(*realNode), w.B.(*realNode)
	mysqltest.AsRoot(t, b.mysqld, StopReceiverSQL, "CHANGE REPLICATION SOURCE TO GET_SOURCE_PUBLIC_KEY = 0, SOURCE_SSL = 0")
	mysqltest.AsRoot(t, a.mysqld, "FLUSH LOCAL PRIVILEGES") // as after ALTER USER, no login is cached
	mysqltest.AsRoot(t, b.mysqld, StartReceiverSQL)
	facts := mysqltest.AwaitFacts(t, b.server, "the login fails", func(f topology.Facts) bool { return f.Link.IOError != "" })
	require.Contains(t, facts.Link.IOError, "error 2061")
	require.NotEmpty(t, facts.Link.Drift)

	mysqltest.AsRoot(t, b.mysqld, StopReceiverSQL)
	require.NoError(t, b.server.StartReceiver(t.Context()))
	assert.Empty(t, mysqltest.AwaitFacts(t, b.server, "it logs in", receiving).Link.Drift)
}

func TestReplicaPasswordIsReplacedWithoutLosingRelayLog(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	mysqltest.AsRoot(t, b.mysqld, StopApplierSQL, "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600", StartApplierSQL)
	require.Equal(t, servertest.Acked, <-w.A.Write("only in the relay log"))
	mysqltest.AsRoot(t, b.mysqld, StopReceiverSQL, "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'old'", StartReceiverSQL)
	refused := func(f topology.Facts) bool { return f.Link.Drift == "its password is refused" }
	mysqltest.AwaitFacts(t, b.server, "drift", refused)

	mysqltest.AsRoot(t, b.mysqld, stopReplicaSQL)
	require.NoError(t, b.server.StartReceiver(ctx))
	facts := mysqltest.AwaitFacts(t, b.server, "nothing is changed while the applier is stopped", refused)
	assert.EqualValues(t, 1, facts.Link.Received.Count())

	mysqltest.AsRoot(t, b.mysqld, StartApplierSQL, StopReceiverSQL)
	require.NoError(t, b.server.StartReceiver(ctx))
	assert.Empty(t, mysqltest.AwaitFacts(t, b.server, "it logs in", receiving).Link.Drift)
}

// CHANGE REPLICATION SOURCE discards the relay log while both threads are stopped.
func TestStartReceiverKeepsChannelSettingsWhileApplierIsStopped(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	mysqltest.AsRoot(t, b.mysqld, StopReceiverSQL, "CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 30", stopReplicaSQL)

	require.NoError(t, b.server.StartReceiver(ctx))

	var seconds float64
	require.NoError(t, b.mysqld.DB().QueryRowContext(ctx,
		"SELECT HEARTBEAT_INTERVAL FROM performance_schema.replication_connection_configuration").Scan(&seconds))
	assert.EqualValues(t, 30, seconds)
}

func TestReplicationTLSIsUpgradedAndNeverDowngraded(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	var data string
	require.NoError(t, a.mysqld.DB().QueryRowContext(ctx, "SELECT @@datadir").Scan(&data))
	verified := topology.LinkTLS{On: true, CA: filepath.Join(data, "ca.pem")}
	restart := func(r Replication) *topology.Link {
		r.Account = credentials.Replication.Account
		s, err := Open(Config{Addr: b.mysqld.Addr(), Account: credentials.Control, Replication: r, Timeout: time.Minute})
		require.NoError(t, err)
		defer s.Close()
		require.NotEmpty(t, mysqltest.AwaitFacts(t, s, "before", receiving).Link.Drift)
		require.NoError(t, s.StopReceiver(ctx))
		require.NoError(t, s.StartReceiver(ctx))
		return mysqltest.AwaitFacts(t, s, "after", receiving).Link
	}
	mysqltest.AsRoot(t, b.mysqld, StopReceiverSQL, "CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0", StartReceiverSQL)
	assert.Equal(t, topology.LinkTLS{On: true}, restart(Replication{TLS: true}).TLS)
	assert.NotEmpty(t, restart(Replication{CA: filepath.Join(data, "missing.pem")}).Drift, "it goes on as it was")
	link := restart(Replication{CA: verified.CA, AnyHost: true})
	assert.Equal(t, verified, link.TLS)
	assert.Empty(t, link.Drift)

	require.NoError(t, b.server.Follow(ctx, a.Place(), topology.LinkTLS{On: true}))
	assert.Equal(t, verified, mysqltest.AwaitFacts(t, b.server, "what it had", receiving).Link.TLS)
	require.NoError(t, b.server.ForgetSource(ctx))
	verified.Cert, verified.Key = filepath.Join(data, "client-cert.pem"), filepath.Join(data, "client-key.pem")
	require.NoError(t, b.server.Follow(ctx, a.Place(), verified))
	assert.Equal(t, verified, mysqltest.AwaitFacts(t, b.server, "what it is given", receiving).Link.TLS)
}

// refusing is a conn.Verifier that refuses the server at this address.
type refusing string

func (r refusing) Verify(addr string, _ []*x509.Certificate) bool { return !r.Refused(addr) }
func (r refusing) Requires(addr string) bool                      { return r.Refused(addr) }
func (r refusing) Refused(addr string) bool                       { return addr == string(r) }

// certifying is a conn.Verifier for which every server has a certificate of one issuer.
type certifying struct{ refusing }

func (certifying) Proof(string, string) topology.SourceProof {
	return topology.SourceProof{Pin: "any", SameIssuer: true}
}
func (certifying) Untried(string, string) bool                 { return false }
func (certifying) GiveUp(string, string, topology.SourceProof) {}

func TestReplicaUsesStrongestTLSThatSourceOffers(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	open := func(required bool) *Server {
		s, err := Open(Config{Addr: b.mysqld.Addr(), Account: credentials.Control, Timeout: time.Minute,
			Replication: Replication{Account: credentials.Replication.Account, OwnCA: true, TLS: required}})
		require.NoError(t, err)
		t.Cleanup(func() { s.Close() })
		return s
	}
	s := open(false)
	link := func() *topology.Link { return mysqltest.AwaitFacts(t, s, "it receives", receiving).Link }
	restarted := func() topology.LinkTLS {
		require.NoError(t, s.StopReceiver(ctx))
		require.NoError(t, s.StartReceiver(ctx))
		return link().TLS
	}
	offer := func(settings string) {
		mysqltest.AsRoot(t, a.mysqld, "SET GLOBAL "+settings, "ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR")
	}
	const stock = "ssl_ca = 'ca.pem', ssl_cert = 'server-cert.pem', ssl_key = 'server-key.pem', tls_version = DEFAULT, ssl_cipher = DEFAULT"
	t.Cleanup(func() { offer(stock) })
	encrypted := topology.LinkTLS{On: true, Optional: true}

	mysqltest.AsRoot(t, b.mysqld, StopReceiverSQL, "CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0, SOURCE_TLS_VERSION = ''", StartReceiverSQL)
	assert.True(t, link().UntriedTLS)
	assert.Equal(t, encrypted, restarted())
	require.NoError(t, s.Follow(ctx, a.Place(), topology.LinkTLS{}))
	assert.Equal(t, encrypted, link().TLS, "a move does not try what cannot work")
	certified := open(false)
	certified.cfg.Account = certified.cfg.Account.WithVerifier(certifying{})
	require.NoError(t, certified.Follow(ctx, a.Place(), topology.LinkTLS{}))
	assert.Equal(t, topology.OwnCA, link().TLS.CA, "a move gives the link failoverd's password, so it verifies if it can")
	require.NoError(t, s.ForgetSource(ctx))
	require.NoError(t, s.Follow(ctx, a.Place(), topology.LinkTLS{}))
	assert.Equal(t, topology.LinkTLS{On: true, Optional: true, CA: topology.OwnCA}, link().TLS, "the test's servers have one CA")

	offer("ssl_cert = 'ca.pem', ssl_key = 'ca-key.pem', ssl_cipher = 'DHE-RSA-AES128-GCM-SHA256', tls_version = 'TLSv1.2'")
	probe, err := NewProbe(Config{Addr: a.mysqld.Addr(), Account: credentials.Probe, StatusTimeout: time.Minute})
	require.NoError(t, err)
	defer probe.Close()
	_, err = probe.Ping(ctx)
	assert.NoError(t, err, "Go has no such cipher, so the session is plain")

	offer("tls_version = ''")
	wary := open(false)
	wary.cfg.Account = wary.cfg.Account.WithVerifier(refusing(a.mysqld.Addr()))
	require.NoError(t, wary.Follow(ctx, a.Place(), topology.LinkTLS{}))
	failed := mysqltest.AwaitFacts(t, s, "it fails", func(f topology.Facts) bool { return f.Link.IOError != "" })
	assert.Equal(t, topology.OwnCA, failed.Link.TLS.CA, "a source that may be a stranger gets no weaker link")
	require.NoError(t, s.Follow(ctx, a.Place(), topology.LinkTLS{}))
	assert.Equal(t, topology.LinkTLS{Optional: true}, link().TLS)
	assert.False(t, link().UntriedTLS, "it is not restarted again and again")
	assert.NoError(t, Config{Addr: a.mysqld.Addr(), Account: credentials.Replication.Account}.ReadBinlog(ctx, gtidset.Set{},
		func([]byte) (bool, error) { return false, nil }, func() (bool, error) { return false, nil }))

	require.NoError(t, open(true).Follow(ctx, a.Place(), topology.LinkTLS{}))
	require.NoError(t, s.Follow(ctx, a.Place(), topology.LinkTLS{}))
	refused := mysqltest.AwaitFacts(t, s, "it fails", func(f topology.Facts) bool { return f.Link.IOError != "" })
	assert.Equal(t, topology.LinkTLS{On: true}, refused.Link.TLS, "TLS that was asked for stays")
}

func TestRefusedSourceChangeRestoresReplicationThreads(t *testing.T) {
	w, ctx := world(t), t.Context()
	b := w.B.(*realNode)
	nowhere := w.A.Place()
	nowhere.Host = strings.Repeat("\n", 3) // refused by the parser
	require.Error(t, b.server.Follow(ctx, nowhere, topology.LinkTLS{}))
	mysqltest.AwaitFacts(t, b.server, "both run", receiving)

	require.NoError(t, b.server.StopReceiver(ctx))
	require.Error(t, b.server.Follow(ctx, nowhere, topology.LinkTLS{}))
	facts := mysqltest.AwaitFacts(t, b.server, "the applier runs", func(f topology.Facts) bool { return f.Link.SQL == topology.On })
	assert.Equal(t, topology.Off, facts.Link.IO, "a revoked acker stays revoked")
}
