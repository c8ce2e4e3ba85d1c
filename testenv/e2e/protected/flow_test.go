package protected

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

const commitDelay = "SELECT @@binlog_group_commit_sync_delay"

// flowControl switches on what these tests are about. It is off by default.
const flowControl = "maxApplyLag: 1s"

// crowd has so many clients write to the test's first master, each 200 times a second if it can, until end is called.
func (d *deployment) crowd(clients int) (end func()) {
	ctx, cancel := context.WithCancel(d.T.Context())
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for testenv.Pause(ctx, 5*time.Millisecond) == nil {
				_ = d.Load.Insert(d.T.Context(), d.Master) // only what was acknowledged counts
			}
		})
	}
	d.T.Cleanup(all.Wait)
	return cancel
}

// slowApplier lets a replica execute 40 transactions a second at most, until the returned function is called.
func (d *deployment) slowApplier(s *testenv.Server) (mend func()) {
	d.T.Helper()
	workers := d.Value(s, "SELECT @@replica_parallel_workers")
	d.WhileStopped(s, "SQL_THREAD", "SET GLOBAL replica_parallel_workers = 1, GLOBAL binlog_group_commit_sync_delay = 25000")
	return func() {
		d.SQL(s, "SET GLOBAL replica_parallel_workers = "+workers+", GLOBAL binlog_group_commit_sync_delay = 0")
	}
}

// slowHeirs slows the candidate and the slave alike, so that the candidate keeps its seat.
func (d *deployment) slowHeirs() (mend func()) {
	d.T.Helper()
	candidate, slave := d.slowApplier(d.Candidate), d.slowApplier(d.Slave)
	return func() { candidate(); slave() }
}

// awaitBacklog returns when the candidate's slow applier has work for so many seconds, and the leader has noticed. The leader's estimate
// alone does not tell: it can be high for a moment after an earlier test.
func (d *deployment) awaitBacklog(seconds int) {
	d.T.Helper()
	const rows = "SELECT COUNT(*) FROM shop.ledger"
	d.Await("the candidate is behind", func(p api.Product) bool {
		backlog := e2e.Must(strconv.Atoi(d.Value(d.Master, rows))) - e2e.Must(strconv.Atoi(d.Value(d.Candidate, rows)))
		return backlog > 40*seconds && p.FailoverMs != nil && *p.FailoverMs > 1000*int64(seconds)
	})
}

// setOwnDelay returns when the journal has a person's setting of the master. A leader that has just seen a throttle may undo it.
func (d *deployment) setOwnDelay(micros string) {
	d.T.Helper()
	d.Await("the delay is noted", func(p api.Product) bool {
		noted := slices.ContainsFunc(p.Servers, func(s api.Server) bool {
			return s.Name == d.Master.Name && strconv.Itoa(s.CommitDelay.Micros) == micros
		})
		if !noted {
			d.SQL(d.Master, "SET GLOBAL binlog_group_commit_sync_delay = "+micros)
		}
		return noted
	})
}

func throttled(p api.Product) bool { return p.ThrottleMicros > 0 }

func TestFlowControlThrottlesOnlyWhileItsCauseLasts(t *testing.T) {
	d := shared(t, flowControl)
	const own = "200"
	d.setOwnDelay(own)
	mend := d.slowHeirs()
	end := d.crowd(2)

	d.Await("commits are delayed", throttled)
	d.StatusPrints("flow control delays commits by")

	release := d.holdApplier(d.Candidate)
	d.AwaitValue(d.Master, commitDelay, own) // a stuck candidate is given up
	release()
	d.Await("commits are delayed again", throttled)

	leader := d.Leader(t.Context())
	leader.Kill()
	end()
	mend()
	d.AwaitValue(d.Master, commitDelay, own) // the next leader ends a throttle that it did not set

	require.NoError(t, leader.Start())
	d.EditInventory("    "+flowControl+"\n", "")

	// The watcher that is left cannot be elected.
	d.Await("no delay is noted", func(p api.Product) bool { return !throttled(p) })
	next := d.Leader(t.Context())
	other := leader
	if next == leader {
		other = d.Watchers[(slices.Index(d.Watchers, leader)+1)%len(d.Watchers)]
	}
	next.Kill()
	other.Kill()
	d.SQL(d.Master, "SET GLOBAL binlog_group_commit_sync_delay = 20037")
	d.AwaitValue(d.Master, commitDelay, own)
	require.NoError(t, next.Start())
	require.NoError(t, other.Start())

	d.setOwnDelay("0")
	d.Recovers()
}

func TestSlowCandidateLosesItsSeatToASlaveThatKeepsUp(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{Policy: []string{flowControl}})
	d.slowApplier(d.Candidate)
	d.SQL(d.Candidate, "SET GLOBAL binlog_group_commit_sync_delay = 200000")
	d.crowd(1)
	d.Await("commits are delayed", throttled)

	d.Await("the slave has the seat, and commits are not delayed", func(p api.Product) bool {
		return p.Open == nil && slices.Equal(p.Ackers, []string{d.Slave.Name}) && !throttled(p)
	})

	assert.Equal(t, d.Slave, d.Seated(d.Status(), testenv.Candidate))
	const source = "SELECT SOURCE_UUID FROM performance_schema.replication_connection_status"
	d.AwaitValue(d.Slave, source, d.Value(d.Master, "SELECT @@server_uuid"))
	d.NothingIsLost()
}

func TestSlowCandidateOfAChainOfTwoPages(t *testing.T) {
	testenv.Long(t)
	d := borrow(t, two(flowControl))
	mend := d.slowApplier(d.Candidate)
	d.SQL(d.Candidate, "SET GLOBAL binlog_group_commit_sync_delay = 200000")
	d.crowd(1)

	p := d.Await("a person is asked", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleCommitsThrottled })

	assert.Equal(t, summary.NeedsYou, p.Level())
	assert.Contains(t, p.Summary.Do.Text, "maxApplyLag")
	mend()
	d.Await("the page ends", func(p api.Product) bool { return p.Verdict.Rule != topology.RuleCommitsThrottled && !throttled(p) })
}

func TestLeaderRemovesItsThrottleWhenItLosesQuorum(t *testing.T) {
	testenv.Long(t)
	d := shared(t, flowControl)
	mend := d.slowHeirs()
	end := d.crowd(8)
	d.Await("commits are delayed", throttled)
	leader := d.Leader(t.Context())
	others := slices.DeleteFunc(slices.Clone(d.Watchers), func(w *stage.Watcher) bool { return w == leader })

	for _, w := range others {
		w.Kill()
	}

	d.AwaitValue(d.Master, commitDelay, "0")
	end()
	mend()
	for _, w := range others {
		require.NoError(t, w.Start())
	}
	d.Recovers()
}

func TestSwitchoverThrottlesTheMasterUntilTheTargetCatchesUp(t *testing.T) {
	testenv.Long(t)
	d := shared(t)
	mend := d.slowApplier(d.Candidate)
	d.crowd(2)
	d.awaitBacklog(2)

	d.Run("switchover", d.Product, "--yes")

	history, err := d.Try("history", d.Product, "-n", "3")
	require.NoError(t, err)
	assert.Contains(t, e2e.Unwrapped(history), "commits at "+d.Master.Name+" were delayed")
	assert.Equal(t, "0", d.Value(d.Master, commitDelay))
	mend()
	d.Recovers()
}

func TestDurabilityIsRestoredBeforeWritesAfterLongRelayLogCatchUp(t *testing.T) {
	testenv.Long(t)
	d := shared(t)
	mend := d.slowApplier(d.Candidate)
	d.crowd(2)
	d.awaitBacklog(10)

	d.Master.Kill()

	const syncs = "SELECT CONCAT(@@sync_binlog, @@innodb_flush_log_at_trx_commit, @@super_read_only)"
	d.AwaitValue(d.Candidate, syncs, "021")
	d.AwaitValue(d.Candidate, "SELECT @@super_read_only", "0")
	assert.Equal(t, "110", d.Value(d.Candidate, syncs))
	assert.Equal(t, d.Candidate, d.FailsOver(), "a candidate that advances is not given up")
	d.NothingIsLost()
	mend()
	d.Recovers()
}

// Fifty requests a second update one row, whether or not the last ones were answered. A delay of 20 ms is more than that row can take.
func TestFlowControlEndsWhenRequestsBackUpAtAHotRow(t *testing.T) {
	d := shared(t, flowControl)
	d.SQL(d.Master, "CREATE TABLE shop.counter (id INT PRIMARY KEY, n INT)", "INSERT INTO shop.counter VALUES (1, 0)")
	mend := d.slowHeirs()
	ctx, end := context.WithCancel(t.Context())
	var requests sync.WaitGroup
	var failed atomic.Int64
	requests.Go(func() {
		for testenv.Pause(ctx, 20*time.Millisecond) == nil {
			requests.Go(func() {
				if d.Master.Exec(t.Context(), "UPDATE shop.counter SET n = n + 1") != nil {
					failed.Add(1)
				}
			})
		}
	})

	d.StatusPrints("its delay of commits made sessions back up")

	d.AwaitValue(d.Master, commitDelay, "0")
	end()
	requests.Wait()
	assert.Zero(t, failed.Load())
	mend()
	d.SQL(d.Master, "DROP TABLE shop.counter")
	d.Recovers()
}
