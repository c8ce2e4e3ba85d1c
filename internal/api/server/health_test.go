package server_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestHealthRouteExposesOnlyMonitoringFields(t *testing.T) {
	b, url := serve(t)
	b.Must(journal.Command{Actor: "alice",
		Pause: &journal.SetPause{Product: "shop", Pause: &topology.Pause{Actor: "alice", Reason: "rack move"}}})
	health, status := into[api.Status](t, "GET", url+"/v1/health", ""), into[api.Status](t, "GET", url+"/v1/status", "")
	assert.Equal(t, status.Watchers, health.Watchers)
	p := health.Products[0]
	assert.True(t, p.Protected)
	assert.Equal(t, status.Products[0].Servers[2].LagMs, p.Servers[2].LagMs)
	assert.NotNil(t, status.Products[0].Pause)
	assert.Nil(t, p.Pause)
	assert.Equal(t, status.Products[0].Level(), p.Level())
	assert.Empty(t, p.Summary.Do.Text+p.Summary.Lost.Text)
	assert.Empty(t, p.Servers[0].Host)
	assert.NotEmpty(t, status.Products[0].Servers[0].Facts.Executed)
	assert.Empty(t, p.Servers[0].Facts.Executed)
}
