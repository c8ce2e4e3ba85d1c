package server_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestServerDetailsAreReturnedEvenIfItsSessionsCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := apitest.New()
		b.AddShop("shop")
		var reads atomic.Int32
		watcher := memnet.NewServer(t, apitest.NewHandler(b, apitest.Options{
			Activity: func(context.Context, topology.Server, time.Duration) (topology.Activity, error) {
				reads.Add(1)
				<-t.Context().Done()
				return topology.Activity{}, nil
			}}))
		url := watcher.URL + "/v1/products/"

		details := into[api.ServerDetails](t, "GET", url+"shop/servers/db3", "")
		assert.True(t, details.Probe.Current)
		assert.Equal(t, "3e11fa47-71ca-11e1-9e33-c80aa9429561:994-1000", details.Probe.Unapplied)
		assert.Nil(t, details.Activity.AgeMs, "there is no reading")

		views := apitest.HealthyViews("shop")
		for _, v := range views { // it answers pings, and its probes hang
			v.Sightings["db2"] = topology.Sighting{Contact: topology.Answered, Facts: v.Sightings["db2"].Facts,
				FactsAge: topology.Duration(time.Minute)}
		}
		b.See("shop", views...)
		details = into[api.ServerDetails](t, "GET", url+"shop/servers/db2", "")
		assert.False(t, details.Probe.Current)
		assert.EqualValues(t, 60_000, details.Probe.AgeMs)
		assert.Contains(t, details.Activity.Problem, "has not answered a status probe")
		assert.EqualValues(t, 1, reads.Load())

		assert.Equal(t, "there is db1, db2, db3, db4", refusal(t, "GET", url+"shop/servers/db9", "", http.StatusNotFound).Help)
		refusal(t, "GET", url+"nope/trends", "", http.StatusNotFound)
	})
}
