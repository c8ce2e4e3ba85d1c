package mysql

import (
	"database/sql"
	"database/sql/driver"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestApplierErrorShowsNoRowValue(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, slave := w.A.(*realNode), w.C.(*realNode)
	unlogged := func(statement string) {
		backup(t, slave, "SET GLOBAL super_read_only = OFF", "SET sql_log_bin = 0", statement, "SET GLOBAL super_read_only = ON")
	}
	mysqltest.AsRoot(t, a.mysqld, "CREATE TABLE shop.customers (id INT PRIMARY KEY, mail VARCHAR(100) UNIQUE)")
	require.NoError(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
	unlogged("INSERT INTO shop.customers VALUES (50, 'jane.doe@example.net')")
	mysqltest.AsRoot(t, a.mysqld, "INSERT INTO shop.customers VALUES (51, 'jane.doe@example.net')", "DROP TABLE shop.customers")

	facts := mysqltest.AwaitFacts(t, slave.server, "its applier fails", func(f topology.Facts) bool {
		return f.Link.SQLError != "" && f.Link.SQL == topology.Off
	})
	assert.Contains(t, facts.Link.SQLError, "Duplicate entry '?' for key 'customers.mail'")
	assert.NotContains(t, facts.Link.SQLError, "jane")

	unlogged("DELETE FROM shop.customers")
	require.NoError(t, slave.server.StartApplier(ctx))
	require.NoError(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
}

func TestApplierErrorIsThatOfTheWorkerThatFailedFirst(t *testing.T) {
	w, ctx := world(t), t.Context()
	a, slave := w.A.(*realNode), w.C.(*realNode)
	count := func(query string) (n int) {
		require.NoError(t, slave.mysqld.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM performance_schema."+query).Scan(&n))
		return n
	}
	if count("global_variables WHERE VARIABLE_NAME = 'binlog_transaction_dependency_tracking'") > 0 {
		t.Skip("MySQL 8.0 does not apply the transactions of one session in parallel")
	}
	mysqltest.AsRoot(t, a.mysqld, "CREATE TABLE shop.turns (id INT PRIMARY KEY)", "CREATE TABLE shop.later (id INT PRIMARY KEY) ENGINE=MyISAM")
	require.NoError(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
	await := func(query string, n int) {
		for deadline := time.Now().Add(time.Minute); count(query) != n; <-time.After(10 * time.Millisecond) {
			require.True(t, time.Now().Before(deadline), "%s never had %d rows", query, n)
		}
	}
	// Uncommitted rows at the replica hold up the first two workers.
	backup(t, slave, "SET GLOBAL super_read_only = OFF")
	var holders []*sql.Conn
	for _, id := range []string{"1", "2"} {
		holder, err := slave.mysqld.DB().Conn(ctx)
		require.NoError(t, err)
		defer holder.Raw(func(any) error { return driver.ErrBadConn }) // its sql_log_bin must not return to the pool
		for _, statement := range []string{"SET sql_log_bin = 0", "BEGIN", "INSERT INTO shop.turns VALUES (" + id + ")"} {
			_, err = holder.ExecContext(ctx, statement)
			require.NoError(t, err)
		}
		holders = append(holders, holder)
	}
	end := func(holder int, statement string) {
		_, err := holders[holder].ExecContext(ctx, statement)
		require.NoError(t, err)
	}
	mysqltest.AsRoot(t, a.mysqld, "INSERT INTO shop.turns VALUES (1)", "INSERT INTO shop.turns VALUES (2)")
	await("data_lock_waits", 2)
	end(0, "ROLLBACK")
	await("replication_applier_status_by_worker WHERE APPLYING_TRANSACTION <> ''", 1)
	mysqltest.AsRoot(t, a.mysqld, "INSERT INTO shop.later VALUES (3)") // the first worker waits with it, and for MyISAM ends with error 3030
	await("threads WHERE PROCESSLIST_STATE = 'Waiting for preceding transaction to commit'", 1)
	end(1, "COMMIT")

	facts := mysqltest.AwaitFacts(t, slave.server, "its applier fails", func(f topology.Facts) bool {
		return f.Link.SQLError != "" && f.Link.SQL == topology.Off
	})
	assert.Contains(t, facts.Link.SQLError, "Duplicate entry")
	assert.ErrorContains(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute), "1062")

	backup(t, slave, "SET sql_log_bin = 0", "DELETE FROM shop.turns WHERE id = 2", "DELETE FROM shop.later",
		"SET GLOBAL super_read_only = ON")
	mysqltest.AsRoot(t, a.mysqld, "DROP TABLE shop.turns", "DROP TABLE shop.later")
	require.NoError(t, slave.server.StartApplier(ctx))
	require.NoError(t, slave.server.WaitExecuted(ctx, executedBy(t, a), time.Minute))
}
