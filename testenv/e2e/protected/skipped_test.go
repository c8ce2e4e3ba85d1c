package protected

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// An applier skips what has its own server_id, and MySQL still lists that as received.
func TestReplicaWhoseApplierSkippedATransactionIsCloned(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{})
	id, row := d.value(d.master, "SELECT @@server_id"), rand.Text()
	d.sql(d.candidate, "STOP REPLICA SQL_THREAD")
	d.sql(d.master, "SET GLOBAL server_id = 777", insertSQL(row), "SET GLOBAL server_id = "+id)
	d.writesFlow()

	d.sql(d.candidate, "SET GLOBAL server_id = 777", "START REPLICA SQL_THREAD")

	for _, s := range d.Chain.Servers {
		d.awaitValue(s, "SELECT COUNT(*) FROM shop.ledger WHERE id = '"+row+"'", "1")
	}
	d.recovers()
	assert.NotEmpty(t, d.value(d.candidate, lastClone))
}

func TestReplicaThatCommitsOutOfOrderIsNotCloned(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{})
	id := rand.Text()
	d.sql(d.master, "CREATE TABLE shop.locked (id CHAR(26) PRIMARY KEY)")
	d.writesFlow()
	d.getsAllWrites(d.slave)
	report, err := d.slave.DB().Conn(t.Context())
	require.NoError(t, err)
	defer report.Close()
	d.whileStopped(d.slave, "SQL_THREAD", "SET GLOBAL replica_preserve_commit_order = OFF, GLOBAL replica_checkpoint_group = 65536")
	_, err = report.ExecContext(t.Context(), "LOCK TABLES shop.locked READ")
	require.NoError(t, err)

	d.sql(d.master, "INSERT INTO shop.locked VALUES ('"+id+"')")
	d.writesFlowFor(12 * time.Second)

	assert.Regexp(t, `:[\d-]+:\d`, d.value(d.slave, "SELECT @@gtid_executed"), "it has a gap")
	_, err = report.ExecContext(t.Context(), "UNLOCK TABLES")
	require.NoError(t, err)
	d.recovers()
	assert.Empty(t, d.value(d.slave, lastClone))
}
