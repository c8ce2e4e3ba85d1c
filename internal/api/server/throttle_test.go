package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

const shopThrottle = "/v1/products/shop/throttle"

type sightings = map[string]topology.Sighting

func TestThrottleCheckReflectsMasterStateAndReplicaLag(t *testing.T) {
	const second = topology.Duration(time.Second)
	for name, c := range map[string]struct {
		query  string
		change func(sightings)
		says   string // empty for 200
	}{
		"a healthy chain":       {change: func(sightings) {}},
		"lag at the default":    {change: func(s sightings) { s["db2"].Facts.Link.Behind = second }},
		"lag above the default": {change: func(s sightings) { s["db2"].Facts.Link.Behind = 2 * second }, says: "db2 is 2s behind"},
		"lag within the limit":  {query: "?lag=5s", change: func(s sightings) { s["db2"].Facts.Link.Behind = 2 * second }},
		"lag over two links": {query: "?lag=5s", says: "db3 is 6s behind",
			change: func(s sightings) { s["db2"].Facts.Link.Behind, s["db3"].Facts.Link.Behind = 3*second, 3*second }},
		"the dump slave lags": {change: func(s sightings) { s["db4"].Facts.Link.Behind = 2 * second }, says: "db4 is 2s behind"},
		"a delayed replica": {
			change: func(s sightings) { s["db3"].Facts.Link.Delay, s["db3"].Facts.Link.Behind = 3600*second, 3600*second }},
		"a stopped applier":          {change: func(s sightings) { s["db3"].Facts.Link.SQL = topology.Off }, says: "not known how far db3"},
		"a replica without a source": {change: func(s sightings) { s["db3"].Facts.Link = nil }, says: "not known how far db3"},
		"a dead replica": {says: "not known how far db3",
			change: func(s sightings) { s["db3"] = topology.Sighting{Server: "db3", Contact: topology.Refused} }},
		"an old probe": {says: "not known how far db3",
			change: func(s sightings) {
				s["db3"] = topology.Sighting{Server: "db3", Contact: topology.Answered, Facts: s["db3"].Facts, FactsAge: 60 * second}
			}},
		"a read-only master": {change: func(s sightings) { s["db1"].Facts.SuperReadOnly = true }, says: "db1 is read-only"},
		"a dead master": {says: "db1 does not answer",
			change: func(s sightings) { s["db1"] = topology.Sighting{Server: "db1", Contact: topology.Refused} }},
		"a master that was not probed": {change: func(s sightings) { delete(s, "db1") }, says: "not known whether db1 is writable"},
	} {
		t.Run(name, func(t *testing.T) {
			b := shop(t)
			views := apitest.HealthyViews("shop")
			for _, v := range views {
				c.change(v.Sightings)
			}
			b.See("shop", views...)
			status := http.StatusOK
			if c.says != "" {
				status = http.StatusServiceUnavailable
			}
			plain, whole := checks(t, b)
			for _, base := range []string{plain, whole} {
				for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
					response, body := request(t, method, base+shopThrottle+c.query, "")
					assert.Equal(t, status, response.StatusCode, "%s: %s", method, body)
					if method != "HEAD" {
						assert.Contains(t, body, c.says)
					}
				}
			}
		})
	}
}

func TestThrottleCheckIgnoresServerInMaintenance(t *testing.T) {
	b := shop(t)
	b.Runs = true
	plain, whole := checks(t, b)
	into[api.PlanReply](t, "POST", whole+"/v1/products/shop/maintenance", `{"server":"db3","reason":"disk"}`)
	views := apitest.HealthyViews("shop")
	for _, v := range views {
		v.Sightings["db3"] = topology.Sighting{Server: "db3", Contact: topology.Refused}
	}
	b.See("shop", views...)
	into[api.Ack](t, "GET", plain+shopThrottle, "")
}

// TestThrottleCheckFailsDuringSwitchoverAndPassesAfterIt asks a watcher that does not lead, and whose journal does not have the switchover.
func TestThrottleCheckFailsDuringSwitchoverAndPassesAfterIt(t *testing.T) {
	leader, other := shop(t), shop(t)
	leader.Settles = true
	_, whole := checks(t, leader)
	other.Self, other.LeaderAPI = "w2", whole
	plain, _ := checks(t, other)
	into[api.PlanReply](t, "POST", whole+"/v1/products/shop/switchover", "{}")
	for p, _ := leader.Product("shop"); p.Open != nil; p, _ = leader.Product("shop") {
		paused := refusal(t, "GET", plain+shopThrottle, "", http.StatusServiceUnavailable)
		assert.Equal(t, api.Throttled, paused.Code)
		assert.Equal(t, "a plan of the kind switchover is open for shop", paused.Message)
		leader.Step("shop", "", 1)
	}
	require.Equal(t, "db2", into[api.InRole](t, "GET", plain+shopServers+"db2/writer", "").Server)
	assert.True(t, into[api.Ack](t, "GET", plain+shopThrottle, "").OK)
	response, _ := request(t, "HEAD", plain+shopThrottle+"?lag=1s", "")
	assert.Equal(t, http.StatusOK, response.StatusCode)

	other.Lose()
	assert.Equal(t, api.NoQuorum, refusal(t, "GET", plain+shopThrottle, "", http.StatusServiceUnavailable).Code)
}

func TestThrottleCheckRefusesBadRequests(t *testing.T) {
	plain, _ := checks(t, shop(t))
	for _, query := range []string{"?lag=1", "?lag=-1s", "?lag=", "?leg=1s"} {
		refusal(t, "GET", plain+shopThrottle+query, "", http.StatusBadRequest)
	}
	refusal(t, "GET", plain+"/v1/products/wiki/throttle", "", http.StatusNotFound)
}
