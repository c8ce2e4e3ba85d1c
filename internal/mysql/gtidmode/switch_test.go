package gtidmode

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// root is a Server with the test bed's own login.
type root struct{ *testenv.Server }

func (r root) Query(ctx context.Context, statements ...string) (all [][]string, err error) {
	for _, statement := range statements {
		rows, err := conn.QueryStrings(ctx, r.DB(), statement)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}

func (r root) run(t *testing.T, statements ...string) string {
	t.Helper()
	rows, err := r.Query(t.Context(), statements...)
	require.NoError(t, err)
	return fmt.Sprint(rows)
}

// oldLine returns a → b → c, which replicate by file and position, and have failoverd's accounts.
func oldLine(t *testing.T) (a, b, c root) {
	chain := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true,
		Config:  append([]string{"gtid_mode=OFF", "enforce_gtid_consistency=OFF", "replica_parallel_workers=2"}, testenv.RecordSessions...),
		Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}, {Name: "b", Seat: testenv.Candidate}, {Name: "c", Seat: testenv.Slave}}})
	a, b, c = root{chain.Servers[0]}, root{chain.Servers[1]}, root{chain.Servers[2]}
	for replica, source := range map[root]root{b: a, c: b} {
		end, err := readLogEnd(t.Context(), source)
		require.NoError(t, err)
		account := testenv.Accounts.Replication
		replica.run(t, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
			"SOURCE_PASSWORD = '%s', SOURCE_SSL = 1, SOURCE_LOG_FILE = '%s', SOURCE_LOG_POS = %s, SOURCE_BIND = '%s'", source.Host,
			source.Port, account.User, account.Password, end.file, end.position, replica.Host), "START REPLICA")
		require.NoError(t, replica.AwaitReplicating(t.Context()))
	}
	a.run(t, "SET GLOBAL read_only = OFF", "CREATE TABLE shop.t (id SERIAL)")
	a.run(t, mysqltest.GrantsAt(a.Server)...)
	return a, b, c
}

func finderAt(master root) Finder {
	return Finder{Master: master, Reader: mysqltest.Accounts.Probe, Lister: mysqltest.Accounts.Replication, Patience: time.Minute,
		Waits: func(string) {}}
}

func TestChainIsSwitchedUnderWritesAndALaggingReplicaSkipsNothing(t *testing.T) {
	a, b, c := oldLine(t)
	ctx := t.Context()
	found, err := finderAt(a).Find(ctx)
	require.NoError(t, err)
	require.Len(t, found.Replicas, 2)
	assert.Equal(t, []string{b.Addr(), c.Addr()}, []string{found.Replicas[0].Addr(), found.Replicas[1].Addr()})
	assert.Equal(t, found.Replicas[0].UUID, found.Replicas[1].Source)

	c.run(t, "STOP REPLICA SQL_THREAD")
	a.run(t, "INSERT INTO shop.t VALUES (), (), ()")
	writing, stop := context.WithCancel(ctx)
	var writer sync.WaitGroup
	writer.Go(func() {
		for testenv.Pause(writing, 5*time.Millisecond) == nil && assert.NoError(t, a.Exec(ctx, "INSERT INTO shop.t VALUES ()")) {
		}
	})
	defer writer.Wait()
	defer stop()

	const origin = "0a000000-0000-0000-0000-000000000000:1"
	s := Switch{Master: a, Name: "a", Replicas: found.Replicas, Control: mysqltest.Accounts.Control, Origin: origin, Waits: func(string) {},
		Patience: 2 * time.Second}
	require.ErrorContains(t, s.Run(ctx), c.Addr()+") for 2s: its applier is stopped")
	const state = "SELECT @@gtid_mode, AUTO_POSITION FROM performance_schema.replication_connection_configuration"
	assert.Equal(t, "[[ON_PERMISSIVE 0]]", c.run(t, state))

	require.NoError(t, c.Restart(ctx)) // with the old my.cnf
	s.Patience = time.Minute
	for _, step := range Steps[3:] {
		require.NoError(t, step.Do(s, ctx), step.Text)
		require.NoError(t, step.Do(s, ctx), "again: %s", step.Text)
	}
	c.run(t, "STOP REPLICA") // where a kill may leave it
	require.NoError(t, Steps[len(Steps)-1].Do(s, ctx))
	require.NoError(t, b.Follow(ctx, a.Server, false))
	require.NoError(t, c.Follow(ctx, a.Server, false)) // as after a failover
	stop()
	writer.Wait()

	executed, err := a.Executed(ctx)
	require.NoError(t, err)
	assert.Contains(t, executed, origin)
	for _, replica := range []root{b, c} {
		require.NoError(t, replica.AwaitApplied(ctx, executed))
		assert.Equal(t, "[[ON 1]]", replica.run(t, state))
		assert.Equal(t, a.run(t, "CHECKSUM TABLE shop.t"), replica.run(t, "CHECKSUM TABLE shop.t"))
	}
}

func TestReplicaMayVerifyUnlessItIsSeenNotTo(t *testing.T) {
	a, b, _ := oldLine(t)
	ctx, f := t.Context(), finderAt(a)
	for _, c := range []struct {
		options         string
		unseen, visited bool
	}{
		{"SOURCE_SSL = 1", true, false},
		{"SOURCE_SSL_CA = '" + topology.OwnCA + "'", true, false},
		{"SOURCE_SSL_CA = 'ca.pem'", true, true},
		{"SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1", false, false},
	} {
		b.run(t, "STOP REPLICA IO_THREAD", "CHANGE REPLICATION SOURCE TO "+c.options, "START REPLICA IO_THREAD")
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			first := func(found Found, err error) Replica {
				require.NoError(t, err)
				require.NotEmpty(t, found.Replicas)
				require.False(t, found.Replicas[0].Disconnected)
				return found.Replicas[0]
			}
			assert.Equal(t, c.unseen, first(f.Direct(ctx)).MayVerify(), "without a login")
			assert.Equal(t, c.visited, first(f.Find(ctx)).MayVerify(), "after a login")
		}, time.Minute, 50*time.Millisecond, c.options)
	}
}

func TestLookShowsEachReplicasStateAndLeavesNoAccount(t *testing.T) {
	a, b, c := oldLine(t)
	ctx, f := t.Context(), finderAt(a)
	c.run(t, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 1",
		"CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (shop.t)", "START REPLICA")
	found, err := f.Look(ctx, "First-look-1")
	require.NoError(t, err)
	require.Len(t, found.Replicas, 2)
	assert.Equal(t, &State{}, found.Replicas[0].State)
	assert.Equal(t, &State{Delay: time.Second, Filters: "replicate_ignore_table = shop.t"}, found.Replicas[1].State)
	assert.Equal(t, "[]", a.run(t, "SELECT User FROM mysql.user WHERE User = '"+LookUser+"'"))

	b.run(t, "STOP REPLICA SQL_THREAD")
	var waited string
	f.Patience, f.Waits = time.Second, func(text string) { waited = text }
	found, err = f.Look(ctx, "Second-look-2")
	require.NoError(t, err)
	require.Len(t, found.Replicas, 1)
	assert.Nil(t, found.Replicas[0].State)
	assert.NotEmpty(t, found.Replicas[0].Version)
	assert.Contains(t, waited, b.Addr())

	f.Without = []string{b.Addr()}
	found, err = f.Look(ctx, "Third-look-3")
	require.NoError(t, err)
	assert.Empty(t, found.Replicas)

	t.Run("a server that has just started is waited for, if it can have replicas", func(t *testing.T) {
		interrupted, interrupt := context.WithCancel(ctx)
		defer interrupt()
		patient := finderAt(a)
		patient.Reconnect, patient.Waits = time.Hour, func(text string) { waited = text; interrupt() }
		_, err := patient.Look(interrupted, "Fourth-look-4")
		require.ErrorIs(t, err, context.Canceled)
		assert.Contains(t, waited, "has just started")

		waited, patient.Reconnect = "", time.Second
		require.NoError(t, patient.awaitMastersReplicas(ctx))
		c.run(t, "SET GLOBAL super_read_only = OFF",
			"UPDATE mysql.user SET Repl_slave_priv = IF(User = 'root' AND Host = 'localhost', 'Y', 'N')")
		patient.Master, patient.Reconnect = c, time.Hour
		patient.Waits = func(text string) { t.Fatal(text) }
		require.NoError(t, patient.awaitMastersReplicas(ctx))
		assert.Empty(t, waited)
	})

	t.Run("a program on go-mysql is a reader, and is missed when it is away", func(t *testing.T) {
		const host = "127.0.0.9"
		end, err := readLogEnd(ctx, a)
		require.NoError(t, err)
		account, dialer := testenv.Accounts.Replication, net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}
		program := replication.NewBinlogSyncer(replication.BinlogSyncerConfig{ServerID: 99, Host: a.Host, Port: uint16(a.Port),
			User: account.User, Password: account.Password, Dialer: dialer.DialContext, Logger: slog.New(slog.DiscardHandler)})
		defer program.Close()
		_, err = program.StartSync(mysql.Position{Name: end.file, Pos: 4})
		require.NoError(t, err)
		await := func(condition, count string) {
			require.Eventually(t, func() bool {
				rows, _ := a.Query(ctx, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE HOST LIKE '"+host+":%' AND "+condition)
				return fmt.Sprint(rows) == count
			}, time.Minute, 100*time.Millisecond)
		}
		await("TIME > 2", "[[1]]")
		found, err := f.Direct(ctx)
		require.NoError(t, err)
		assert.Equal(t, Found{Readers: []string{host}}, found)

		program.Close()
		await("TRUE", "[[0]]")
		found, err = f.Direct(ctx)
		require.NoError(t, err)
		require.Len(t, found.Replicas, 1, "it had registered")
		assert.True(t, found.Replicas[0].Disconnected)
	})

	t.Run("a reader that never registers is missed too, and a short look at the log is not", func(t *testing.T) {
		end, err := readLogEnd(ctx, a)
		require.NoError(t, err)
		read := func(from string, flags byte) net.Conn {
			account, dialer := testenv.Accounts.Replication, net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
			cn, err := client.ConnectWithDialer(ctx, "tcp", a.Addr(), account.User, account.Password, "", dialer.DialContext)
			require.NoError(t, err)
			_, err = cn.Execute("SET @source_binlog_checksum = 'NONE', @master_binlog_checksum = 'NONE'")
			require.NoError(t, err)
			cn.ResetSequence()
			require.NoError(t, cn.WritePacket(append([]byte{0, 0, 0, 0, mysql.COM_BINLOG_DUMP, 4, 0, 0, 0, flags, 0, 98, 0, 0, 0}, end.file...)))
			_, err = cn.ReadPacket()
			require.NoError(t, err)
			return cn.Conn
		}
		defer read("127.0.0.7", byte(replication.BINLOG_DUMP_NON_BLOCK)).Close()
		defer read("127.0.0.8", 0).Close()
		without := f
		without.Without = []string{b.Addr(), "127.0.0.9"}
		var found Found
		require.Eventually(t, func() bool {
			old, _ := a.Query(ctx, "SELECT ID FROM information_schema.PROCESSLIST WHERE HOST LIKE '127.0.0.8:%' AND TIME > 2")
			for _, row := range old {
				_ = a.Exec(ctx, "KILL "+row[0]) // it may have ended
			}
			found, _ = without.Direct(ctx)
			return slices.Contains(found.Away, "127.0.0.8")
		}, time.Minute, 100*time.Millisecond)
		assert.Empty(t, found.Readers)
		took := a.run(t, "SELECT MAX(MAX_TIMER_WAIT) < 1e12 FROM performance_schema.events_statements_summary_by_host_by_event_name "+
			"WHERE HOST = '127.0.0.7'")
		assert.Equal(t, took == "[[1]]", len(found.Away) == 1, "a slow machine makes a look long")

		without.Without = append(without.Without, "127.0.0.7", "127.0.0.8")
		found, err = without.Direct(ctx)
		require.NoError(t, err)
		assert.Empty(t, found.Away)
	})

	t.Run("a temporary table in a transaction is noticed", func(t *testing.T) {
		trial, err := BeginTrial(ctx, a)
		require.NoError(t, err)
		session, err := a.DB().Conn(ctx)
		require.NoError(t, err)
		defer session.Close()
		for _, statement := range []string{"SET binlog_format = STATEMENT", "BEGIN", "CREATE TEMPORARY TABLE shop.scratch (id INT)", "COMMIT",
			"DROP TEMPORARY TABLE shop.scratch", "SET binlog_format = ROW"} {
			_, err := session.ExecContext(ctx, statement)
			require.NoError(t, err)
		}
		after, err := firstRow(ctx, a, violationsSQL)
		require.NoError(t, err)
		assert.NotEqual(t, trial.warnings, after[1])
	})

	t.Run("statements that GTIDs refuse are named", func(t *testing.T) {
		a.run(t, "CREATE TABLE shop.fine SELECT * FROM shop.t")
		trial, err := BeginTrial(ctx, a)
		require.NoError(t, err)
		a.run(t, "CREATE TABLE shop.report ENGINE = MEMORY SELECT * FROM shop.t")
		warned, statements, err := trial.End(ctx)
		require.NoError(t, err)
		assert.True(t, warned)
		assert.Contains(t, strings.Join(statements, " "), "`report`")
		risky, err := RiskyStatements(ctx, a)
		require.NoError(t, err)
		require.Len(t, risky, 1)
		assert.Contains(t, risky[0], "`report`")

		trial, err = BeginTrial(ctx, a)
		require.NoError(t, err)
		a.run(t, "CREATE TABLE IF NOT EXISTS shop.fine (id INT)") // a warning of another kind
		warned, _, err = trial.End(ctx)
		require.NoError(t, err)
		assert.False(t, warned)
	})
}
