package control_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestProductIsNoLongerManagedAfterItsServerLeaves(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		guard, ask := control.Caller{Actor: "db3", Guard: true}, api.LeaveRequest{UUID: apitest.Facts()["db3"].UUID, DryRun: true}
		want := api.LeaveReply{Released: []string{"shop"}, Server: "db3", Master: "db1"}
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
		assert.Empty(t, leave().Released)
	})
}
