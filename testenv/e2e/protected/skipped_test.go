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
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// An applier skips what has its own server_id, and MySQL still lists that as received.
func TestReplicaWhoseApplierSkippedATransactionIsCloned(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{})
	id, row := d.Value(d.Master, "SELECT @@server_id"), rand.Text()
	d.SQL(d.Candidate, "STOP REPLICA SQL_THREAD")
	d.SQL(d.Master, "SET GLOBAL server_id = 777", e2e.InsertSQL(row), "SET GLOBAL server_id = "+id)
	d.WritesFlow()

	d.SQL(d.Candidate, "SET GLOBAL server_id = 777", "START REPLICA SQL_THREAD")

	for _, s := range d.Chain.Servers {
		d.AwaitValue(s, "SELECT COUNT(*) FROM shop.ledger WHERE id = '"+row+"'", "1")
	}
	d.Recovers()
	assert.NotEmpty(t, d.Value(d.Candidate, e2e.LastClone))
}

func TestGapsOfASlaveThatCommitsOutOfOrderCauseNoClone(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Policy: []string{"writeProbe: 0s"}}) // a probe would take the GTID that the test holds
	d.SQL(d.Master, "CREATE TABLE shop.locked (id SERIAL PRIMARY KEY)")
	d.WritesFlow()
	d.GetsAllWrites(d.Slave)
	d.WhileStopped(d.Slave, "SQL_THREAD", "SET GLOBAL replica_preserve_commit_order = OFF, GLOBAL replica_checkpoint_group = 65536")
	dba, err := d.Slave.DB().Conn(t.Context())
	require.NoError(t, err)
	defer dba.Close()
	exec := func(statement string) {
		_, err := dba.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	holdsUpOneWorker := func(hold func() string, release string) {
		resume := d.Load.Hold()
		exec(hold())
		d.SQL(d.Master, "INSERT INTO shop.locked VALUES ()")
		resume()
		d.WritesFlowFor(12 * time.Second)
		assert.Regexp(t, `:[\d-]+:\d`, d.Value(d.Slave, "SELECT @@gtid_executed"), "it has a gap")
		exec(release)
		d.Recovers()
	}

	holdsUpOneWorker(func() string { return "LOCK TABLES shop.locked READ" }, "UNLOCK TABLES")
	holdsUpOneWorker(func() string {
		uuid := d.Value(d.Master, "SELECT @@server_uuid")
		return fmt.Sprintf("SET gtid_next = '%s:%d'", uuid, gtidset.Must(d.Value(d.Master, "SELECT @@gtid_executed")).Last(uuid)+1)
	}, "ROLLBACK")
	exec("SET gtid_next = AUTOMATIC")

	assert.Empty(t, d.Value(d.Slave, e2e.LastClone))
}
