package failover

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Where no third server could acknowledge, the old master does, there and back again.
func TestSwitchoverWorksInATwoServerChain(t *testing.T) {
	s := pair(t, stage.Options{Rate: busy})
	first := e2e.Must(s.Status(t.Context())).Epoch
	e2e.AwaitWrites(t, s, first)
	e2e.AwaitHealthy(t, s)
	b := e2e.On(t, s)
	account := "ALTER USER " + b.Value(s.Chain.At(testenv.Candidate),
		"SELECT USER FROM performance_schema.replication_connection_configuration")
	b.SQL(b.MasterNow(), account+" ACCOUNT LOCK")
	out, err := b.Try("switchover", s.Product, "--reason", "no acker could log in", "--yes", asItIs)
	require.Error(t, err, out)
	require.Equal(t, first, b.Status().Epoch)
	b.SQL(b.MasterNow(), account+" ACCOUNT UNLOCK") // it commits again
	for epoch := first + 1; epoch <= first+2; epoch++ {
		e2e.AwaitHealthy(t, s)
		e2e.Succeed(t, s, "switchover", s.Product, "--reason", "new kernel", "--yes", asItIs)
		e2e.AwaitWrites(t, s, epoch)
	}
	e2e.AwaitHealthy(t, s)
	e2e.AssertNothingLost(t, s)
}

// pair borrows a chain of two.
func pair(t *testing.T, o stage.Options) *stage.Stage {
	o.Chain.Servers = testenv.DefaultServers()[:2]
	return e2e.Borrow(t, o)
}

// goesOnAlone lets a master acknowledge without its only replica, which the defaults never do.
var goesOnAlone = stage.Options{Policy: []string{"aloneAfter: 2s"}}

// In a chain of two, no server could acknowledge while the other one is rebuilt.
func TestReplicaOfATwoServerChainIsRebuilt(t *testing.T) {
	s := pair(t, goesOnAlone)
	ctx := t.Context()
	epoch := e2e.Must(s.Status(ctx)).Epoch
	e2e.AwaitWrites(t, s, epoch)
	other := s.Chain.At(testenv.Candidate)
	require.NoError(t, other.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "CREATE TABLE shop.stray (id INT PRIMARY KEY)",
		"SET GLOBAL super_read_only = ON"))
	require.NoError(t, s.Await(ctx, "quarantine", func(p api.Product) bool { return e2e.Standing(p, other.Name) == topology.Quarantined }))
	e2e.AwaitHealthy(t, s)
	e2e.AwaitWrites(t, s, epoch)
	e2e.AssertNothingLost(t, s)
}

// With aloneAfter the master of two goes on when the other server is gone. Nothing is
// promoted then, until the other has everything again.
func TestMasterResumesWritesWithoutItsOnlyReplicaIfConfigured(t *testing.T) {
	s := pair(t, goesOnAlone)
	ctx := t.Context()
	epoch := e2e.Must(s.Status(ctx)).Epoch
	e2e.AwaitWrites(t, s, epoch)
	master, other := s.Chain.At(testenv.Master), s.Chain.At(testenv.Candidate)
	other.Kill()
	require.NoError(t, s.Await(ctx, "that it goes on alone", func(p api.Product) bool { return !p.Protected && p.Acks == 0 && p.Open == nil }))
	e2e.AwaitWrites(t, s, epoch)
	e2e.On(t, s).StatusMatch(`(not protected|unprotected):.* ` + master.Name + ` acknowledges alone`)
	e2e.Succeed(t, s, "status")

	master.Kill()
	require.NoError(t, other.Start(ctx))
	require.NoError(t, s.Await(ctx, "that a person is asked", func(p api.Product) bool {
		return p.Verdict.Rule == "master-dead-no-target" && slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Up })
	}))
	out := e2e.Succeed(t, s, "failover", "shop", "--accept-data-loss", "--dry-run")
	t.Log(out)
	assert.Contains(t, out, "what "+master.Name+" acknowledged and no other server received")
	select {
	case <-time.After(5 * time.Second): // long enough for any failover
	case <-ctx.Done():
	}
	require.Equal(t, epoch, e2e.Must(s.Status(ctx)).Epoch)

	require.NoError(t, master.Start(ctx))
	require.NoError(t, s.Await(ctx, "protection", func(p api.Product) bool { return p.Protected && p.Acks == 1 && len(p.Ackers) == 1 }))
	e2e.AwaitHealthy(t, s)
	e2e.AwaitWrites(t, s, epoch)
	master.Kill()
	e2e.AwaitEpoch(t, s, epoch+1)
	e2e.AwaitWrites(t, s, epoch+1) // alone in its turn
	e2e.AssertNothingLost(t, s)
}
