package gtidmode

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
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
