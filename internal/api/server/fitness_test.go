package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// seeChanged lets all watchers see the views of shop with one server changed.
func seeChanged(b *apitest.Backend, views []topology.View, server string, change func(*topology.Sighting)) {
	for _, v := range views {
		s := v.Sightings[server]
		change(&s)
		v.Sightings[server] = s
	}
	b.See("shop", views...)
}

func TestReplicaWithReplicationFilterIsReportedAndFailsReaderCheck(t *testing.T) {
	b, url := serve(t)
	filter := []string{"REPLICATE_IGNORE_DB secret"}
	seeChanged(b, apitest.HealthyViews("shop"), "db2", func(s *topology.Sighting) { s.Facts.Partial = filter })
	p := into[api.Status](t, "GET", url+"/v1/status", "").Products[0]
	assert.False(t, p.Protected)
	assert.Equal(t, "db1", p.Servers[2].Source, "nobody is told to follow db2")
	require.NotEmpty(t, p.Servers[1].Unmet)
	assert.Equal(t, "filters", p.Servers[1].Unmet[0].Requirement)
	assert.NotEmpty(t, into[api.Explanation](t, "GET", url+"/v1/products/shop/explain", "").Unmet["db3"], "it replicates from db2")
	_, metrics := request(t, "GET", url+"/metrics", "")
	assert.Contains(t, metrics, `failoverd_requirement_unmet{product="shop",requirement="filters",server="db2"} 1`)
	for _, server := range []string{"db2", "db3"} {
		assert.NotContains(t, refusal(t, "GET", url+shopServers+server+"/reader", "", http.StatusServiceUnavailable).Message, "secret")
	}
}

func TestSemiSyncReplicaOutsideInventoryMakesProductUnprotected(t *testing.T) {
	b, url := serve(t)
	seeChanged(b, apitest.HealthyViews("shop"), "db1", func(s *topology.Sighting) {
		s.Facts.Replicas = []topology.Replica{{Host: "10.0.9.1", SemiSync: true}, {Host: "10.0.9.2"}}
	})
	p := into[api.Status](t, "GET", url+"/v1/status", "").Products[0]
	assert.False(t, p.Protected)
	assert.Contains(t, p.ProtectedWhy, "10.0.9.1")
	_, metrics := request(t, "GET", url+"/metrics", "")
	assert.Contains(t, metrics, `failoverd_warnings{check="outside-replica",product="shop"} 2`)
}

func TestStalledWritesAreShownWhileAPlanIsRunning(t *testing.T) {
	for name, lost := range map[string][]string{"a rescue is due": {"db2"}, "no server is left": {"db2", "db3", "db4"}} {
		b, url := serve(t)
		b.Must(journal.Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Reform, Epoch: 1, Steps: make([]promote.Step, 1)}})
		seeChanged(b, apitest.LostViews("shop", lost...), "db1", func(s *topology.Sighting) {
			s.Stalled, s.Facts.Source.Waiting, s.Facts.Source.Clients = topology.Duration(11*time.Second), 3, 0
		})
		for _, path := range []string{"/v1/status", "/v1/health"} {
			assert.True(t, into[api.Status](t, "GET", url+path, "").Products[0].WritesStalled, "%s: %s", name, path)
		}
	}
}
