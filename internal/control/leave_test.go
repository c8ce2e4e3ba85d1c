package control_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestProductIsNoLongerManagedAfterItsMasterLeaves(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		guard, ask := requests.Caller{Actor: "db1", Guard: true}, api.LeaveRequest{UUID: apitest.Facts()["db1"].UUID, DryRun: true}
		want := api.LeaveReply{Released: []string{"shop"}, Server: "db1", Master: "db1"}
		leave := func() api.LeaveReply {
			reply, err := s.service.Leave(t.Context(), guard, ask)
			require.NoError(t, err)
			return reply
		}
		_, err := s.service.Leave(t.Context(), guard, api.LeaveRequest{})
		assert.ErrorContains(t, err, "only a watcher")
		assert.Equal(t, want, leave())
		assert.Equal(t, topology.Auto, s.chain().Mode, "after a dry run")

		ask.DryRun = false
		assert.Equal(t, want, leave())
		assert.Equal(t, topology.Observe, s.chain().Mode)
		assert.Equal(t, string(promote.Release), s.latest().What)
		assert.Equal(t, "a host leaves failoverd", s.latest().Why)
		assert.Empty(t, leave().Released)
	})
}

func (s *stopping) leave(server string, dryRun bool) (api.LeaveReply, error) {
	return s.service.Leave(s.t.Context(), requests.Caller{Actor: server, Guard: true},
		api.LeaveRequest{UUID: apitest.Facts()[server].UUID, DryRun: dryRun})
}

func TestReplicaThatLeavesTakesOnlyItselfOut(t *testing.T) {
	for _, name := range []string{"db2", "db3", "db4"} {
		withStops(t, func(t *testing.T, s *stopping) {
			for range 2 {
				reply, err := s.leave(name, false)
				require.NoError(t, err)
				assert.Equal(t, api.LeaveReply{Server: name, Master: "db1", TakenOut: true}, reply)
			}
			server, _ := s.chain().Server(name)
			assert.Equal(t, topology.Maintenance, server.Standing)
			assert.Equal(t, topology.Auto, s.chain().Mode)
			assert.False(t, s.chain().IsAcker(name) || s.chain().Alone())
		})
	}
}

func TestLastAckerLeavesAfterTheMaster(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.down = []string{"db3", "db4"}
		for _, dryRun := range []bool{true, false} {
			_, err := s.leave("db2", dryRun)
			require.Error(t, err)
			assert.Contains(t, requests.AsError(err).Help, `run "failoverd leave" on db1 first`)
		}
		assert.Equal(t, topology.Auto, s.chain().Mode)
		s.down = []string{"db1", "db3", "db4"}
		_, err := s.leave("db2", true)
		require.Error(t, err)
		assert.Contains(t, requests.AsError(err).Help, "on the watchers first", "a master that has left cannot leave again")
		s.down = []string{"db3", "db4"}
		for _, name := range []string{"db1", "db2"} {
			_, err := s.leave(name, false)
			assert.NoError(t, err, name)
		}
	})
}

func TestLeaveOfAnAsyncProductPagesAtOnce(t *testing.T) {
	for _, down := range [][]string{nil, {"db1", "db2", "db3", "db4"}} {
		withStops(t, func(t *testing.T, s *stopping) {
			ended := func() summary.Problems {
				return s.service.Status(t.Context(), api.Filter{}).Products[0].Problems().Of(summary.ProtectionEnded)
			}
			chain := apitest.Shop("shop")
			chain.Policy.Durability, s.down = topology.Async, down
			s.Must(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
			_, err := s.leave("db1", false)
			require.NoError(t, err)
			require.Len(t, ended(), 1)
			assert.True(t, ended()[0].Pages())
			assert.Zero(t, ended()[0].TellAfter())
			assert.Contains(t, ended()[0].Detail, "by db1")

			for _, mode := range []topology.Mode{topology.Auto, topology.Observe} {
				s.Must(journal.Command{Mode: &journal.SetMode{Product: "shop", Mode: mode}})
				assert.Empty(t, ended(), "a person has set the mode %s", mode)
			}
		})
	}
}
