package mysql

import (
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
