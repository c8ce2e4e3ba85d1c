package protected

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	applierState = "SELECT SERVICE_STATE FROM performance_schema.replication_applier_status"
	sourceDelay  = "SELECT DESIRED_DELAY FROM performance_schema.replication_applier_configuration"
	sourceUUID   = "SELECT SOURCE_UUID FROM performance_schema.replication_connection_status"
)

func TestSlaveTakesOverSemiSyncAcksDuringBackup(t *testing.T) {
	d := shared(t)
	backup, err := d.slave.DB().Conn(t.Context())
	require.NoError(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(t.Context(), "LOCK INSTANCE FOR BACKUP")
	require.NoError(t, err)
	release := d.holdApplier(d.slave)
	d.writes(5)
	executed := d.value(d.slave, "SELECT @@gtid_executed")

	d.dump.Kill()
	d.candidate.Kill()
	d.writes(10)

	assert.Equal(t, executed, d.value(d.slave, "SELECT @@gtid_executed"), "it still lags")
	_, err = backup.ExecContext(t.Context(), "UNLOCK INSTANCE")
	require.NoError(t, err, "the backup went on")
	release()
	d.nothingIsLost()
	d.recovers()
}

func TestDelayedReplicaIsRecoveredAcrossSwitchover(t *testing.T) {
	d := shared(t)
	const exists = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = 'precious'"
	d.sql(d.master, "CREATE TABLE shop.precious (id INT PRIMARY KEY)")
	d.awaitValue(d.dump, exists, "1")
	d.whileStopped(d.dump, "SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600")
	d.sql(d.master, "DROP TABLE shop.precious")

	d.switchOver()
	d.awaitValue(d.dump, sourceUUID, d.value(d.masterNow(), "SELECT @@server_uuid"))
	assert.Equal(t, "3600", d.value(d.dump, sourceDelay))
	require.Equal(t, "1", d.value(d.dump, exists))

	// The applier stops by itself before the first transaction that it holds back.
	d.await("the switchover is over", func(p api.Product) bool { return p.Open == nil })
	const held = "GTID_SUBTRACT(RECEIVED_TRANSACTION_SET, @@gtid_executed)"
	const status = " FROM performance_schema.replication_connection_status"
	d.awaitValue(d.dump, "SELECT "+held+" <> ''"+status, "1") // the relay log is fetched again from the new master
	pending := d.value(d.dump, "SELECT "+held+status)
	d.do(func(ctx context.Context) error {
		return session(ctx, d.dump, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0",
			"START REPLICA SQL_THREAD UNTIL SQL_BEFORE_GTIDS = '"+strings.ReplaceAll(pending, "\n", "")+"'")
	})
	d.await("the replica is left alone", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleReplicaStopped })
	assert.Equal(t, "OFF", d.value(d.dump, applierState))
	assert.Equal(t, "1", d.value(d.dump, exists))

	d.sql(d.dump, "START REPLICA SQL_THREAD")
	d.recovers()
}
