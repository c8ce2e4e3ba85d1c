package local

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/gtidmode"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// unprepared starts a writable server without GTIDs.
func unprepared(t *testing.T) (*testenv.Server, Server) {
	t.Helper()
	chain := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true,
		Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}},
		Config:  []string{"gtid_mode=OFF", "enforce_gtid_consistency=OFF"}})
	mysqld := chain.Servers[0]
	if mysqld.Install().Mysql == "" {
		t.Skip("needs the program mysql")
	}
	s := Server{Client: []string{mysqld.Install().Mysql, "--no-defaults", "--user=root", "--socket=" + mysqld.Socket}}
	require.NoError(t, s.exec(t.Context(), "RESET PERSIST"))
	require.NoError(t, s.Open(t.Context()))
	return mysqld, s
}

func factsOf(t *testing.T, s Server) Facts {
	t.Helper()
	f, err := s.Facts(t.Context())
	require.NoError(t, err)
	return f
}

func TestLiveServerIsConfiguredWhileClientsWrite(t *testing.T) {
	mysqld, s := unprepared(t)
	ctx := t.Context()
	require.NoError(t, s.exec(ctx, "CREATE TABLE shop.t (id SERIAL)", "SET PERSIST max_connect_errors = 7"))
	writing, stop := context.WithCancel(ctx)
	var writer sync.WaitGroup
	written := 0
	writer.Go(func() {
		for writing.Err() == nil && assert.NoError(t, mysqld.Exec(ctx, "INSERT INTO shop.t VALUES ()")) {
			written++
		}
	})
	defer writer.Wait()
	defer stop()

	f := factsOf(t, s)
	settings := ParseSettings(deploy.MyCnf).For(f, "127.0.0.1", true)
	require.NoError(t, s.MarkOrigin(ctx, f))
	require.NoError(t, s.exec(ctx, "SET GLOBAL enforce_gtid_consistency = ON, gtid_mode = OFF_PERMISSIVE")) // where a kill may leave it
	require.NoError(t, gtidmode.Switch{Master: s, Patience: time.Minute, Waits: func(string) {}}.Run(ctx))
	require.NoError(t, s.Apply(ctx, settings.Changes(f)))
	require.NoError(t, s.StartReadOnly(ctx))
	require.NoError(t, s.CreateAccounts(ctx, f, mysqltest.Accounts, nil))
	assert.ErrorContains(t, s.ReadyForClone(ctx, mysqltest.Accounts, nil), "databases (shop)")
	stop()
	writer.Wait()

	f = factsOf(t, s)
	left := settings.Changes(f)
	assert.Empty(t, left.Online)
	assert.Empty(t, left.Plugins)
	assert.NotContains(t, f.Persisted, "max_connect_errors")
	assert.Contains(t, f.Persisted, "super_read_only")
	assert.True(t, f.HasGTIDs() && f.Writable() && f.HasAccount(mysqltest.Accounts.Control.User), "%v", f.Accounts)
	var rows int
	require.NoError(t, mysqld.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM shop.t").Scan(&rows))
	assert.Equal(t, written, rows)

	require.NoError(t, mysqld.Configure("gtid_mode=ON", "enforce_gtid_consistency=ON"))
	require.NoError(t, mysqld.Restart(ctx))
	f = factsOf(t, s)
	assert.False(t, f.Writable())
	assert.Contains(t, f.Variables["gtid_purged"], "-0000-0000-0000-000000000000:1", "the mark outlasts a restart")
}

func TestPreparingEmptyServerForCloneIsIdempotent(t *testing.T) {
	_, s := unprepared(t)
	ctx := t.Context()
	require.NoError(t, gtidmode.Switch{Master: s, Patience: time.Minute, Waits: func(string) {}}.Run(ctx))
	// The test bed's accounts, and a transaction such as a package's script leaves.
	rows, err := s.run(ctx, []string{"SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM mysql.user WHERE User NOT LIKE 'mysql.%' " +
		"AND (User, Host) <> ('root', 'localhost')"})
	require.NoError(t, err)
	for _, row := range rows {
		require.NoError(t, s.exec(ctx, "DROP USER "+row[0]))
	}
	require.NoError(t, s.exec(ctx, "DROP DATABASE shop"))
	users := []string{mysqltest.Accounts.Probe.User, mysqltest.Accounts.Control.User, mysqltest.Accounts.Replication.User}
	// It was the first server of a product once. Only the table of the write probes counts as empty.
	require.NoError(t, s.exec(ctx, mysql.CreateHeartbeatSQL...))
	for create, drop := range map[string]string{"CREATE TABLE failoverd.mine (id SERIAL)": "DROP TABLE failoverd.mine",
		"CREATE PROCEDURE failoverd.mine() DO 0": "DROP PROCEDURE failoverd.mine"} {
		require.NoError(t, s.exec(ctx, create))
		require.NoError(t, s.DropHeartbeat(ctx))
		assert.ErrorContains(t, s.ReadyForClone(ctx, mysqltest.Accounts, users), "databases (failoverd)")
		require.NoError(t, s.exec(ctx, drop))
	}
	for range 2 {
		require.NoError(t, s.ReadyForClone(ctx, mysqltest.Accounts, users))
		f := factsOf(t, s)
		assert.Empty(t, f.Variables["gtid_executed"])
		assert.Equal(t, "ON", f.Variables["super_read_only"])
		assert.Len(t, f.Accounts, 3)
	}
	require.NoError(t, s.DropHeartbeat(ctx))
	rows, err = s.run(ctx, []string{"SHOW DATABASES LIKE 'failoverd'"})
	require.NoError(t, err)
	assert.Empty(t, rows, "a restore needs a server without it")
}

func TestRootLoginIsReinstatedAfterRestore(t *testing.T) {
	mysqld, s := unprepared(t)
	ctx := t.Context()
	logins, err := s.HostLogins(ctx)
	require.NoError(t, err)
	require.NoError(t, s.AdmitRestorer(ctx, "localhost", "secret"))
	restorer := Server{Client: []string{s.Client[0], "--no-defaults", "--user=" + RestoreUser, "--password=secret",
		"--socket=" + mysqld.Socket}}
	require.NoError(t, restorer.exec(ctx, "ALTER USER root@localhost IDENTIFIED BY 'of the backup'", "SET GLOBAL super_read_only = ON"))
	_, err = s.Facts(ctx)
	require.Error(t, err)

	require.NoError(t, restorer.SetLogins(ctx, logins))
	require.NoError(t, s.DropForeignAccounts(ctx, "localhost", []string{mysqltest.Accounts.Control.User}))
	f := factsOf(t, s)
	assert.False(t, f.Writable() || f.HasAccount(mysqltest.Accounts.Control.User))
	assert.NotContains(t, f.Accounts, RestoreUser+"@localhost")

	require.Error(t, s.SetLogins(ctx, []string{"ALTER USER nobody IDENTIFIED BY ''"}))
	assert.Equal(t, "ON", factsOf(t, s).Variables["super_read_only"], "a statement that fails leaves the server closed")
}

func TestLoadTakesAForeignKeyThatOnlyOlderServersAllow(t *testing.T) {
	_, s := unprepared(t)
	require.NoError(t, s.OpenForLoad(t.Context()))
	assert.NoError(t, s.Load(t.Context(), strings.NewReader(`CREATE TABLE shop.parent (n INT, KEY (n));
		CREATE TABLE shop.child (n INT, FOREIGN KEY (n) REFERENCES shop.parent (n));`)))
}
