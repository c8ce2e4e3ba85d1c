package dump

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv"
)

// busyDatabase makes the database busy at the master, with the statements, until the test ends.
func busyDatabase(t *testing.T, statements ...string) (master, slave *testenv.Server) {
	t.Helper()
	master, slave = servers(t)
	t.Cleanup(func() { assert.NoError(t, master.Exec(context.Background(), "DROP DATABASE IF EXISTS busy")) })
	replicate(t, master, slave, append([]string{"CREATE DATABASE busy"}, statements...)...)
	return master, slave
}

// replicate runs statements at the master, and waits until the slave has applied them.
func replicate(t *testing.T, master, slave *testenv.Server, statements ...string) {
	t.Helper()
	require.NoError(t, master.ExecAll(t.Context(), statements...))
	caughtUp(t, master, slave)
}

// filled are the statements that make a table of 30 rows, each of so many bytes.
func filled(table, engine string, bytes int) []string {
	columns := "id INT PRIMARY KEY, v LONGTEXT"
	if engine != "InnoDB" {
		columns = "id INT NOT NULL, v VARCHAR(100) NOT NULL"
	}
	return []string{fmt.Sprintf("CREATE TABLE busy.%s (%s) ENGINE=%s", table, columns, engine), fmt.Sprintf("INSERT INTO busy.%s "+
		"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30) SELECT i, REPEAT('%c', %d) FROM n",
		table, table[0], bytes)}
}

// TestApplierKeepsRunningDuringSnapshot, and the point has the rows of its time.
func TestApplierKeepsRunningDuringSnapshot(t *testing.T) {
	var statements []string
	for _, table := range []string{"truncated", "altered", "left_", "right_", "dropped", "finished", "last"} {
		statements = append(statements, filled(table, "InnoDB", 30_000)...)
	}
	for _, engine := range []string{"MyISAM", "MEMORY", "ARCHIVE", "CSV"} {
		statements = append(statements, filled("of_"+engine, engine, 10)...)
	}
	master, slave := busyDatabase(t, statements...)
	p, schema := open(t, slave, 2)
	want := map[string][][]byte{}
	for _, table := range schema.Tables {
		if table.Database == "busy" {
			want[table.Name] = rowsOf(t, p, table)
			require.Len(t, want[table.Name], 30)
		} else {
			require.NoError(t, p.Done(t.Context(), table))
		}
	}
	require.NoError(t, p.Done(t.Context(), tableOf(t, schema, "busy", "finished")))
	delete(want, "finished")
	replicate(t, master, slave, "TRUNCATE busy.finished", "TRUNCATE busy.truncated", "ALTER TABLE busy.altered DROP v, ADD v LONGTEXT",
		"RENAME TABLE busy.left_ TO busy.x, busy.right_ TO busy.left_, busy.x TO busy.right_",
		"INSERT INTO busy.of_MyISAM VALUES (0, '')", "DELETE FROM busy.of_MEMORY", "INSERT INTO busy.of_ARCHIVE VALUES (0, '')", "FLUSH TABLES",
		"UPDATE busy.of_CSV SET v = ''", "CREATE VIEW busy.seen AS SELECT * FROM busy.last", "CREATE PROCEDURE busy.p () DO 1",
		"CREATE USER passing", "DROP USER passing", "FLUSH PRIVILEGES", "DROP TABLE busy.dropped", "DROP DATABASE busy")
	for name, rows := range want {
		table := tableOf(t, schema, "busy", name)
		assert.True(t, assert.ObjectsAreEqual(rows, rowsOf(t, p, table)), name)
		if name == "truncated" {
			var part [][]byte
			require.NoError(t, p.Read(t.Context(), 1, table, snapshot.Range{After: snapshot.RowKey{"12"}, Upto: snapshot.RowKey{"25"}},
				func(row []byte) error { part = append(part, bytes.Clone(row)); return nil }))
			assert.True(t, assert.ObjectsAreEqual(rows[12:25], part), "a range of what was put aside")
		}
		require.NoError(t, p.Done(t.Context(), table))
	}
}

// TestSnapshotReleasesTableLockWhileStoreIsSlow: it is larger than the buffers of a connection.
func TestSnapshotReleasesTableLockWhileStoreIsSlow(t *testing.T) {
	master, slave := busyDatabase(t, filled("large", "InnoDB", 500_000)...)
	p, schema := open(t, slave, 1)
	table := tableOf(t, schema, "busy", "large")
	for _, statement := range []string{"FLUSH TABLES", "TRUNCATE busy.large"} {
		rows := 0
		require.NoError(t, p.Read(t.Context(), 0, table, snapshot.Range{}, func(row []byte) error {
			if rows++; rows == 1 {
				replicate(t, master, slave, statement)
			}
			key, err := table.KeyOf(row)
			assert.Equal(t, snapshot.RowKey{fmt.Sprint(rows)}, key)
			return err
		}))
		assert.Equal(t, 30, rows, statement)
	}
}

func TestSnapshotThatBlocksApplierIsAbortedOnlyLimitedTimes(t *testing.T) {
	master, slave := busyDatabase(t, filled("hot", "MyISAM", 10)...)
	server := New(config(slave))
	server.applierWaits = 0 // every table is too large
	for try := range maxAborts + 1 {
		p, err := server.Open(t.Context(), 1)
		require.NoError(t, err)
		defer p.Close()
		schema, _ := p.Schema(t.Context())
		replicate(t, master, slave, "INSERT INTO busy.hot VALUES (0, '')")
		rows := 0
		err = p.Read(t.Context(), 0, tableOf(t, schema, "busy", "hot"), snapshot.Range{}, func([]byte) error { rows++; return nil })
		if try < maxAborts {
			require.ErrorIs(t, err, snapshot.ErrBlocksServer)
			assert.ErrorContains(t, err, "busy.hot")
			continue
		}
		require.NoError(t, err)
		assert.Equal(t, 30+maxAborts, rows)
		assert.Contains(t, strings.Join(p.About().Warnings, "\n"), "for busy.hot (MyISAM)")
	}
}

// openWithoutYielder opens a point whose locks only the test releases.
func openWithoutYielder(t *testing.T, s *testenv.Server) (*yielder, snapshot.Schema) {
	t.Helper()
	opened, schema := open(t, s, 1)
	p := opened.(*point)
	p.stopYielder()
	<-p.released
	p.control.close() // as the yielder does if it is stopped within a query
	var err error
	p.control, err = connect(t.Context(), p.cfg)
	require.NoError(t, err)
	return &yielder{point: p}, schema
}

func TestReadThatWaitsBehindDDLGetsSpooledRowsAndKeepsNoLock(t *testing.T) {
	master, slave := busyDatabase(t, filled("t", "InnoDB", 1)...)
	y, schema := openWithoutYielder(t, slave)
	table, rows, read := tableOf(t, schema, "busy", "t"), 0, make(chan error, 1)
	require.NoError(t, master.Exec(t.Context(), "TRUNCATE busy.t"))
	const waits = "PROCESSLIST_STATE = 'Waiting for table metadata lock'"
	awaitSession(t, slave, waits)
	go func() {
		read <- y.Read(t.Context(), 0, table, snapshot.Range{}, func([]byte) error { rows++; return nil })
	}()
	awaitSession(t, slave, fmt.Sprintf("%s AND PROCESSLIST_ID = %d", waits, y.workers[0].conn.GetConnectionID()))

	require.NoError(t, y.spoolTable(t.Context(), table))
	require.NoError(t, y.definitionLocks.keepOnly(t.Context(), func(snapshot.Table) bool { return false }))
	require.NoError(t, <-read)
	assert.Equal(t, 30, rows)
	replicate(t, master, slave, "DROP TABLE busy.t")
}

func TestSpoolingStopsWhenSnapshotNoLongerNeedsTable(t *testing.T) {
	_, slave := busyDatabase(t, filled("large", "InnoDB", 500_000)...) // larger than the buffers of a connection
	y, schema := openWithoutYielder(t, slave)
	table, ended := tableOf(t, schema, "busy", "large"), make(chan error, 1)
	y.spool.mu.Lock()
	go func() { ended <- y.spoolTable(t.Context(), table) }()
	awaitSession(t, slave, fmt.Sprintf("PROCESSLIST_COMMAND = 'Execute' AND PROCESSLIST_ID = %d",
		y.definitionLocks.holder.conn.GetConnectionID()))
	y.tables.release(table.ID())
	y.spool.mu.Unlock()

	require.NoError(t, <-ended)
	_, spooled := y.tables.spooled(table.ID())
	assert.False(t, spooled, "a part of the rows must not pass for the table")
	assert.NoError(t, y.definitionLocks.keepOnly(t.Context(), func(snapshot.Table) bool { return false }), "the session has kept its locks")
}

func TestSnapshotFailsIfItsLockSessionIsKilled(t *testing.T) {
	_, slave := servers(t)
	p, schema := open(t, slave, 1)
	require.NoError(t, slave.Exec(t.Context(), fmt.Sprintf("KILL %d", p.(*point).definitionLocks.holder.conn.GetConnectionID())))
	var err error
	for _, table := range schema.Tables {
		err = p.Done(t.Context(), table)
	}
	assert.ErrorContains(t, err, "is lost")
}

// blockApplier keeps the slave's applier in an ALTER TABLE until the returned function is called.
func blockApplier(t *testing.T, master, slave *testenv.Server, column string) (release func()) {
	t.Helper()
	reader, err := slave.DB().BeginTx(t.Context(), nil)
	require.NoError(t, err)
	_, err = reader.Exec("SELECT * FROM busy.t")
	require.NoError(t, err)
	require.NoError(t, master.Exec(t.Context(), "ALTER TABLE busy.t ADD "+column+" INT"))
	awaitSession(t, slave, "PROCESSLIST_STATE = 'Waiting for table metadata lock'")
	return func() { require.NoError(t, reader.Rollback()) }
}

func awaitSession(t *testing.T, s *testenv.Server, condition string) {
	t.Helper()
	require.Eventually(t, func() bool {
		var n int
		return s.DB().QueryRow("SELECT COUNT(*) FROM performance_schema.threads WHERE "+condition).Scan(&n) == nil && n > 0
	}, soon, 10*time.Millisecond, condition)
}

func TestSnapshotLeavesApplierRunningAfterLongStatementOrKill(t *testing.T) {
	master, slave := busyDatabase(t, "CREATE TABLE busy.t (id INT PRIMARY KEY)")
	t.Run("it is not told to stop within a long statement", func(t *testing.T) {
		release := blockApplier(t, master, slave, "a")
		awaitSession(t, slave, "PROCESSLIST_STATE = 'Waiting for table metadata lock' AND EXISTS (SELECT 1 FROM "+
			"performance_schema.replication_applier_status_by_worker WHERE APPLYING_TRANSACTION <> '' AND "+
			"APPLYING_TRANSACTION_START_APPLY_TIMESTAMP < NOW(6) - INTERVAL 1 SECOND)")
		server := New(config(slave))
		server.stopWithin = 0
		_, err := server.Open(t.Context(), 1)
		assert.ErrorIs(t, err, ErrBusy)
		assert.ErrorContains(t, err, "was left running")
		release()
		replicate(t, master, slave, "INSERT INTO busy.t (id) VALUES (1)")
	})
	s, err := connect(t.Context(), config(slave))
	require.NoError(t, err)
	defer s.close()
	kill := func(p *applierPause) {
		p.channels[0].session.close()
		p.gate.close()
	}
	t.Run("the service is killed while it stands still", func(t *testing.T) {
		p := &applierPause{cfg: config(slave)}
		require.NoError(t, p.begin(t.Context(), s))
		require.False(t, applierRuns(t, slave))
		kill(p)
		replicate(t, master, slave, "INSERT INTO busy.t (id) VALUES (2)")
	})
	t.Run("a person kills the request that would start it", func(t *testing.T) {
		p := &applierPause{cfg: config(slave)}
		require.NoError(t, p.begin(t.Context(), s))
		require.NoError(t, slave.Exec(t.Context(), fmt.Sprintf(killSQL, p.channels[0].session.conn.GetConnectionID())))
		<-p.channels[0].ended
		_, err := p.end(t.Context())
		require.NoError(t, err)
		assert.True(t, applierRuns(t, slave))
	})
	t.Run("the service is killed before it has stopped", func(t *testing.T) {
		release := blockApplier(t, master, slave, "b")
		p, begun := &applierPause{cfg: config(slave)}, make(chan error)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { begun <- p.begin(ctx, s) }()
		awaitSession(t, slave, "PROCESSLIST_INFO LIKE 'STOP REPLICA%'")
		cancel()
		require.Error(t, <-begun)
		kill(p)
		release()
		replicate(t, master, slave, "INSERT INTO busy.t (id) VALUES (3)")
		require.Eventually(t, func() bool { return applierRuns(t, slave) }, soon, 10*time.Millisecond)
	})
}

func TestSnapshotOfLaggingReplicaReportsItsStaleness(t *testing.T) {
	before := time.Now()
	master, slave := busyDatabase(t)
	require.NoError(t, slave.Exec(t.Context(), "STOP REPLICA"))
	t.Cleanup(func() { assert.NoError(t, slave.Exec(context.Background(), "START REPLICA")) })
	stopped := time.Now()
	require.NoError(t, master.Exec(t.Context(), "CREATE TABLE busy.t (id INT PRIMARY KEY)"))
	p, _ := open(t, slave, 1)
	stale := p.About().Stale
	require.NotNil(t, stale)
	assert.Contains(t, stale.Why, "applier is stopped")
	assert.WithinRange(t, stale.Current, before, stopped)
}

func TestLockErrorNamesPreparedXATransaction(t *testing.T) {
	master, _ := busyDatabase(t, "CREATE TABLE busy.t (id INT PRIMARY KEY)")
	conn, err := master.DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	for _, statement := range []string{"XA START 'pay', 'b'", "INSERT INTO busy.t VALUES (1)", "XA END 'pay', 'b'", "XA PREPARE 'pay', 'b'"} {
		_, err := conn.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	release := holdLock(t, master, "LOCK INSTANCE FOR BACKUP")
	_, err = tryOpenPoint(t.Context(), New(config(master)), 1, maxAttempts, nil)
	release()
	assert.ErrorContains(t, err, `the prepared XA transaction "pay" (XA COMMIT or XA ROLLBACK X'706179',X'62',1 ends it)`)
	_, err = conn.ExecContext(t.Context(), "XA ROLLBACK X'706179',X'62',1")
	require.NoError(t, err)
}
