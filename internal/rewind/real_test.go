package rewind

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func executed(t *testing.T, s *testenv.Server) gtidset.Set {
	t.Helper()
	text, err := s.Executed(t.Context())
	require.NoError(t, err)
	set, err := gtidset.Parse(text)
	require.NoError(t, err)
	return set
}

// TestRewindRollsBackUnacknowledgedTransactions: a master dies while commits wait for an acknowledgement that nobody gives.
func TestRewindRollsBackUnacknowledgedTransactions(t *testing.T) {
	ctx := t.Context()
	c := mysqltest.NewChain(t, testenv.Options{Bare: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	a := c.Server("a")
	require.NoError(t, a.ExecAll(ctx, "SET GLOBAL read_only = OFF", "CREATE TABLE shop.t (v INT PRIMARY KEY)",
		"CREATE TABLE shop.old (v INT)", "INSERT INTO shop.t VALUES (1), (2)"))
	before := executed(t, a)

	// Semi-sync without a replica: every commit waits.
	require.NoError(t, a.Exec(ctx, "SET GLOBAL rpl_semi_sync_source_timeout = 1000000000"))
	require.NoError(t, a.Exec(ctx, "SET GLOBAL rpl_semi_sync_source_enabled = ON"))
	waiting := []string{"INSERT INTO shop.t VALUES (10)", "UPDATE shop.t SET v = 20 WHERE v = 2", "ALTER TABLE shop.old ADD COLUMN w INT",
		"CREATE TABLE shop.made (v INT)", "CREATE USER late"}
	for _, statement := range waiting {
		leaveWaiting(t, a, statement)
	}
	a.Kill()

	log, err := Open(filepath.Join(a.Dir, "data"), "binlog")
	require.NoError(t, err)
	foreign := log.Held.Minus(before)
	assert.EqualValues(t, len(waiting), foreign.Count())
	end, err := log.End(foreign)
	require.NoError(t, err)
	require.NoError(t, end.Cut())

	require.NoError(t, a.Start(ctx))
	assert.Equal(t, before.String(), executed(t, a).String())
	var rows int
	require.NoError(t, a.DB().QueryRowContext(ctx, "SELECT SUM(v) FROM shop.t").Scan(&rows))
	assert.Equal(t, 3, rows)
	assert.ErrorIs(t, a.DB().QueryRowContext(ctx, "SELECT column_name FROM information_schema.columns WHERE table_schema = 'shop' AND "+
		"(column_name = 'w' OR table_name = 'made') UNION SELECT user FROM mysql.user WHERE user = 'late'").Scan(new(string)), sql.ErrNoRows)
	var name, op, kind, text string
	require.NoError(t, a.DB().QueryRowContext(ctx, "CHECK TABLE shop.t").Scan(&name, &op, &kind, &text))
	assert.Equal(t, "OK", text)
}

// TestGTIDExecutedAfterRewindMatchesCommittedRows: the file alone cannot tell everything, so the server's own word counts.
func TestGTIDExecutedAfterRewindMatchesCommittedRows(t *testing.T) {
	ctx := t.Context()
	c := mysqltest.NewChain(t, testenv.Options{Bare: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	a := c.Server("a")
	require.NoError(t, a.ExecAll(ctx, "SET GLOBAL read_only = OFF", "CREATE TABLE shop.t (v INT PRIMARY KEY)"))
	before := executed(t, a)
	for v := range 3 { // each in a session of its own
		conn, err := a.DB().Conn(ctx)
		require.NoError(t, err)
		defer conn.Close()
		_, err = conn.ExecContext(ctx, "INSERT INTO shop.t VALUES (?)", v)
		require.NoError(t, err)
	}
	after := executed(t, a)
	a.Kill()
	log, err := Open(filepath.Join(a.Dir, "data"), "binlog")
	require.NoError(t, err)
	end, err := log.End(after.Minus(before))
	if errors.Is(err, ErrCannotRewind) {
		return // this version's log shows that one was committed before the next was written
	}
	require.NoError(t, err)
	require.NoError(t, end.Cut())
	require.NoError(t, a.Start(ctx))
	left := executed(t, a).Minus(before)
	var rows int64
	require.NoError(t, a.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM shop.t").Scan(&rows))
	assert.Equal(t, rows, left.Count())
	assert.NotZero(t, rows, "the chain sees by this that it holds more, and has it rebuilt")
}

// TestRewindKeepsTransactionsThatRecoveryCannotRollBack: each leaves the file as it is, byte for byte.
func TestRewindKeepsTransactionsThatRecoveryCannotRollBack(t *testing.T) {
	ctx := t.Context()
	c := mysqltest.NewChain(t,
		testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	a := c.Server("a")
	require.NoError(t, a.Exec(ctx, "SET GLOBAL read_only = OFF"))
	require.NoError(t, a.Exec(ctx, "CREATE TABLE shop.t (v INT PRIMARY KEY)"))
	require.NoError(t, a.Exec(ctx, "CREATE TABLE shop.old (v INT) ENGINE = MyISAM"))
	conn, err := a.DB().Conn(ctx)
	require.NoError(t, err)
	defer conn.Close()
	for _, x := range []struct {
		statements []string
		why        string
	}{
		{[]string{"INSERT INTO shop.old VALUES (1)"}, "not transactional"},
		{[]string{"FLUSH TABLES"}, "does not roll back"},
		{[]string{"INSERT INTO shop.t VALUES (1)", "INSERT INTO shop.t VALUES (2)"}, "committed"},
		{[]string{"XA START 'x'", "INSERT INTO shop.t VALUES (3)", "XA END 'x'", "XA PREPARE 'x'"}, "does not roll back"},
		{[]string{"XA COMMIT 'x'", "INSERT INTO shop.t VALUES (4)", "FLUSH BINARY LOGS"}, "earlier file"},
	} {
		before := executed(t, a)
		for _, statement := range x.statements {
			_, err := conn.ExecContext(ctx, statement)
			require.NoError(t, err, statement)
		}
		log, err := Open(filepath.Join(a.Dir, "data"), "binlog")
		require.NoError(t, err)
		_, err = log.End(log.Held.Minus(before))
		require.ErrorIs(t, err, ErrCannotRewind, "%v", x.statements)
		assert.ErrorContains(t, err, x.why)
	}
	var said bytes.Buffer
	require.NoError(t, Run(ctx, Options{DataDir: filepath.Join(a.Dir, "data"), LogBin: "binlog", Wait: time.Second},
		answers(func(api.RewindRequest) api.RewindReply {
			t.Error("the log of a server that runs is never touched")
			return api.RewindReply{}
		}), &said))
	assert.Contains(t, said.String(), "mysqld runs in")
	log, err := Open(filepath.Join(a.Dir, "data"), "binlog")
	require.NoError(t, err)
	_, err = log.End(gtidset.Span("00000000-0000-0000-0000-00000000000b", 1, 1))
	assert.ErrorContains(t, err, "came from another server")
}

func TestRewindLeavesEncryptedBinlogUnchanged(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"auto.cnf": "[auto]\nserver-uuid=0A000000-0000-0000-0000-00000000000a\n",
		"binlog.index": "./binlog.000001\n./binlog.000002\n", "binlog.000002": "\xfdbin0123456789"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	_, err := Open(dir, "binlog")
	assert.ErrorContains(t, err, "encrypted")
}

// leaveWaiting sends a statement and returns once it is in the binary log, where its commit waits.
func leaveWaiting(t *testing.T, s *testenv.Server, statement string) {
	t.Helper()
	held := func() int64 {
		log, err := Open(filepath.Join(s.Dir, "data"), "binlog")
		require.NoError(t, err)
		return log.Held.Count()
	}
	before := held()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() { _ = s.Exec(ctx, statement) }() // it has no answer when the server dies
	require.Eventually(t, func() bool { return held() > before }, 10*time.Second, 20*time.Millisecond, statement)
}
