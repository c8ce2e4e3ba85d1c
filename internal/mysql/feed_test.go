package mysql

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// peerAndStandby returns a peer's master a and its acker b, and c without a source.
func peerAndStandby(t *testing.T) (a, b, c *realNode) {
	testenv.Long(t)
	w := world(t)
	require.NoError(t, w.C.Server().DropRelayLog(t.Context()))
	return w.A.(*realNode), w.B.(*realNode), w.C.(*realNode)
}

// session runs statements as root in a session that lasts as long as the test, and returns a function that runs more there.
func (n *realNode) session(statements ...string) func(...string) {
	cn, err := n.mysqld.DB().Conn(n.t.Context())
	require.NoError(n.t, err)
	n.t.Cleanup(func() { discardConn(cn) })
	run := func(statements ...string) {
		for _, statement := range statements {
			require.NoError(n.t, exec(context.Background(), cn, statement), statement)
		}
	}
	run(statements...)
	return run
}

func (n *realNode) awaitFeed(holds func(topology.Link) bool) (f topology.Facts) {
	n.t.Helper()
	require.EventuallyWithT(n.t, func(t *assert.CollectT) {
		var err error
		f, err = n.server.Status(n.t.Context())
		require.NoError(t, err)
		require.True(t, f.Feed != nil && holds(*f.Feed), "%+v", f.Feed)
	}, 15*time.Second, 20*time.Millisecond)
	return f
}

func feedRuns(l topology.Link) bool { return l.IO == topology.On && l.SQL == topology.On }

func TestFeedOfAForeignPeerSkipsItsTablesAlsoAfterARestart(t *testing.T) {
	a, _, c := peerAndStandby(t)
	unlogged := a.session("SET sql_log_bin = 0", "SET GLOBAL rpl_semi_sync_source_enabled = OFF",
		"CREATE TABLE mysql.rds_heartbeat2 (id SERIAL)", "CREATE TABLE mysql.heartbeat (id SERIAL)", "CREATE TABLE mysql.__az__ (id SERIAL)")
	defer unlogged("DROP TABLE mysql.rds_heartbeat2, mysql.heartbeat, mysql.__az__")
	for _, value := range []string{"before", "after"} {
		if value == "after" {
			c.Kill()
			c.Start()
		}
		a.session("INSERT INTO mysql.rds_heartbeat2 () VALUES ()", "INSERT INTO mysql.heartbeat () VALUES ()",
			"INSERT INTO mysql.__az__ () VALUES ()")
		require.Equal(t, servertest.Acked, <-a.Write(value))
		require.NoError(t, c.server.Feed(t.Context(), a.Place(), topology.Peer{}))
		f := c.awaitFeed(func(l topology.Link) bool { return feedRuns(l) && c.Visible(value) })
		assert.Empty(t, f.Partial)
		assert.True(t, f.Feed.TLS.On)
	}

	c.session("STOP REPLICA SQL_THREAD FOR CHANNEL 'failoverd_peer'",
		"CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (shop.facts) FOR CHANNEL 'failoverd_peer'",
		"START REPLICA SQL_THREAD FOR CHANNEL 'failoverd_peer'")
	assert.Equal(t, []string{"replicate_ignore_table = shop.facts"}, c.awaitFeed(feedRuns).Partial)
}

func TestFeedAndQuestionsVerifyThePeersCA(t *testing.T) {
	_, b, c := peerAndStandby(t)
	right, wrong := topology.Peer{Name: "us", CA: filepath.Join(b.mysqld.Dir, "data", "ca.pem")}, topology.Peer{Name: "us", CA: otherCA(t)}
	for _, peer := range []topology.Peer{wrong, right} {
		asking := NewPeerConn(b.mysqld.Addr(), credentials.Probe, peer)
		_, err := asking.Ask(t.Context())
		asking.Close()
		assert.Equal(t, peer.CA == right.CA, err == nil, "%v", err)
		require.NoError(t, c.server.Feed(t.Context(), b.Place(), peer))
		f := c.awaitFeed(func(l topology.Link) bool { return feedRuns(l) || peer.CA == wrong.CA && l.IOError != "" })
		assert.Equal(t, peer.CA == right.CA, feedRuns(*f.Feed))
		assert.Equal(t, peer.CA, f.Feed.TLS.CA)
	}
}

func TestFeedIsUnblockedAndEndsDuringABackupWhileItsSourceIsSilent(t *testing.T) {
	a, b, c := peerAndStandby(t)
	require.NoError(t, c.server.Feed(t.Context(), b.Place(), topology.Peer{Name: "us"}))
	c.session("LOCK TABLES shop.facts READ")
	require.Equal(t, servertest.Acked, <-a.Write("v"))
	f := c.awaitFeed(func(l topology.Link) bool { return !l.Received.Empty() })
	_, err := c.server.Unblock(t.Context())
	require.NoError(t, err)
	require.NoError(t, c.server.WaitExecuted(t.Context(), f.Feed.Received, 10*time.Second))

	c.session("LOCK INSTANCE FOR BACKUP")
	b.Freeze()
	defer b.Thaw()
	c.awaitFeed(func(l topology.Link) bool { return l.Silence.Std() > time.Second })
	began := time.Now()
	require.NoError(t, c.server.DropFeed(t.Context()))
	assert.Less(t, time.Since(began), 2*time.Second)
}

func TestFeedStopsWhileItConnectsToASilentSource(t *testing.T) {
	_, b, c := peerAndStandby(t)
	b.Freeze()
	defer b.Thaw()
	require.NoError(t, c.server.Feed(t.Context(), b.Place(), topology.Peer{Name: "us"}))
	c.awaitFeed(func(l topology.Link) bool { return l.IO == topology.Connecting })
	began := time.Now()
	require.NoError(t, c.server.StopFeed(t.Context()))
	t.Log("stopped in", time.Since(began))
}

func TestSiteConnNeedsNoPrivilegeAndItsSignalBlocksNothingAndExpires(t *testing.T) {
	a, b, _ := peerAndStandby(t)
	ctx, nobody := t.Context(), Account{User: "nobody", Password: "secret"}
	root := a.session("SET sql_log_bin = 0", "CREATE USER nobody IDENTIFIED BY 'secret'",
		"SET GLOBAL sql_mode = 'ANSI', GLOBAL autocommit = 0")
	defer root("SET GLOBAL sql_mode = DEFAULT, GLOBAL autocommit = 1, GLOBAL read_only = OFF", "DROP USER nobody")
	us := topology.Peer{Name: "us"}
	master, acker := NewPeerConn(a.mysqld.Addr(), nobody, us), NewPeerConn(b.mysqld.Addr(), credentials.Probe, us)
	misspelt := NewPeerConn(a.mysqld.Addr(), nobody, topology.Peer{Name: "usa"})
	defer misspelt.Close()
	leader := NewSiteConn(conn.Login{Addr: a.mysqld.Addr(), Account: credentials.Probe}, us.Name)
	defer master.Close()
	defer acker.Close()
	defer leader.Close()
	ask := func(c *SiteConn) topology.PeerFacts {
		f, err := c.Ask(ctx)
		assert.NoError(t, err)
		return f
	}
	want, err := a.server.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, topology.PeerFacts{UUID: want.UUID, ServerID: want.ServerID, Version: want.Version, Writable: true, SourceSemiSync: true,
		Executed: want.Executed, Purged: want.Purged}, ask(master))
	f := ask(acker)
	assert.True(t, f.ReplicaSemiSync && !f.SourceSemiSync && !f.Writable, "%+v", f)
	require.True(t, master.byName && acker.byName)
	assert.True(t, ask(master).SourceSemiSync)
	f = ask(acker)
	assert.True(t, f.ReplicaSemiSync && !f.SourceSemiSync, "%+v", f)

	for _, signal := range topology.Signals {
		require.NoError(t, leader.Tell(ctx, signal))
		require.NoError(t, leader.Tell(ctx, signal))
		assert.Equal(t, signal, ask(master).Signal)
		assert.Empty(t, ask(misspelt).Signal)
	}
	require.NoError(t, a.server.AwaitStatements(ctx))
	require.NoError(t, a.server.SetSuperReadOnly(ctx, true))
	ended, err := a.server.Unblock(ctx)
	require.NoError(t, err)
	assert.Empty(t, ended)
	assert.Equal(t, topology.SignalReady, ask(master).Signal)

	require.Eventually(t, func() bool { return ask(master).Signal == "" }, 10*time.Second, 100*time.Millisecond)
	require.Eventually(t, func() bool { return leader.Tell(ctx, topology.SignalReady) == nil }, 10*time.Second, 10*time.Millisecond)
	assert.Equal(t, topology.SignalReady, ask(master).Signal)
}

func TestPeerAnswersAgainAfterItsSemiSyncPluginIsUninstalled(t *testing.T) {
	a, _, _ := peerAndStandby(t)
	peer := NewPeerConn(a.mysqld.Addr(), credentials.Probe, topology.Peer{Name: "us"})
	defer peer.Close()
	_, err := peer.Ask(t.Context())
	require.NoError(t, err)

	defer a.session("UNINSTALL PLUGIN rpl_semi_sync_replica")(installReplicaPluginSQL)

	_, err = peer.Ask(t.Context())
	require.ErrorContains(t, err, "rpl_semi_sync_replica_enabled")
	for range 2 {
		f, err := peer.Ask(t.Context())
		require.NoError(t, err)
		assert.True(t, f.SourceSemiSync)
	}
}

func TestPreparedXAAsksForThePrivilegeOnlyIfThereMayBeOne(t *testing.T) {
	a, _, _ := peerAndStandby(t)
	client := a.session("XA START 'x'", "INSERT INTO shop.facts VALUES ('x')", "XA END 'x'", "XA PREPARE 'x'")
	n, err := a.server.PreparedXA(t.Context())
	assert.NoError(t, err)
	assert.Equal(t, 1, n)

	root := a.session("SET sql_log_bin = 0", "REVOKE XA_RECOVER_ADMIN ON *.* FROM "+conn.Grantee(credentials.Control))
	defer root("GRANT XA_RECOVER_ADMIN ON *.* TO " + conn.Grantee(credentials.Control))
	old := control(t, a.mysqld)
	_, err = old.PreparedXA(t.Context())
	assert.ErrorContains(t, err, "GRANT XA_RECOVER_ADMIN")
	client("XA COMMIT 'x'")
	n, err = old.PreparedXA(t.Context())
	assert.NoError(t, err)
	assert.Zero(t, n)
}

func TestPreparedXADoesNotCountOneThatItsClientCommitsAtOnce(t *testing.T) {
	a, _, _ := peerAndStandby(t)
	n, err := a.server.PreparedXA(t.Context()) // the login takes longer than the client below
	require.NoError(t, err)
	require.Zero(t, n)
	for try := range 5 { // a busy machine can delay the commit
		client := a.session("XA START 'x'", fmt.Sprintf("INSERT INTO shop.facts VALUES ('xa%d')", try), "XA END 'x'", "XA PREPARE 'x'")
		var counting sync.WaitGroup
		counting.Go(func() { n, err = a.server.PreparedXA(t.Context()) })
		require.NoError(t, testenv.Pause(t.Context(), 100*time.Millisecond))
		client("XA COMMIT 'x'")
		counting.Wait()
		if require.NoError(t, err); n == 0 {
			return
		}
	}
	assert.Zero(t, n)
}

// otherCA returns the path of an authority that has signed no server's certificate.
func otherCA(t *testing.T) string {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	template := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
	return path
}
