package protected

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

func TestConfiguredReplicaDelayIsSetAndRestored(t *testing.T) {
	d := shared(t)
	late := d.slave
	const exists = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = 'dropped'"
	setDelay := func(seconds string) {
		d.whileStopped(late, "SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = "+seconds)
	}
	d.sql(d.master, "CREATE TABLE shop.dropped (id INT PRIMARY KEY)")
	d.awaitValue(late, exists, "1")

	d.editInventory("{name: "+late.Name, "{name: "+late.Name+", delay: 1h")
	d.awaitValue(late, sourceDelay, "3600")
	d.sql(d.master, "DROP TABLE shop.dropped")
	d.await("the chain is healthy", healthy)
	assert.NotContains(t, d.statusPrints("delay: 1h"), "fails")
	d.refuses("delay: 1h", "switchover", d.Product, "--to", late.Name, "--yes")

	adopted, _ := d.try("adopt", d.master.Addr())
	assert.Contains(t, adopted, "seat: slave, delay: 1h0m0s}")
	d.sql(d.candidate, "SET GLOBAL binlog_expire_logs_seconds = 3000")
	examined, _ := d.try("doctor", d.Product)
	d.sql(d.candidate, "SET GLOBAL binlog_expire_logs_seconds = DEFAULT")
	assert.Contains(t, unwrapped(examined), "binlog_expire_logs_seconds = 3000, and "+late.Name+" has a delay of 1h")

	d.master.Kill()
	d.failsOver()
	d.do(d.master.Start)
	d.await("the chain is healthy", healthy)
	assert.Equal(t, "3600", d.value(late, sourceDelay))
	assert.Equal(t, "1", d.value(late, exists))

	// The end of a maintenance does not execute what a person left unexecuted.
	d.eventually("the maintenance begins", func(context.Context) error {
		_, err := d.try("server", "maintenance", d.Product, late.Name, "--reason", "recovery", "--yes")
		return err
	})
	d.sql(late, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0")
	d.eventually("the maintenance ends", func(context.Context) error {
		_, err := d.try("server", "maintenance", d.Product, late.Name, "--end", "--yes")
		return err
	})
	d.awaitValue(late, applierState, "ON")
	d.await("the chain is healthy", healthy)
	assert.Equal(t, "3600", d.value(late, sourceDelay))
	assert.Equal(t, "1", d.value(late, exists))

	// The next leader has no plan that remembers the delay.
	leader := d.Leader(t.Context())
	leader.Kill()
	setDelay("0")
	d.awaitValue(late, sourceDelay, "3600")
	require.NoError(t, leader.Start())

	d.do(late.Renew)
	d.awaitValue(late, sourceDelay, "3600")
	d.await("the rebuilt server is back", healthy)

	d.editInventory(", delay: 1h0m0s", "")
	d.statusPrints("fails source-delay")
	setDelay("0")
	d.await("it may have every role again", func(p api.Product) bool { return len(p.Unmet()[late.Name]) == 0 })
	d.recovers()
}
