package control_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestProductGetsThePolicyOfItsBackup(t *testing.T) {
	policy := topology.DefaultPolicy()
	policy.Ackers, policy.Acks, policy.Rebuild = []topology.Seat{topology.Candidate, topology.Slave}, 2, topology.RebuildNever
	policy.DeadAfter, policy.WriteProbe = topology.Duration(7*time.Second), topology.Duration(time.Second)
	e := newEnrolling(t)
	first := e.mustEnroll(e.request("a", "wiki", journal.DatabaseHost))
	by := control.Caller{Identity: pki.Identity{Key: pki.KeyID(leafOf(t, first.Certificates[pki.RoleGuard]).PublicKey)}}
	_, err := e.service.EnrollServer(t.Context(), by, api.EnrollServerRequest{Port: 3306, Policy: &topology.Policy{}})
	require.ErrorContains(t, err, "policy: ")
	_, err = e.service.EnrollServer(t.Context(), by, api.EnrollServerRequest{Port: 3306, Policy: &policy})
	require.NoError(t, err)
	for acks, name := range []string{"b", "c"} {
		_, err := e.server(e.mustEnroll(e.request(name, "wiki", journal.DatabaseHost)), true)
		require.NoError(t, err)
		want := policy
		want.Acks = acks + 1
		assert.Equal(t, want, e.State().Products["wiki"].Chain.Policy, "with %s", name)
	}
}
