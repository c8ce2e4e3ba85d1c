package protected

import (
	"crypto/rand"
	"database/sql"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Replication would skip what carries the server's own id. The chain is new, so that no binary log was purged yet.
func TestWipedFormerMasterIsRebuiltByClone(t *testing.T) {
	d := begin(t, e2e.BorrowNew(t, three()))
	d.SwitchOver()
	d.Await("the chain is healthy", e2e.Healthy)

	d.Do(d.Master.Renew)

	d.Recovers()
	assert.NotEmpty(t, d.Value(d.Master, e2e.LastClone))
}

func TestSoleReplicaIsClonedWhileCommitsWaitForItsAck(t *testing.T) {
	d := borrow(t, two())
	d.SQL(d.Master, "FLUSH LOCAL BINARY LOGS")
	d.WritesFlow()
	d.SQL(d.Master, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
	d.Candidate.Kill()
	d.AwaitValue(d.Master, e2e.CommitWaits, "1")

	d.Do(d.Candidate.Renew)

	d.Recovers()
}

func TestPreparedXATransactionDoesNotBlockARebuild(t *testing.T) {
	d := shared(t)
	clone := d.Value(d.Master, e2e.LastClone)
	resume := d.Load.Hold() // else the XA PREPARE queues behind another commit
	defer resume()
	for _, w := range d.Watchers { // or behind a write probe
		require.NoError(t, d.Chain.Cut(d.Master.Name, w.Name))
	}
	d.SQL(d.Master, e2e.InsertSQL(rand.Text())) // it follows the last of those
	d.Isolate(d.Master)
	var client sync.WaitGroup
	t.Cleanup(client.Wait)
	client.Go(func() {
		assert.Error(t, e2e.Session(t.Context(), d.Master, "XA START 'it''s'", e2e.InsertSQL(rand.Text()), "XA END 'it''s'",
			"XA PREPARE 'it''s'"))
	})
	d.AwaitValue(d.Master, e2e.CommitWaits, "1")

	d.Master.Kill()
	resume()
	d.FailsOver()

	d.Recovers()
	assert.NotEqual(t, clone, d.Value(d.Master, e2e.LastClone))
	assert.ErrorIs(t, d.Master.DB().QueryRowContext(t.Context(), "XA RECOVER").Scan(), sql.ErrNoRows)
}

// The donor is the dump slave, so the clone outlasts the master. No server is left that could be promoted.
func TestMasterThatDiesDuringACloneIsReportedAsLost(t *testing.T) {
	servers := testenv.DefaultServers()
	// At full speed the clone would be over before the master dies.
	s := e2e.NewStage(t, cuttable(stage.Options{CloneRate: 1, Chain: testenv.Options{Servers: slices.Delete(servers, 2, 3)}}))
	d := begin(t, s)
	d.SQL(d.Candidate, "SET GLOBAL super_read_only = OFF", e2e.InsertSQL("errant"), "SET GLOBAL super_read_only = ON")
	d.Await("the clone copies files", func(p api.Product) bool { return p.Underway && strings.Contains(p.Waiting, "FILE COPY") })

	d.Master.Kill()

	p := d.Await("the master is lost", func(p api.Product) bool { return len(p.Problems().Of(summary.MasterLost)) > 0 })
	assert.True(t, p.Underway, "the clone goes on")
	assert.True(t, p.Summary.Do.Needed, p.Summary.Do.Text)
}
