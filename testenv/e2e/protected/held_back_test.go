package protected

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/e2e"
)

const (
	applierState = "SELECT SERVICE_STATE FROM performance_schema.replication_applier_status"
	sourceDelay  = "SELECT DESIRED_DELAY FROM performance_schema.replication_applier_configuration"
	sourceUUID   = "SELECT SOURCE_UUID FROM performance_schema.replication_connection_status"
)

func TestSlaveTakesOverSemiSyncAcksDuringBackup(t *testing.T) {
	d := shared(t)
	backup, err := d.Slave.DB().Conn(t.Context())
	require.NoError(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(t.Context(), "LOCK INSTANCE FOR BACKUP")
	require.NoError(t, err)
	release := d.holdApplier(d.Slave)
	d.Writes(5)
	executed := d.Value(d.Slave, "SELECT @@gtid_executed")

	d.Dump.Kill()
	d.Candidate.Kill()
	d.Writes(10)

	assert.Equal(t, executed, d.Value(d.Slave, "SELECT @@gtid_executed"), "it still lags")
	_, err = backup.ExecContext(t.Context(), "UNLOCK INSTANCE")
	require.NoError(t, err, "the backup went on")
	release()
	d.NothingIsLost()
	d.Recovers()
}

func TestDelayedReplicaIsRecoveredAcrossSwitchover(t *testing.T) {
	d := shared(t)
	const exists = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = 'precious'"
	d.SQL(d.Master, "CREATE TABLE shop.precious (id INT PRIMARY KEY)")
	d.AwaitValue(d.Dump, exists, "1")
	d.WhileStopped(d.Dump, "SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600")
	d.SQL(d.Master, "DROP TABLE shop.precious")

	d.SwitchOver()
	d.AwaitValue(d.Dump, sourceUUID, d.Value(d.MasterNow(), "SELECT @@server_uuid"))
	assert.Equal(t, "3600", d.Value(d.Dump, sourceDelay))
	require.Equal(t, "1", d.Value(d.Dump, exists))

	// The applier stops by itself before the first transaction that it holds back.
	d.Await("the switchover is over", func(p api.Product) bool { return p.Open == nil })
	const held = "GTID_SUBTRACT(RECEIVED_TRANSACTION_SET, @@gtid_executed)"
	const status = " FROM performance_schema.replication_connection_status"
	d.AwaitValue(d.Dump, "SELECT "+held+" <> ''"+status, "1") // the relay log is fetched again from the new master
	pending := d.Value(d.Dump, "SELECT "+held+status)
	d.Do(func(ctx context.Context) error {
		return e2e.Session(ctx, d.Dump, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0",
			"START REPLICA SQL_THREAD UNTIL SQL_BEFORE_GTIDS = '"+strings.ReplaceAll(pending, "\n", "")+"'")
	})
	d.Await("the replica is left alone", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleReplicaStopped })
	assert.Equal(t, "OFF", d.Value(d.Dump, applierState))
	assert.Equal(t, "1", d.Value(d.Dump, exists))

	d.SQL(d.Dump, "START REPLICA SQL_THREAD")
	d.Recovers()
}
