package protected

import (
	"crypto/rand"
	"database/sql"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Replication would skip what carries the server's own id. The chain is new, so that no binary log was purged yet.
func TestWipedFormerMasterIsRebuiltByClone(t *testing.T) {
	d := own(t, 3, stage.Options{})
	d.switchOver()
	d.await("the chain is healthy", healthy)

	d.do(d.master.Renew)

	d.recovers()
	assert.NotEmpty(t, d.value(d.master, lastClone))
}

func TestSoleReplicaIsClonedWhileCommitsWaitForItsAck(t *testing.T) {
	d := own(t, 2, stage.Options{})
	d.sql(d.master, "FLUSH LOCAL BINARY LOGS")
	d.writesFlow()
	d.sql(d.master, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
	d.candidate.Kill()
	d.awaitValue(d.master, commitWaits, "1")

	d.do(d.candidate.Renew)

	d.recovers()
}

func TestPreparedXATransactionDoesNotBlockARebuild(t *testing.T) {
	d := shared(t)
	clone := d.value(d.master, lastClone)
	resume := d.load.Hold() // else the XA PREPARE queues behind another commit
	defer resume()
	d.isolate(d.master)
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		assert.Error(t, session(t.Context(), d.master, "XA START 'it''s'", insertSQL(rand.Text()), "XA END 'it''s'", "XA PREPARE 'it''s'"))
	})
	d.awaitValue(d.master, commitWaits, "1")

	d.master.Kill()
	resume()
	d.failsOver()

	d.recovers()
	assert.NotEqual(t, clone, d.value(d.master, lastClone))
	assert.ErrorIs(t, d.master.DB().QueryRowContext(t.Context(), "XA RECOVER").Scan(), sql.ErrNoRows)
}

// The donor is the dump slave, so the clone outlasts the master. No server is left that could be promoted.
func TestMasterThatDiesDuringACloneIsReportedAsLost(t *testing.T) {
	servers := testenv.DefaultServers()
	s := deploy(t, stage.Options{CloneRate: 1, Chain: testenv.Options{Servers: slices.Delete(servers, 2, 3)}})
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	d := begin(t, s)
	d.sql(d.candidate, "SET GLOBAL super_read_only = OFF", insertSQL("errant"), "SET GLOBAL super_read_only = ON")
	d.await("the clone copies files", func(p api.Product) bool { return p.Underway && strings.Contains(p.Waiting, "FILE COPY") })

	d.master.Kill()

	p := d.await("the master is lost", func(p api.Product) bool { return len(p.Problems().Of(summary.MasterLost)) > 0 })
	assert.True(t, p.Underway, "the clone goes on")
	assert.True(t, p.Summary.Do.Needed, p.Summary.Do.Text)
}
