package servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/mysqltest"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The chain is as MHA or orchestrator leave it: old plugins, semi-sync with a timeout, a delayed replica and native passwords.
func TestChainWithOldSemiSyncPluginsIsAdoptedLiveAndFailsOver(t *testing.T) {
	adoptAndFailOver(t, map[string]bool{"db1": true, "db2": true, "db3": true, "db4": true})
}

// A new plugin acknowledges for an old one before the failover, and an old one for a new one after it.
func TestChainWithMixedSemiSyncPluginsIsAdoptedLiveAndFailsOver(t *testing.T) {
	testenv.Long(t)
	adoptAndFailOver(t, map[string]bool{"db1": true, "db3": true})
}

func adoptAndFailOver(t *testing.T, oldPlugins map[string]bool) {
	specs, ctx := testenv.DefaultServers(), t.Context()
	for i := range specs {
		specs[i].Mysqld, specs[i].OldPlugins = mysqltest.MysqldWithOldPlugins(t), oldPlugins[specs[i].Name]
	}
	// No other test can use such servers.
	s := e2e.NewStage(t, stage.Options{NoInventory: true,
		Chain: testenv.Options{Servers: specs, Config: []string{"loose_mysql_native_password=ON"}}})
	master, candidate, slave, delayed := s.Chain.Servers[0], s.Chain.Servers[1], s.Chain.Servers[2], s.Chain.Servers[3]
	run := func(at *testenv.Server, statements ...string) {
		t.Helper()
		require.NoError(t, at.ExecAll(ctx, statements...))
	}
	succeed := func(args ...string) string {
		t.Helper()
		out := e2e.Succeed(t, s, args...)
		return out
	}
	for _, a := range []testenv.Account{testenv.Accounts.App, testenv.Accounts.Replication} {
		run(master, fmt.Sprintf("ALTER USER %s IDENTIFIED WITH mysql_native_password BY '%s'", a.User, a.Password))
	}
	for _, replica := range s.Chain.Servers[1:] {
		require.NoError(t, replica.AwaitApplied(ctx, e2e.Must(master.Executed(ctx))))
	}
	run(master, "SET GLOBAL rpl_semi_sync_source_timeout = 600000")
	run(slave, "SET PERSIST_ONLY rpl_semi_sync_replica_enabled = ON")
	run(delayed, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600", "START REPLICA SQL_THREAD")
	before := startWriter(t, s, master)
	before.awaitMore(t)

	file := filepath.Join(t.TempDir(), "products.yaml")
	adopted := succeed("adopt", slave.Addr(), "--product", "shop")
	require.NoError(t, os.WriteFile(file, []byte(adopted), 0o600))
	succeed("apply", "-f", file, "--yes")
	require.EventuallyWithT(t, func(c *assert.CollectT) { // a server may be too slow for one examination
		_, out, _ := e2e.Command(t, s, "doctor", "shop")
		for _, advice := range []string{"semi-sync-plugins", "9.x", "SET GLOBAL rpl_semi_sync_master_timeout = 1000000000",
			"SET PERSIST_ONLY rpl_semi_sync_slave_enabled = OFF"} {
			assert.Contains(c, out, advice)
		}
		assert.NotContains(c, out, "INSTALL PLUGIN")
	}, e2e.Timeout, 300*time.Millisecond)
	require.EventuallyWithT(t, func(c *assert.CollectT) { // the timeout is not changed while a commit waits
		code, out, errs := e2e.Command(t, s, "doctor", "shop", "--fix", "--yes", "--config", filepath.Join(s.Dir, "w1.yaml"))
		assert.Zero(c, code, out+errs)
	}, e2e.Timeout, 300*time.Millisecond)
	succeed("mode", "shop", "auto")
	protected := func(p api.Product) bool { return p.Protected && p.Open == nil }
	require.NoError(t, s.Await(ctx, "protection", protected))
	before.awaitMore(t)
	assert.Empty(t, before.Writes().Errors(), "no write failed during the adoption")
	var unprotected int
	require.NoError(t, master.DB().QueryRowContext(ctx,
		"SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Rpl_semi_sync_master_no_tx'").Scan(&unprotected))
	assert.Zero(t, unprotected, "commits without an acknowledgement")

	master.Kill()
	e2e.AwaitEpoch(t, s, 2)
	after := startWriter(t, s, candidate)
	after.awaitMore(t)
	require.NoError(t, s.Await(ctx, "protection", protected))
	j, err := ledger.JudgeServer(ctx, candidate, before.stop(), after.stop())
	require.NoError(t, err)
	assert.Empty(t, j.Lost, "acknowledged writes that are not there")
	t.Logf("%d writes acknowledged", j.Acked)

	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		var host string
		var delay, rows int
		require.NoError(c, delayed.DB().QueryRowContext(ctx, `SELECT HOST, DESIRED_DELAY, (SELECT COUNT(*) FROM shop.ledger)
			FROM performance_schema.replication_connection_configuration
			JOIN performance_schema.replication_applier_configuration USING (CHANNEL_NAME)`).Scan(&host, &delay, &rows))
		assert.NotEqual(c, master.Host, host)
		assert.Equal(c, 3600, delay)
		assert.Zero(c, rows)
	}, e2e.Timeout, 100*time.Millisecond, "the delayed replica moves with its delay")
}

// writer is an application that writes to one server, and follows no published configuration.
type writer struct {
	ledger.Writer
	// stop ends the writes, and returns them.
	stop func() ledger.Writes
}

func startWriter(t *testing.T, s *stage.Stage, to *testenv.Server) *writer {
	t.Helper()
	db, err := s.Chain.Open("app", to.Name, testenv.Accounts.App, testenv.Database)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	w := &writer{}
	w.stop = func() ledger.Writes {
		cancel()
		running.Wait()
		return w.Writes()
	}
	t.Cleanup(func() { w.stop() })
	running.Go(func() {
		defer db.Close()
		w.Run(ctx, db, 100*time.Millisecond, ledger.Write{Client: "app", Server: to.Name})
	})
	return w
}

func (w *writer) awaitMore(t *testing.T) {
	t.Helper()
	want := len(w.Writes().Acked()) + 20
	require.Eventually(t, func() bool { return len(w.Writes().Acked()) >= want }, e2e.Timeout, 20*time.Millisecond, "acknowledged writes")
}
