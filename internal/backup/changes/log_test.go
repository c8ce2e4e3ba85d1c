package changes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestBinlogStateDistinguishesReplicaFromMaster(t *testing.T) {
	master, replica := mysqld(t, "a"), mysqld(t, "b")
	var witness, ofMaster binlog.Witness
	unwatched := func() binlog.Chain { return binlog.Chain{} }
	log := witness.Log(NewReader(configOf(replica)), unwatched)
	await := func(what string, holds func(binlog.State) bool) (s binlog.State) {
		t.Helper()
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			now, err := log.State(t.Context())
			if assert.NoError(c, err) && assert.True(c, holds(now), "%+v", now) {
				s = now
			}
		}, time.Minute, 50*time.Millisecond, what)
		return s
	}
	behind := func(why string) {
		t.Helper()
		assert.Zero(t, await(why, func(s binlog.State) bool { return strings.Contains(s.Behind, why) }).Fresh)
	}
	current := func(what string) binlog.State {
		t.Helper()
		since := time.Now()
		return await(what, func(s binlog.State) bool { return s.Fresh.After(since) && s.Behind == "" })
	}
	t.Cleanup(func() { _, _ = replica.DB().Exec("STOP REPLICA") }) // the next test resets the rest
	exec(t, master, "CREATE TABLE work.t (id INT PRIMARY KEY)")
	exec(t, replica, "SET GLOBAL super_read_only = ON", fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, "+
		"SOURCE_USER = 'copier', SOURCE_PASSWORD = 'copier-secret', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1, "+
		"SOURCE_HEARTBEAT_PERIOD = 0.1", master.Host, master.Port), "START REPLICA")
	current("a replica of the master")
	alone, err := ofMaster.Log(NewReader(configOf(master)), unwatched).State(t.Context())
	require.NoError(t, err)
	assert.False(t, alone.Fresh.IsZero(), "a master is always current")

	exec(t, replica, "STOP REPLICA SQL_THREAD")
	exec(t, master, "INSERT INTO work.t VALUES (1)")
	behind("applier is stopped")
	exec(t, replica, "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600", "START REPLICA")
	behind("SOURCE_DELAY")
	exec(t, replica, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0", "START REPLICA", "FLUSH PRIVILEGES")
	assert.Equal(t, int64(1), current("FLUSH changes nothing").Local.Count())

	session, err := master.DB().Conn(t.Context())
	require.NoError(t, err)
	defer session.Close()
	for _, statement := range []string{"SET gtid_next = 'aaaaaaaa-0000-0000-0000-000000000001:1'", "BEGIN", "COMMIT",
		"SET gtid_next = AUTOMATIC"} {
		_, err := session.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	behind("not known to be the master")

	exec(t, replica, "STOP REPLICA")
	behind("not connected")
	exec(t, replica, "RESET REPLICA ALL")
	behind("no replication link")
	exec(t, replica, "SET GLOBAL super_read_only = OFF", "INSERT INTO work.t VALUES (2)")
	written := await("a write", func(s binlog.State) bool { return !s.Errant.Empty() })
	assert.Equal(t, gtidset.Span(written.UUID, 2, 2), written.Errant)

	exec(t, replica, "SET GLOBAL read_only = OFF", "INSERT INTO work.t VALUES (3)")
	assert.Empty(t, current("it was promoted by hand").Errant.String())
}
