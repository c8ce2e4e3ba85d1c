package mysql

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// foreign are GTIDs of a server that is none of the chain's.
var foreign = gtidset.Must("00000000-0000-0000-0000-0000000000aa:3-5:9, 00000000-0000-0000-0000-0000000000bb:1")

func TestEmptyGTIDCommitsTimeOutCleanlyWithoutSemiSyncReplica(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	a.server.cfg.Timeout = 500 * time.Millisecond // the bound is five times that
	require.NoError(t, w.B.Server().StopReceiver(ctx))
	sessions := func() (waiting, all int) { // without those that only ask for the status, which come and go
		require.NoError(t, a.mysqld.DB().QueryRowContext(ctx, `SELECT COALESCE(SUM(STATE LIKE 'Waiting for semi-sync ACK%'), 0), COUNT(*)
			FROM performance_schema.processlist WHERE USER = ? AND (INFO LIKE 'SET SESSION gtid_next%' OR INFO IN (?, ?))`,
			credentials.Control.User, commitSQL, nudgeSQL).Scan(&waiting, &all))
		return waiting, all
	}
	awaitsGTID := func() (sessions int) {
		require.NoError(t, a.mysqld.DB().QueryRowContext(ctx, `SELECT COUNT(*) FROM performance_schema.processlist
			WHERE USER = ? AND INFO LIKE 'SET SESSION gtid_next%'`, credentials.Control.User).Scan(&sessions))
		return sessions
	}
	for range 3 {
		start := time.Now()
		err := a.server.Burn(ctx, foreign)
		require.ErrorIs(t, err, topology.ErrNotYet)
		assert.ErrorContains(t, err, "0 of 5 GTIDs")
		assert.Less(t, time.Since(start), 5*time.Second)
		// KILL does not end a wait for an acknowledgement, so the first commit goes on waiting, as a client's would. A later try waits for
		// its GTID, and is killed.
		require.Eventually(t, func() bool {
			waiting, all := sessions()
			return waiting == 1 && all <= 2 && awaitsGTID() == 0 // a nudge of the first try may be behind the commit
		}, time.Minute, 10*time.Millisecond, "a try has left a session behind")
	}
	a.server.cfg.Timeout = time.Minute // nothing below is meant to time out
	facts, err := a.server.Status(ctx)
	require.NoError(t, err)
	assert.True(t, facts.Executed.Common(foreign).Empty(), "what is executed was acknowledged")

	require.NoError(t, w.B.Server().StartReceiver(ctx))
	require.Eventually(t, func() bool {
		waiting, all := sessions()
		return waiting == 0 && all == 0
	}, time.Minute, 10*time.Millisecond)
	// No session of the pool keeps a gtid_next: other transactions have GTIDs of a's own.
	for range 8 {
		require.NoError(t, a.server.Nudge(ctx))
	}
	after, err := a.server.Status(ctx)
	require.NoError(t, err)
	assert.EqualValues(t, 1, after.Executed.Common(foreign).Count(), "the one that waited")
	require.NoError(t, a.server.Burn(ctx, foreign))
	require.NoError(t, w.B.Server().WaitExecuted(ctx, foreign, time.Minute))
}

func TestEmptyGTIDCommitsCanBeRetriedAfterInterruption(t *testing.T) {
	w, ctx := world(t), t.Context()
	a := w.A.(*realNode)
	require.NoError(t, w.B.Server().StopReceiver(ctx))
	tick, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- a.server.Burn(tick, foreign) }()
	require.Eventually(t, func() bool {
		facts, err := a.server.Status(ctx)
		return err == nil && facts.Source.Waiting == 1
	}, time.Minute, 10*time.Millisecond)
	cancel()
	require.Error(t, <-done)
	require.NoError(t, w.B.Server().StartReceiver(ctx))
	require.Equal(t, servertest.Acked, <-w.A.Write("after"))
	require.NoError(t, a.server.Burn(ctx, foreign))
	require.NoError(t, w.B.Server().WaitExecuted(ctx, foreign, time.Minute))
}

func TestEmptyTransactionsAreCommittedForTaggedGTIDs(t *testing.T) {
	w, ctx := world(t), t.Context()
	if !mysqltest.Servers.Started().Install.AtLeast(8, 3) {
		t.Skip("this MySQL knows no tags")
	}
	tagged := gtidset.Must("00000000-0000-0000-0000-0000000000aa:stray:3-5")
	require.NoError(t, w.A.Server().Burn(ctx, tagged))
	require.NoError(t, w.B.Server().WaitExecuted(ctx, tagged, time.Minute))
}

func TestReadOnlyServerBurnsMoreThanOneBatch(t *testing.T) {
	server, ctx := world(t).C.Server(), t.Context()
	for _, last := range []int64{burnBatch + 1, 3*burnBatch + 1, 3*burnBatch + 1} { // a part of a batch, whole ones, and none
		set := gtidset.Span("00000000-0000-0000-0000-0000000000ab", 1, last)
		require.NoError(t, server.BurnAtStandby(ctx, set))
		what, err := server.Change(ctx, set)
		require.NoError(t, err)
		assert.Empty(t, what)
	}
}

func TestBurnUsesAnOpenSessionIfNoneForBatchesCanBeOpened(t *testing.T) {
	ctx, asked := t.Context(), false
	server, err := Open(world(t).C.Server().(*Server).cfg)
	require.NoError(t, err)
	defer server.Close()
	server.cfg.Admit = func(context.Context) error { asked = true; return assert.AnError } // only a new pool reads it
	set := gtidset.Span("00000000-0000-0000-0000-0000000000ac", 1, burnBatch+1)

	require.NoError(t, server.BurnAtStandby(ctx, set))

	assert.True(t, asked)
	assert.NoError(t, server.WaitExecuted(ctx, set, time.Second))
}
