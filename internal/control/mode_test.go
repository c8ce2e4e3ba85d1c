package control_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestAutoModeIsRefusedForChainThatCannotBeManaged(t *testing.T) {
	l := newLeader()
	set := func(mode topology.Mode) error {
		return l.service.SetMode(t.Context(), requests.Caller{Actor: "ann"}, "shop", api.ModeRequest{Mode: mode})
	}
	views := apitest.HealthyViews("shop")
	for _, v := range views {
		v.Sightings["db1"].Facts.Settings = map[string]string{"gtid_mode": "ON"} // without the semi-sync plugin
	}
	l.See("shop", views...)
	require.NoError(t, set(topology.Observe), "the way out is always open")
	err := set(topology.Auto)
	require.ErrorContains(t, err, "db1")
	assert.Equal(t, api.Refused, requests.AsError(err).Code)
	assert.Equal(t, topology.Observe, l.State().Products["shop"].Chain.Mode)
	l.See("shop", apitest.HealthyViews("shop")...)
	assert.NoError(t, set(topology.Auto))
}

func TestAutoModeIsRefusedWhileTheMasterCascadesOtherwiseThanItsReplicas(t *testing.T) {
	l := newLeader()
	set := func(mode topology.Mode, native string) error {
		views := apitest.HealthyViews("shop")
		for _, v := range views {
			v.Sightings["db1"].Facts.Settings = map[string]string{"innodb_native_foreign_keys": native}
		}
		l.See("shop", views...)
		return l.service.SetMode(t.Context(), requests.Caller{Actor: "ann"}, "shop", api.ModeRequest{Mode: mode})
	}
	require.NoError(t, set(topology.Auto, "OFF"), "a product that is in mode auto stays there")
	require.NoError(t, set(topology.Observe, "OFF"))
	require.ErrorContains(t, set(topology.Auto, "OFF"), "innodb_native_foreign_keys = ON")
	assert.NoError(t, set(topology.Auto, "ON"))
}
