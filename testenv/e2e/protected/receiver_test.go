package protected

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The disk is frozen and not filled: at a full one, mysqld aborts if InnoDB is the first to find no room.
func TestFailoverCompletesWhenASemiSyncReplicasDiskHangs(t *testing.T) {
	d := begin(t, withDisks(t, false))
	d.await("the chain is healthy", healthy)

	require.NoError(t, d.candidate.Disk.Freeze())
	p := d.await("two other ackers make up for the candidate", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleReceiverStuck && p.Open == nil && p.Readiness.Master().Answer == topology.Yes
	})
	assert.ElementsMatch(t, []string{d.candidate.Name, d.slave.Name, d.dump.Name}, p.Ackers)
	d.writesFlow()
	d.master.Kill()

	assert.Equal(t, d.slave, d.failsOver())
	d.nothingIsLost()
	require.NoError(t, d.candidate.Disk.Thaw())
	d.getsAllWrites(d.candidate)
}

func TestLargeCommitCompletesOverASlowLink(t *testing.T) {
	d := own(t, 3, stage.Options{Chain: testenv.Options{Network: testenv.Proxied}})
	d.sql(d.master, "CREATE TABLE shop.bulk (id INT AUTO_INCREMENT PRIMARY KEY, v LONGBLOB)")
	commit := func(megabytes int) {
		d.sql(d.master, "INSERT INTO shop.bulk (v) VALUES (REPEAT('x', "+strconv.Itoa(megabytes<<20)+"))")
	}
	const receiver = "SELECT THREAD_ID FROM performance_schema.replication_connection_status"

	// Only the candidate's line is slow, and would take 200 s.
	d.await("the chain is healthy", healthy)
	require.NoError(t, d.Chain.Throttle(20<<10, d.master.Name, d.candidate.Name))
	commit(4)
	assert.Equal(t, "0", d.value(d.candidate, "SELECT COUNT(*) FROM shop.bulk"), "the slave has acknowledged it")
	d.recovers()

	// Both share one line.
	d.await("only the candidate acknowledges", func(p api.Product) bool { return healthy(p) && len(p.Ackers) == 1 })
	before := d.value(d.candidate, receiver)
	require.NoError(t, d.Chain.Throttle(1<<20, d.master.Name, d.candidate.Name, d.slave.Name))
	commit(8)
	p := d.status()
	assert.Equal(t, []string{d.candidate.Name}, p.Ackers)
	assert.Equal(t, d.master, d.seated(p, topology.Master))
	assert.Equal(t, before, d.value(d.candidate, receiver), "its receiver was not restarted")
	d.recovers()
}
