package control_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const guardedUUID = "11111111-0000-4000-8000-000000000000"

// guarded is a leader and the guard of its master.
type guarded struct {
	*leader
	t      *testing.T
	master topology.Server
	back   bool // the master answers the watchers
}

func (g *guarded) Live(ctx context.Context, product string, look bool) (requests.Live, error) {
	live, err := g.Backend.Live(ctx, product, look)
	for _, view := range live.Case.Views {
		view.Sightings["db1"] = topology.Sighting{Contact: topology.Silent, Unanswered: topology.Duration(time.Second)}
		if g.back {
			view.Sightings["db1"] = topology.Sighting{Contact: topology.Answered}
		}
	}
	return live, err
}

// withGuard runs a test in which the guard has just polled.
func withGuard(t *testing.T, test func(*testing.T, *guarded)) {
	synctest.Test(t, func(t *testing.T) {
		g := &guarded{leader: newLeader(), t: t}
		g.service = control.New(g, control.Config{Clock: requests.WallClock(time.Now)})
		g.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "shop", UUIDs: map[string]string{"db1": guardedUUID}}})
		g.master, _ = g.State().Products["shop"].Chain.Server("db1")
		require.False(t, g.poll(api.GuardRequest{}))
		test(t, g)
	})
}

// poll says whether the guard is told to kill.
func (g *guarded) poll(ask api.GuardRequest) bool {
	ask.UUID = guardedUUID
	reply, err := g.service.PollGuard(g.t.Context(), requests.Caller{Actor: "db1", Guard: true}, ask)
	return err == nil && reply.End
}

// kill returns when the order stands.
func (g *guarded) kill() <-chan error {
	result := make(chan error, 1)
	go func() { result <- g.service.Guards.Kill(g.t.Context(), g.master, "it is frozen") }()
	synctest.Wait()
	return result
}

func TestMysqldKillFailsAtOnceWhenGuardReportsFailure(t *testing.T) {
	withGuard(t, func(t *testing.T, g *guarded) {
		began, result := time.Now(), g.kill()
		require.True(t, g.poll(api.GuardRequest{}))
		require.True(t, g.poll(api.GuardRequest{Confirm: true}))
		go g.poll(api.GuardRequest{Failed: "mysqld shuts down"})
		assert.EqualError(t, <-result, "the guard of db1 did not kill mysqld: mysqld shuts down")
		assert.Zero(t, time.Since(began))
	})
}

func TestMysqldKillIgnoresGuardReportOfEarlierKill(t *testing.T) {
	withGuard(t, func(t *testing.T, g *guarded) {
		result := g.kill()
		assert.True(t, g.poll(api.GuardRequest{Ended: true}), "the order stands")
		assert.ErrorContains(t, <-result, "was not killed")
		assert.False(t, g.poll(api.GuardRequest{Confirm: true}), "the order ends with the step")
	})
}

func TestDeposedLeaderDoesNotConfirmMysqldKill(t *testing.T) {
	withGuard(t, func(t *testing.T, g *guarded) {
		result := g.kill()
		require.True(t, g.poll(api.GuardRequest{}))
		g.ConfirmError = api.ErrNoQuorum
		assert.False(t, g.poll(api.GuardRequest{Confirm: true}))
		assert.ErrorContains(t, <-result, "was not killed")
	})
}

func TestMysqldKillWaitsForDisconnectedGuardOnlyOnReplica(t *testing.T) {
	withGuard(t, func(t *testing.T, g *guarded) {
		chain := g.State().Products["shop"].Chain
		assert.Equal(t, []string{"db1"}, g.service.Guards.Guarded(chain))
		<-time.After(time.Minute)
		assert.Empty(t, g.service.Guards.Guarded(chain), "a failover must not wait")
		assert.ErrorContains(t, <-g.kill(), "no guard")

		chain = chain.Promoted("db2", topology.Out, "")
		g.master, _ = chain.Server("db1")
		assert.Equal(t, []string{"db1"}, g.service.Guards.Guarded(chain))
		result := g.kill()
		<-time.After(2 * time.Second) // the partition has just ended
		require.True(t, g.poll(api.GuardRequest{}))
		require.True(t, g.poll(api.GuardRequest{Confirm: true}))
		assert.False(t, g.poll(api.GuardRequest{Ended: true}))
		assert.NoError(t, <-result)
	})
}

func TestMasterThatAnswersAgainIsNotKilled(t *testing.T) {
	withGuard(t, func(t *testing.T, g *guarded) {
		result := g.kill()
		reply, err := g.service.PollGuard(t.Context(), requests.Caller{Actor: "db1", Guard: true},
			api.GuardRequest{UUID: guardedUUID, Confirm: true})
		require.NoError(t, err)
		assert.True(t, reply.End && reply.IfFrozen, "the guard probes too")
		g.back = true
		assert.False(t, g.poll(api.GuardRequest{Confirm: true}))
		assert.ErrorContains(t, <-result, "db1 answers again")
	})
}
