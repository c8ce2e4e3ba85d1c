package protected

import (
	"context"
	"github.com/failoverd/failoverd/testenv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestConfiguredReplicaDelayIsSetAndRestored(t *testing.T) {
	testenv.Long(t)
	d := shared(t)
	late := d.Slave
	const exists = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = 'dropped'"
	setDelay := func(seconds string) {
		d.WhileStopped(late, "SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = "+seconds)
	}
	d.SQL(d.Master, "CREATE TABLE shop.dropped (id INT PRIMARY KEY)")
	d.AwaitValue(late, exists, "1")

	d.EditInventory("{name: "+late.Name, "{name: "+late.Name+", delay: 1h")
	d.AwaitValue(late, sourceDelay, "3600")
	d.SQL(d.Master, "DROP TABLE shop.dropped")
	d.Await("the chain is healthy", e2e.Healthy)
	assert.NotContains(t, d.StatusPrints("delay: 1h"), "fails")
	d.Refuses("delay: 1h", "switchover", d.Product, "--to", late.Name, "--yes")

	adopted, _ := d.Try("adopt", d.Master.Addr())
	assert.Contains(t, adopted, "seat: slave, delay: 1h0m0s}")
	d.SQL(d.Candidate, "SET GLOBAL binlog_expire_logs_seconds = 3000")
	examined, _ := d.Try("doctor", d.Product)
	d.SQL(d.Candidate, "SET GLOBAL binlog_expire_logs_seconds = DEFAULT")
	assert.Contains(t, e2e.Unwrapped(examined), "binlog_expire_logs_seconds = 3000, and "+late.Name+" has a delay of 1h")

	d.Master.Kill()
	d.FailsOver()
	d.Do(d.Master.Start)
	d.Await("the chain is healthy", e2e.Healthy)
	assert.Equal(t, "3600", d.Value(late, sourceDelay))
	assert.Equal(t, "1", d.Value(late, exists))

	// The end of a maintenance does not execute what a person left unexecuted.
	d.Eventually("the maintenance begins", func(context.Context) error {
		_, err := d.Try("server", "maintenance", d.Product, late.Name, "--reason", "recovery", "--yes")
		return err
	})
	d.SQL(late, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0")
	d.Eventually("the maintenance ends", func(context.Context) error {
		_, err := d.Try("server", "maintenance", d.Product, late.Name, "--end", "--yes")
		return err
	})
	d.AwaitValue(late, applierState, "ON")
	d.Await("the chain is healthy", e2e.Healthy)
	assert.Equal(t, "3600", d.Value(late, sourceDelay))
	assert.Equal(t, "1", d.Value(late, exists))

	// The next leader has no plan that remembers the delay.
	leader := d.Leader(t.Context())
	leader.Kill()
	setDelay("0")
	d.AwaitValue(late, sourceDelay, "3600")
	require.NoError(t, leader.Start())

	d.Do(late.Renew)
	d.AwaitValue(late, sourceDelay, "3600")
	d.Await("the rebuilt server is back", e2e.Healthy)

	d.EditInventory(", delay: 1h0m0s", "")
	d.StatusPrints("fails source-delay")
	setDelay("0")
	d.Await("it may have every role again", func(p api.Product) bool { return len(p.Unmet()[late.Name]) == 0 })
	d.Recovers()
}
