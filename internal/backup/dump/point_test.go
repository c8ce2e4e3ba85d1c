package dump

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
)

// soon bounds waits for what takes milliseconds, on a machine that does much else.
const soon = 3 * time.Minute

func takeSnapshot(t *testing.T, source snapshot.Source) snapshot.Manifest {
	t.Helper()
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, err := take.Logical(t.Context(), take.Request{Source: source, Store: store, Codec: codec, Product: "shop",
		Epoch: 3, Server: "slave"})
	require.NoError(t, err)
	_, err = snapshot.Verify(t.Context(), store, codec, m, true)
	require.NoError(t, err)
	return m
}

// open tries again when that is all it takes, as the dump service does.
func open(t *testing.T, s *testenv.Server, workers int) (snapshot.Point, snapshot.Schema) {
	t.Helper()
	p, err := New(config(s)).Open(t.Context(), workers)
	for began := time.Now(); errors.Is(err, ErrBusy) && time.Since(began) < soon; {
		p, err = New(config(s)).Open(t.Context(), workers)
	}
	require.NoError(t, err)
	t.Cleanup(func() { p.Close() })
	schema, err := p.Schema(t.Context())
	require.NoError(t, err)
	return p, schema
}

// rowsOf are all rows of a table, as they come.
func rowsOf(t *testing.T, p snapshot.Point, table snapshot.Table) [][]byte {
	t.Helper()
	var rows [][]byte
	ranges, err := p.Ranges(t.Context(), table, 3)
	require.NoError(t, err)
	for _, r := range ranges {
		require.NoError(t, p.Read(t.Context(), 0, table, r, func(row []byte) error {
			rows = append(rows, bytes.Clone(row))
			return nil
		}))
	}
	return rows
}

func tableOf(t *testing.T, schema snapshot.Schema, database, name string) snapshot.Table {
	t.Helper()
	i := slices.IndexFunc(schema.Tables, func(x snapshot.Table) bool { return x.Database == database && x.Name == name })
	require.GreaterOrEqual(t, i, 0, "%s.%s", database, name)
	return schema.Tables[i]
}

func TestSnapshotOfEdgeCaseSchemaIsRepeatable(t *testing.T) {
	_, slave := servers(t)
	once := takeSnapshot(t, New(config(slave)))
	secure := config(slave)
	secure.TLS = &tls.Config{InsecureSkipVerify: true} // the server signs its own certificate
	twice := takeSnapshot(t, New(secure))
	assert.Equal(t, once.Tables, twice.Tables)
	assert.Greater(t, once.Totals.Tables, 80)
	assert.Greater(t, once.Totals.Rows, int64(3000))
	assert.Equal(t, once.Totals.Bytes, once.Totals.ReadBytes)
	assert.Empty(t, once.Warnings)
	assert.True(t, applierRuns(t, slave))
}

func TestDumpedRowsAreUnchangedAfterSplitIntoFieldsAndRejoin(t *testing.T) {
	_, slave := servers(t)
	p, schema := open(t, slave, 1)
	for _, table := range schema.Tables {
		wires := table.Wires()
		for _, row := range rowsOf(t, p, table) {
			fields, err := snapshot.SplitRow(row, wires, nil)
			require.NoError(t, err, table.ID())
			if !bytes.Equal(row, snapshot.JoinRow(nil, wires, fields)) {
				t.Errorf("%s: a row of %d bytes is not the same when joined", table.ID(), len(row))
			}
		}
	}
}

// TestKeyRangesCoverAllRows: however a table is cut, its rows are the same.
func TestKeyRangesCoverAllRows(t *testing.T) {
	_, slave := servers(t)
	p, schema := open(t, slave, 1)
	cut := 0
	for _, table := range schema.Tables {
		whole := [][]byte{}
		if slices.Contains(rowlessEngines, table.Engine) {
			continue
		}
		require.NoError(t, p.Read(t.Context(), 0, table, snapshot.Range{}, func(row []byte) error {
			whole = append(whole, bytes.Clone(row))
			return nil
		}))
		for _, n := range []int{2, 3, 7, 100} {
			ranges, err := p.Ranges(t.Context(), table, n)
			require.NoError(t, err)
			require.LessOrEqual(t, len(ranges), n)
			if len(ranges) > 2 {
				cut++
			}
			at := 0
			for _, r := range ranges {
				require.NoError(t, p.Read(t.Context(), 0, table, r, func(row []byte) error {
					if at >= len(whole) || !bytes.Equal(row, whole[at]) {
						return fmt.Errorf("row %d of %s cut in %d is another one", at, table.ID(), n)
					}
					at++
					return nil
				}))
			}
			require.Equal(t, len(whole), at, "%s cut in %d", table.ID(), n)
		}
	}
	assert.Greater(t, cut, 50)
}

func TestDumpedFloatsAreBitExact(t *testing.T) {
	_, slave := servers(t)
	p, schema := open(t, slave, 1)
	table := tableOf(t, schema, "horrors", "floats")
	var singles []uint32
	var doubles []uint64
	for _, row := range rowsOf(t, p, table) {
		fields, err := snapshot.SplitRow(row, table.Wires(), nil)
		require.NoError(t, err)
		if fields[1] != nil {
			singles = append(singles, binary.LittleEndian.Uint32(fields[1]))
			doubles = append(doubles, binary.LittleEndian.Uint64(fields[2]))
		}
	}
	for _, f := range []float32{16777216, 0.1, float32(math.Copysign(0, -1)), math.SmallestNonzeroFloat32, math.MaxFloat32,
		1.0000001, 33554430} {
		assert.Contains(t, singles, math.Float32bits(f), "%g", f)
	}
	for _, f := range []float64{math.SmallestNonzeroFloat64, math.MaxFloat64, math.Copysign(0, -1), 0.30000000000000004,
		1.0000000000000002, math.Pi} {
		assert.Contains(t, doubles, math.Float64bits(f), "%g", f)
	}
}

func applierRuns(t *testing.T, s *testenv.Server) bool {
	t.Helper()
	var state string
	require.NoError(t, s.DB().QueryRowContext(t.Context(), "SELECT SERVICE_STATE FROM performance_schema.replication_applier_status").
		Scan(&state))
	return state == "ON"
}

// write makes transactions, each of one row and of a transfer between two tables, until
// the test ends.
func write(t *testing.T, master *testenv.Server) {
	t.Helper()
	for _, statement := range []string{
		"DROP DATABASE IF EXISTS bank", "CREATE DATABASE bank", "CREATE TABLE bank.ledger (id INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(100))",
		"CREATE TABLE bank.a (id INT PRIMARY KEY, held BIGINT)", "CREATE TABLE bank.b LIKE bank.a",
		"INSERT INTO bank.a VALUES (1, 1000000), (2, 1000000), (3, 1000000)", "INSERT INTO bank.b SELECT * FROM bank.a",
	} {
		require.NoError(t, master.Exec(t.Context(), statement))
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 3)
	for i := range cap(done) {
		where := fmt.Sprintf(" WHERE id = %d", i+1) // each has rows of its own
		go func() {
			done <- func() error {
				for ctx.Err() == nil {
					tx, err := master.DB().BeginTx(context.WithoutCancel(ctx), nil)
					if err != nil {
						return err
					}
					for _, statement := range []string{"UPDATE bank.a SET held = held - 3" + where, "INSERT INTO bank.ledger (v) VALUES (UUID())",
						"UPDATE bank.b SET held = held + 3" + where} {
						if _, err := tx.Exec(statement); err != nil {
							return errors.Join(err, tx.Rollback())
						}
					}
					if err := tx.Commit(); err != nil {
						return err
					}
				}
				return nil
			}()
		}()
	}
	t.Cleanup(func() {
		cancel()
		for range cap(done) {
			assert.NoError(t, <-done)
		}
		assert.NoError(t, master.Exec(context.Background(), "DROP DATABASE bank"))
	})
}

// TestSnapshotRowsMatchItsGTIDSetExactly: at a dump slave, whose applier is stopped for
// it, and at a server that takes writes.
func TestSnapshotRowsMatchItsGTIDSetExactly(t *testing.T) {
	master, slave := servers(t)
	write(t, master)
	caughtUp(t, master, slave)
	for name, s := range map[string]*testenv.Server{"dump slave": slave, "master": master} {
		t.Run(name, func(t *testing.T) {
			var base gtidset.Set
			var baseRows int
			for i := range 4 {
				p, schema := open(t, s, 3)
				counts := map[string]int{}
				sum := int64(0)
				for worker, table := range []string{"ledger", "a", "b"} {
					tab := tableOf(t, schema, "bank", table)
					require.NoError(t, p.Read(t.Context(), worker, tab, snapshot.Range{}, func(row []byte) error {
						counts[table]++
						if table != "ledger" {
							fields, err := snapshot.SplitRow(row, tab.Wires(), nil)
							require.NoError(t, err)
							sum += int64(binary.LittleEndian.Uint64(fields[1]))
						}
						return nil
					}))
				}
				assert.EqualValues(t, 6000000, sum, "the sessions see different transactions")
				about := p.About()
				if i == 0 {
					base, baseRows = about.GTIDs, counts["ledger"]
				}
				assert.EqualValues(t, counts["ledger"]-baseRows, about.GTIDs.Minus(base).Count(), "rows are not those of the transactions")
				assert.Less(t, about.Stall, soon)
				require.NoError(t, p.Close())
				require.Eventually(t, func() bool { // the next point is to be of others
					var now string
					require.NoError(t, s.DB().QueryRow("SELECT @@GLOBAL.gtid_executed").Scan(&now))
					set, err := gtidset.Parse(now)
					require.NoError(t, err)
					return set.Minus(about.GTIDs).Count() > 5
				}, soon, 10*time.Millisecond)
			}
		})
	}
	assert.True(t, applierRuns(t, slave))
}

// TestSnapshotNeverLeavesApplierStopped, whatever goes wrong.
func TestSnapshotNeverLeavesApplierStopped(t *testing.T) {
	_, slave := servers(t)
	t.Run("writes cannot be locked", func(t *testing.T) {
		require.NoError(t, slave.Exec(t.Context(), "SET GLOBAL super_read_only = OFF"))
		held := holdLock(t, slave, "LOCK TABLES horrors.floats WRITE")
		_, err := New(config(slave)).Open(t.Context(), 2)
		assert.ErrorIs(t, err, ErrBusy)
		assert.True(t, applierRuns(t, slave))
		held()
		require.NoError(t, slave.Exec(t.Context(), "SET GLOBAL super_read_only = ON"))
	})
	t.Run("definitions are locked", func(t *testing.T) {
		held := holdLock(t, slave, "LOCK INSTANCE FOR BACKUP")
		_, err := New(config(slave)).Open(t.Context(), 2)
		assert.ErrorIs(t, err, ErrBusy)
		assert.True(t, applierRuns(t, slave))
		held()
	})
	t.Run("it was stopped before", func(t *testing.T) {
		require.NoError(t, slave.Exec(t.Context(), "STOP REPLICA SQL_THREAD"))
		p, _ := open(t, slave, 1)
		assert.False(t, applierRuns(t, slave), "who stopped it wants it so")
		require.NoError(t, p.Close())
		require.NoError(t, slave.Exec(t.Context(), "START REPLICA SQL_THREAD"))
	})
	t.Run("the caller is called off", func(t *testing.T) {
		cause := errors.New("a failover begins")
		for wait := time.Millisecond; wait < 200*time.Millisecond; wait *= 2 {
			ctx, cancel := context.WithTimeoutCause(t.Context(), wait, cause)
			p, err := New(config(slave)).Open(ctx, 2)
			if err == nil {
				p.Close()
			} else {
				assert.ErrorIs(t, err, cause)
			}
			cancel()
			require.Eventually(t, func() bool { return applierRuns(t, slave) }, soon, 10*time.Millisecond)
		}
	})
}

// TestSnapshotStartDoesNotBlockClients: a long statement keeps a table open, and after a lock of the whole server every
// use of that table would wait for it.
func TestSnapshotStartDoesNotBlockClients(t *testing.T) {
	master, _ := servers(t)
	require.NoError(t, master.ExecAll(t.Context(), "CREATE TABLE shop.long_read (id INT PRIMARY KEY)",
		"INSERT INTO shop.long_read VALUES (1)"))
	ctx, cancel := context.WithCancel(t.Context())
	reader, err := master.DB().Conn(ctx)
	require.NoError(t, err)
	var id int
	require.NoError(t, reader.QueryRowContext(ctx, "SELECT CONNECTION_ID()").Scan(&id))
	reading := make(chan error, 1)
	go func() {
		_, err := reader.ExecContext(ctx, "SELECT SLEEP(600) FROM shop.long_read")
		reading <- err
	}()
	t.Cleanup(func() {
		assert.NoError(t, master.Exec(context.Background(), fmt.Sprintf("KILL %d", id)))
		<-reading
		cancel()
		reader.Close()
		assert.NoError(t, master.Exec(context.Background(), "DROP TABLE shop.long_read"))
	})
	require.Eventually(t, func() bool {
		var since int
		require.NoError(t, master.DB().
			QueryRow("SELECT COALESCE(MAX(TIME), 0) FROM performance_schema.processlist WHERE ID = ? AND STATE = 'User sleep'", id).Scan(&since))
		return since >= 1
	}, soon, 10*time.Millisecond)
	use := func() { // waits for the reader if the table was to be closed
		t.Helper()
		brief, cancel := context.WithTimeout(t.Context(), soon)
		defer cancel()
		conn, err := master.DB().Conn(brief)
		require.NoError(t, err)
		defer conn.Close()
		for _, statement := range []string{"SET lock_wait_timeout = 1", "INSERT INTO shop.long_read SELECT MAX(id) + 1 FROM shop.long_read",
			"SET lock_wait_timeout = DEFAULT"} {
			_, err := conn.ExecContext(brief, statement)
			require.NoError(t, err, "clients wait for the table")
		}
	}
	t.Run("no lock is needed where nobody commits", func(t *testing.T) {
		p, _ := open(t, master, 2)
		use()
		assert.Zero(t, p.About().Stall)
		require.NoError(t, p.Close())
	})
	t.Run("no lock is tried while it would make others wait", func(t *testing.T) {
		commits, err := master.DB().Conn(t.Context())
		require.NoError(t, err)
		defer commits.Close()
		_, err = commits.ExecContext(t.Context(), "SET gtid_next = '11111111-1111-1111-1111-111111111111:1'") // as in the midst of a commit
		require.NoError(t, err)
		_, err = New(config(master)).Open(t.Context(), 2)
		require.ErrorIs(t, err, ErrBusy)
		assert.Contains(t, err.Error(), fmt.Sprintf("session %d of root@localhost (shop.long_read, for ", id))
		use()
		for _, statement := range []string{"ROLLBACK", "SET gtid_next = AUTOMATIC"} {
			_, err = commits.ExecContext(t.Context(), statement)
			require.NoError(t, err)
		}
	})
}

// TestDDLDoesNotWaitForSnapshot, and neither do those behind.
func TestDDLDoesNotWaitForSnapshot(t *testing.T) {
	master, _ := servers(t)
	require.NoError(t, master.Exec(t.Context(), "CREATE TABLE shop.changed (id INT PRIMARY KEY)"))
	t.Cleanup(func() { assert.NoError(t, master.Exec(context.Background(), "DROP TABLE shop.changed")) })
	p, schema := open(t, master, 1)
	waiting, cancel := context.WithTimeout(t.Context(), soon)
	defer cancel()
	require.NoError(t, master.Exec(waiting, "ALTER TABLE shop.changed ADD COLUMN v INT"))
	err := p.Read(t.Context(), 0, tableOf(t, schema, "shop", "changed"), snapshot.Range{}, func([]byte) error { return nil })
	if err != nil { // on a machine so busy that even an empty table takes too long
		require.ErrorIs(t, err, snapshot.ErrBlocksServer)
	}
}

// holdLock runs a statement on a session that lasts until the returned function is called.
func holdLock(t *testing.T, s *testenv.Server, statement string) (release func()) {
	t.Helper()
	conn, err := s.DB().Conn(t.Context())
	require.NoError(t, err)
	_, err = conn.ExecContext(t.Context(), statement)
	require.NoError(t, err)
	return func() {
		for _, statement := range []string{"UNLOCK TABLES", "UNLOCK INSTANCE"} {
			_, err := conn.ExecContext(t.Context(), statement)
			assert.NoError(t, err)
		}
		conn.Close()
	}
}

func TestSnapshotReportsPreparedXATransactions(t *testing.T) {
	master, slave := servers(t)
	conn, err := master.DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	for _, statement := range []string{"XA START 'left-open'", "INSERT INTO horrors.no_key VALUES (9, 'xa')", "XA END 'left-open'",
		"XA PREPARE 'left-open'"} {
		_, err := conn.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	caughtUp(t, master, slave)
	p, _ := open(t, slave, 1)
	assert.Contains(t, strings.Join(p.About().Warnings, "\n"), "0x6C6566742D6F70656E") // left-open
	require.NoError(t, p.Close())
	_, err = conn.ExecContext(t.Context(), "XA ROLLBACK 'left-open'")
	require.NoError(t, err)
}

func TestReadStopsWhenContextIsCancelled(t *testing.T) {
	_, slave := servers(t)
	p, schema := open(t, slave, 1)
	cause := errors.New("a failover begins")
	ctx, cancel := context.WithCancelCause(t.Context())
	err := p.Read(ctx, 0, tableOf(t, schema, "horrors", "large"), snapshot.Range{}, func([]byte) error {
		cancel(cause)
		return nil
	})
	require.ErrorIs(t, err, cause)
}
