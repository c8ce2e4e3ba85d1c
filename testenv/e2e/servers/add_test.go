package servers

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/mysqltest"
	"github.com/failoverd/failoverd/testenv/stage"
)

// TestEmptyServerBecomesAReplicaWithOneCommand: an empty mysqld beside a chain under load becomes a replica in rotation.
func TestEmptyServerBecomesAReplicaWithOneCommand(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{})
	ctx := t.Context()
	b := e2e.On(t, s)
	myCnf := []string{"server_id=5"}
	for _, name := range []string{"innodb_ft_min_token_size", "ft_min_word_len", "innodb_ft_enable_stopword"} {
		myCnf = append(myCnf, name+"="+b.Value(b.MasterNow(), "SELECT @@GLOBAL."+name)) // a site with short words needs them there
	}

	// A server of its own, in a chain of its own, that has the accounts and nothing else.
	other := mysqltest.NewChain(t,
		testenv.Options{Bare: true, Servers: []testenv.ServerSpec{{Name: "db5", Zone: "b", Seat: testenv.Master}}, Config: myCnf})
	db5 := other.Servers[0]

	t.Run("somebody else's data stays", func(t *testing.T) {
		require.NoError(t, db5.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "CREATE DATABASE crm",
			"CREATE TABLE crm.people (id INT PRIMARY KEY)", "SET GLOBAL super_read_only = ON"))
		code, out, errs := e2e.Command(t, s, "server", "add", "shop", "db5", db5.Addr(), "--yes")
		assert.Equal(t, e2e.ExitRefused, code, out+errs)
		assert.Contains(t, errs, "crm (1 tables), and nothing of this chain")
		assert.Len(t, e2e.Must(s.Status(ctx)).Servers, 4)
	})
	require.NoError(t, db5.Renew(ctx))

	t.Run("a fresh server gets the accounts from a file", func(t *testing.T) {
		names := []string{testenv.Accounts.Probe.User, testenv.Accounts.Control.User, testenv.Accounts.Replication.User}
		run := func(statements ...string) {
			t.Helper()
			conn, err := db5.DB().Conn(ctx)
			require.NoError(t, err)
			defer conn.Close()
			for _, statement := range statements {
				_, err := conn.ExecContext(ctx, statement)
				require.NoError(t, err)
			}
			_, err = conn.ExecContext(ctx, "SET SESSION sql_log_bin = ON")
			require.NoError(t, err)
		}
		run("SET SESSION sql_log_bin = OFF", "SET GLOBAL super_read_only = OFF", "DROP USER "+strings.Join(names, ", "),
			"SET GLOBAL super_read_only = ON")
		code, out, errs := e2e.Command(t, s, "server", "add", "shop", "db5", db5.Addr(), "--yes")
		assert.Equal(t, e2e.ExitRefused, code, out+errs)
		assert.Contains(t, errs, "failoverd grants --init-file")

		file := filepath.Join(t.TempDir(), "accounts.sql")
		code, out, errs = e2e.Run(t, "grants", "--init-file", file, "--config", filepath.Join(s.Dir, "w1.yaml"))
		require.Zero(t, code, out+errs)
		info, err := os.Stat(file)
		require.NoError(t, err)
		assert.Equal(t, os.FileMode(0o600), info.Mode().Perm())
		statements, err := os.ReadFile(file)
		require.NoError(t, err)
		run(strings.Split(strings.TrimSuffix(string(statements), ";\n"), ";\n")...)
		assert.True(t, e2e.Executed(t, db5).Empty(), "no transaction of its own")
	})

	require.NoError(t, db5.Exec(ctx, "SET GLOBAL sync_binlog = 0"))
	code, _, errs := e2e.Command(t, s, "server", "add", "shop", "db5", db5.Addr(), "--yes")
	assert.Equal(t, e2e.ExitRefused, code)
	assert.Contains(t, errs, "sync-binlog")

	begun := time.Now()
	code, out, errs := e2e.Command(t, s, "server", "add", "shop", "db5", db5.Addr(), "--zone", "b", "--yes", "--reason", "more readers",
		"--watcher-config", filepath.Join(s.Dir, "w1.yaml")) // which has the account that repairs settings
	require.Zero(t, code, out+errs)
	t.Logf("%s\nin rotation after %s", out, time.Since(begun).Round(time.Millisecond))
	assert.Contains(t, out, "sync_binlog = 0 → sync_binlog = 1")
	assert.Contains(t, out, "db5 serves shop as a slave, after ")
	p := e2e.Must(s.Status(ctx))
	assert.Equal(t, topology.In, e2e.Standing(p, "db5"))
	e2e.AwaitHealthy(t, s)
	readers := e2e.PublishedHead(t, s).Document.Products["shop"].Readers
	found := false
	for _, r := range readers {
		found = found || r.Port == db5.Port && r.Host == db5.Host
	}
	assert.True(t, found, "web servers read from it: %v", readers)

	_, scraper, err := pki.LoadTLS(filepath.Join(s.Dir, "ca.pem"), filepath.Join(s.Dir, "follower.pem"), filepath.Join(s.Dir, "follower.key"))
	require.NoError(t, err)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: scraper}, Timeout: 10 * time.Second}
	defer client.CloseIdleConnections()
	answer, err := client.Get(s.Watchers[0].API + "/v1/discovery/prometheus?product=shop")
	require.NoError(t, err)
	defer answer.Body.Close()
	targets, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	assert.Contains(t, string(targets), `"db5"`, "Prometheus finds it")

	require.EventuallyWithT(t, func(c *assert.CollectT) { // on a busy machine it catches up once more
		code, out, errs := e2e.Command(t, s, "server", "add", "shop", "db5", db5.Addr(), "--yes")
		assert.Zero(c, code, out+errs)
		assert.Contains(c, out, "in rotation already")
	}, time.Minute, time.Second)

	four := s.Chain.Servers
	s.Chain.Servers = append(s.Chain.Servers, db5)
	e2e.AssertNothingLost(t, s)
	e2e.AssertSameData(t, s)
	s.Chain.Servers = four
	b.Eventually("db5 has left the inventory", s.Apply)
}
