package hosts_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestRestoredProductGetsPolicyFromItsBackup(t *testing.T) {
	policy := topology.DefaultPolicy()
	policy.Ackers, policy.Acks, policy.Rebuild = []topology.Seat{topology.Candidate, topology.Slave}, 2, topology.RebuildNever
	policy.DeadAfter, policy.WriteProbe = topology.Duration(7*time.Second), topology.Duration(time.Second)
	e := newEnrolling(t)
	first := e.mustEnroll(e.request("a", "wiki", journal.DatabaseHost))
	by := requests.Caller{Identity: pki.Identity{Key: pki.KeyID(leafOf(t, first.Certificates[pki.RoleGuard]).PublicKey)}}
	_, err := e.service.Hosts.EnrollServer(t.Context(), by, api.EnrollServerRequest{Port: 3306, Policy: &topology.Policy{}})
	require.ErrorContains(t, err, "policy: ")
	settings := map[string]string{"max_connections": "2000"}
	_, err = e.service.Hosts.EnrollServer(t.Context(), by, api.EnrollServerRequest{Port: 3306, Policy: &policy, Settings: settings})
	require.NoError(t, err)
	for acks, name := range []string{"b", "c"} {
		_, err := e.server(e.mustEnroll(e.request(name, "wiki", journal.DatabaseHost)), true)
		require.NoError(t, err)
		want := policy
		want.Acks = acks + 1
		assert.Equal(t, want, e.State().Products["wiki"].Chain.Policy, "with %s", name)
		assert.Equal(t, settings, e.State().Products["wiki"].Chain.Settings, "with %s", name)
	}
}

// found enrolls the first two servers of wiki, and returns its policy. restored is that of a backup, or nil.
func (e enrolling) found(restored *topology.Policy) topology.Policy {
	first := e.mustEnroll(e.request("a", "wiki", journal.DatabaseHost))
	by := requests.Caller{Identity: pki.Identity{Key: pki.KeyID(leafOf(e.T, first.Certificates[pki.RoleGuard]).PublicKey)}}
	_, err := e.service.Hosts.EnrollServer(e.Context(), by, api.EnrollServerRequest{Port: 3306, Policy: restored})
	require.NoError(e, err)
	_, err = e.server(e.mustEnroll(e.request("b", "wiki", journal.DatabaseHost)), true)
	require.NoError(e, err)
	return e.State().Products["wiki"].Chain.Policy
}

func TestNewProductGetsTheDefaultPolicy(t *testing.T) {
	e := newEnrolling(t)
	e.Findings = []api.Finding{{Server: "a", Check: "heartbeat-table", Level: api.LevelError}}
	assert.Equal(t, topology.DefaultPolicy(), e.found(nil), "also while its master lacks the heartbeat table")

	own := topology.DefaultPolicy()
	own.WriteProbe, own.PurgeLogs = 0, false
	assert.Equal(t, own, newEnrolling(t).found(&own), "a restored product")
}
