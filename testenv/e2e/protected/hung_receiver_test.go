package protected

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The disk is frozen and not filled: at a full one, mysqld aborts if InnoDB is the first to find no room.
func TestFailoverCompletesWhenASemiSyncReplicasDiskHangs(t *testing.T) {
	d := begin(t, withDisks(t, false))
	d.Await("the chain is healthy", e2e.Healthy)

	require.NoError(t, d.Candidate.Disk.Freeze())
	p := d.Await("two other ackers make up for the candidate", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleReceiverStuck && p.Open == nil && p.Readiness.Master().Answer == topology.Yes
	})
	assert.ElementsMatch(t, []string{d.Candidate.Name, d.Slave.Name, d.Dump.Name}, p.Ackers)
	d.WritesFlow()
	d.Master.Kill()

	assert.Equal(t, d.Slave, d.FailsOver())
	d.NothingIsLost()
	require.NoError(t, d.Candidate.Disk.Thaw())
	d.GetsAllWrites(d.Candidate)
}

func TestLargeCommitCompletesOverASlowLink(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Chain: testenv.Options{Network: testenv.Proxied}})
	d.SQL(d.Master, "CREATE TABLE shop.bulk (id INT AUTO_INCREMENT PRIMARY KEY, v LONGBLOB)")
	commit := func(megabytes int) {
		d.SQL(d.Master, "INSERT INTO shop.bulk (v) VALUES (REPEAT('x', "+strconv.Itoa(megabytes<<20)+"))")
	}
	const receiver = "SELECT THREAD_ID FROM performance_schema.replication_connection_status"

	// Only the candidate's line is slow, and would take 200 s.
	d.Await("the chain is healthy", e2e.Healthy)
	require.NoError(t, d.Chain.Throttle(20<<10, d.Master.Name, d.Candidate.Name))
	commit(4)
	assert.Equal(t, "0", d.Value(d.Candidate, "SELECT COUNT(*) FROM shop.bulk"), "the slave has acknowledged it")
	d.Recovers()

	// Both share one line.
	d.Await("only the candidate acknowledges", func(p api.Product) bool { return e2e.Healthy(p) && len(p.Ackers) == 1 })
	before := d.Value(d.Candidate, receiver)
	require.NoError(t, d.Chain.Throttle(1<<20, d.Master.Name, d.Candidate.Name, d.Slave.Name))
	commit(8)
	p := d.Status()
	assert.Equal(t, []string{d.Candidate.Name}, p.Ackers)
	assert.Equal(t, d.Master, d.Seated(p, topology.Master))
	assert.Equal(t, before, d.Value(d.Candidate, receiver), "its receiver was not restarted")
	d.Recovers()
}
