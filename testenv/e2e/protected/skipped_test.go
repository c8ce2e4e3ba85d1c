package protected

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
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

func TestGapsOfASlaveThatCommitsOutOfOrderCauseNoClone(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{})
	d.sql(d.master, "CREATE TABLE shop.locked (id SERIAL PRIMARY KEY)")
	d.writesFlow()
	d.getsAllWrites(d.slave)
	d.whileStopped(d.slave, "SQL_THREAD", "SET GLOBAL replica_preserve_commit_order = OFF, GLOBAL replica_checkpoint_group = 65536")
	dba, err := d.slave.DB().Conn(t.Context())
	require.NoError(t, err)
	defer dba.Close()
	exec := func(statement string) {
		_, err := dba.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	holdsUpOneWorker := func(hold func() string, release string) {
		resume := d.load.Hold()
		exec(hold())
		d.sql(d.master, "INSERT INTO shop.locked VALUES ()")
		resume()
		d.writesFlowFor(12 * time.Second)
		assert.Regexp(t, `:[\d-]+:\d`, d.value(d.slave, "SELECT @@gtid_executed"), "it has a gap")
		exec(release)
		d.recovers()
	}

	holdsUpOneWorker(func() string { return "LOCK TABLES shop.locked READ" }, "UNLOCK TABLES")
	holdsUpOneWorker(func() string {
		uuid := d.value(d.master, "SELECT @@server_uuid")
		return fmt.Sprintf("SET gtid_next = '%s:%d'", uuid, gtidset.Must(d.value(d.master, "SELECT @@gtid_executed")).Last(uuid)+1)
	}, "ROLLBACK")
	exec("SET gtid_next = AUTOMATIC")

	assert.Empty(t, d.value(d.slave, lastClone))
}
