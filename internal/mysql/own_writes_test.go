package mysql

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestProbeCountsTheBytesWrittenToTheBinaryLog(t *testing.T) {
	a, ctx := world(t).A.(*realNode), t.Context()
	withHeartbeatTable(t, a.mysqld)
	p, err := NewProbe(Config{Addr: a.mysqld.Addr(), Account: credentials.Probe, StatusTimeout: time.Minute}) // its speed is not tested
	require.NoError(t, err)
	defer p.Close()
	before, err := p.Status(ctx)
	require.NoError(t, err)
	require.NoError(t, a.mysqld.Exec(ctx, "CREATE TABLE failoverd.large (id INT PRIMARY KEY, v LONGBLOB)"))
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO failoverd.large VALUES (1, REPEAT('x', 2000000))"))
	after, err := p.Status(ctx)
	require.NoError(t, err)
	assert.InDelta(t, 2e6, after.LogWritten-before.LogWritten, 1e4)
	assert.False(t, after.LogUncounted)

	const instrument = "UPDATE performance_schema.setup_instruments SET ENABLED = '%s' WHERE NAME = 'wait/io/file/sql/binlog'"
	require.NoError(t, a.mysqld.Exec(ctx, fmt.Sprintf(instrument, "NO")))
	after, err = p.Status(ctx)
	require.NoError(t, a.mysqld.Exec(ctx, fmt.Sprintf(instrument, "YES")))
	require.NoError(t, err)
	assert.True(t, after.LogUncounted)
}

func TestWriteProbesThatOnlyOneServerHasAreHarmless(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, b := w.A.(*realNode), w.B.(*realNode)
	withHeartbeatTable(t, a.mysqld)
	// change is what the reading of errant transactions finds in the transactions that write makes at a server.
	change := func(at *realNode, write func()) string {
		before := executedBy(t, at)
		write()
		written := executedBy(t, at).Minus(before)
		require.False(t, written.Empty())
		what, err := at.server.Change(ctx, written)
		require.NoError(t, err)
		return what
	}
	probe := func(at *realNode) func() {
		return func() {
			_, err := beat(t, newProbe(t, at.mysqld.Addr(), credentials.Probe), time.Minute)
			require.NoError(t, err)
		}
	}
	assert.NotEmpty(t, change(a, probe(a)), "a row that the master lacks would stop the applier when the master inserts it")
	for _, setting := range []struct{ name, value, usual string }{
		{"binlog_row_image", "MINIMAL", "FULL"}, {"binlog_rows_query_log_events", "ON", "OFF"},
		{"binlog_transaction_compression", "ON", "OFF"}, {"binlog_format", "STATEMENT", "ROW"},
	} {
		require.NoError(t, a.mysqld.Exec(ctx, "SET GLOBAL "+setting.name+" = "+setting.value))
		what := change(a, probe(a))
		require.NoError(t, a.mysqld.Exec(ctx, "SET GLOBAL "+setting.name+" = "+setting.usual))
		assert.Empty(t, what, setting.name)
	}

	require.NoError(t, b.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
	require.NoError(t, b.server.SetSuperReadOnly(ctx, false))
	assert.Empty(t, change(b, probe(b)))
	require.NoError(t, b.server.SetSuperReadOnly(ctx, true))
	probe(a)()
	require.NoError(t, b.server.WaitExecuted(ctx, executedBy(t, a), time.Minute), "the row differs, and replication goes on")
	facts, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, topology.On, facts.Link.SQL)

	require.NoError(t, a.mysqld.Exec(ctx, "CREATE TABLE failoverd.other (id INT PRIMARY KEY)"))
	require.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO failoverd.other VALUES (1)"))
	for _, statement := range []string{"UPDATE failoverd.heartbeat, failoverd.other SET written = NOW(), id = 2",
		"UPDATE failoverd.heartbeat SET watcher = 'w9'", "DELETE FROM failoverd.heartbeat"} {
		assert.NotEmpty(t, change(a, func() { require.NoError(t, a.mysqld.Exec(ctx, statement)) }), statement)
	}
}
