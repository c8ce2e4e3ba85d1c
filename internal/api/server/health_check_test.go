package server_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/server"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

const shopServers = "/v1/products/shop/servers/"

// checks starts the plain listener of a watcher over this backend, and its API.
func checks(t *testing.T, b *apitest.Backend) (plain, whole string) {
	t.Helper()
	a := apitest.NewHandler(b, apitest.Options{Now: b.Now, Peers: http.DefaultClient})
	all, listener := httptest.NewServer(a), httptest.NewUnstartedServer(nil)
	listener.Config = server.NewForChecks(listener.Listener.Addr().String(), a, hclog.NewNullLogger())
	listener.Start()
	t.Cleanup(all.Close)
	t.Cleanup(listener.Close)
	return listener.URL, all.URL
}

func shop(t *testing.T) *apitest.Backend {
	t.Helper()
	b := apitest.New()
	b.AddShop("shop")
	return b
}

func TestHealthChecksIdentifyWriterAndReaders(t *testing.T) {
	plain, whole := checks(t, shop(t))
	for path, says := range map[string]string{
		"db1/writer":              "",
		"10.0.0.1/writer":         "",
		"10.0.0.1:3306/writer":    "",
		"db2/writer":              "db2 is not the writer of shop: db1 is",
		"db2/reader":              "",
		"db3/reader":              "",
		"db3/reader?zone=c":       "",
		"db3/reader?lag=5s":       "",
		"db3/reader?zone=a":       `db3 is in zone \"c\"`,
		"db1/reader":              "db1 is the writer",
		"db4/reader":              "dump slave",
		"db2/reader?lag=5s&zon=a": "",
	} {
		status := http.StatusOK
		if says != "" {
			status = http.StatusServiceUnavailable
		}
		if strings.Contains(path, "zon=") {
			status, says = http.StatusBadRequest, `there is no parameter \"zon\"`
		}
		for _, base := range []string{plain, whole} {
			for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
				response, body := request(t, method, base+shopServers+path, "")
				assert.Equal(t, status, response.StatusCode, "%s %s: %s", method, path, body)
				if method != "HEAD" {
					assert.Contains(t, body, says, path)
				}
			}
		}
	}
	answer := into[api.InRole](t, "GET", plain+shopServers+"10.0.0.1/writer", "")
	assert.Equal(t, api.InRole{Product: "shop", Server: "db1", Role: "writer", Epoch: 1, Text: "db1 is the writer of shop"}, answer)
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db9/writer", "", http.StatusNotFound).Help, "db1, db2, db3, db4")
	refusal(t, "GET", plain+"/v1/products/wiki/servers/db1/writer", "", http.StatusNotFound)
	refusal(t, "GET", plain+shopServers+"db2/reader?lag=5", "", http.StatusBadRequest)
}

func TestPlainListenerServesOnlyHealthChecks(t *testing.T) {
	b := shop(t)
	plain, _ := checks(t, b)
	for _, path := range []string{"/v1/status", "/metrics", "/v1/config", "/v1/products/shop/explain", "/"} {
		refusal(t, "GET", plain+path, "", http.StatusNotFound)
	}
	refusal(t, "POST", plain+"/v1/products/shop/switchover", "{}", http.StatusNotFound)
	refusal(t, "POST", plain+shopServers+"db1/writer", "{}", http.StatusNotFound)
	into[api.Ack](t, "GET", plain+"/livez", "")
	into[api.Ack](t, "GET", plain+"/readyz", "")
	response, _ := request(t, "GET", plain+shopServers+"db1/writer", "", "Host", "w1.example.net")
	assert.Equal(t, http.StatusOK, response.StatusCode, "any name may lead here")
}

// TestWriterCheckFailsEverywhereDuringPromotion walks through a switchover: the old master is the writer until it may have been
// closed, the new one from when the journal says so.
func TestWriterCheckFailsEverywhereDuringPromotion(t *testing.T) {
	b := shop(t)
	b.Settles = true
	plain, whole := checks(t, b)
	writers := func() (who []string) {
		for _, name := range []string{"db1", "db2", "db3", "db4"} {
			if response, _ := request(t, "GET", plain+shopServers+name+"/writer", ""); response.StatusCode == http.StatusOK {
				who = append(who, name)
			}
		}
		return who
	}
	into[api.PlanReply](t, "POST", whole+"/v1/products/shop/switchover", "{}")
	for {
		p, _ := b.Product("shop")
		if p.Open == nil {
			break
		}
		step := p.Open.Steps()[p.Open.Next]
		switch {
		case step.Goal == promote.Closed, step.Goal == promote.Writable && step.Server == "db2":
			assert.Empty(t, writers(), step)
		case p.Open.Opened():
			assert.Equal(t, []string{"db2"}, writers(), step)
		default:
			assert.Equal(t, []string{"db1"}, writers(), step)
		}
		b.Step("shop", "", 1)
	}
	assert.Equal(t, []string{"db2"}, writers())
}

func TestWriterCheckFailsForMasterThatTakesNoWrites(t *testing.T) {
	b := shop(t)
	plain, _ := checks(t, b)
	views := apitest.HealthyViews("shop")
	for _, v := range views {
		v.Sightings["db1"].Facts.SuperReadOnly = true
	}
	b.See("shop", views...)
	assert.Equal(t, "db1 is read-only", refusal(t, "GET", plain+shopServers+"db1/writer", "", 503).Message)
	b.See("shop", apitest.DeadMasterViews("shop")...)
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db1/writer", "", 503).Message,
		"db1 does not answer: refusing connections from 3 of 3 watchers")
	one := apitest.HealthyViews("shop")
	one[0].Sightings["db1"] = topology.Sighting{Server: "db1", Contact: topology.Silent, Unanswered: topology.Duration(time.Minute)}
	b.See("shop", one...)
	into[api.InRole](t, "GET", plain+shopServers+"db1/writer", "") // one watcher's network is no reason
}

func TestReaderCheckFailsForLaggingReplica(t *testing.T) {
	b := shop(t)
	plain, _ := checks(t, b)
	see := func(change func(db2, db3 *topology.Link)) {
		views := apitest.HealthyViews("shop")
		for _, v := range views {
			change(v.Sightings["db2"].Facts.Link, v.Sightings["db3"].Facts.Link)
		}
		b.See("shop", views...)
	}
	see(func(db2, _ *topology.Link) { db2.Behind = topology.Duration(4 * time.Second) })
	into[api.InRole](t, "GET", plain+shopServers+"db3/reader?lag=5s", "")
	see(func(db2, db3 *topology.Link) { db2.Behind, db3.Behind = 4e9, 2e9 })
	assert.Equal(t, "db3 is 6s behind", refusal(t, "GET", plain+shopServers+"db3/reader?lag=5s", "", 503).Message,
		"what its source lacks, it lacks too")
	into[api.InRole](t, "GET", plain+shopServers+"db3/reader", "")
	see(func(_, db3 *topology.Link) { db3.IO, db3.Silence = topology.Connecting, topology.Duration(time.Hour) })
	assert.Equal(t, "db3 is 1h0m0s behind", refusal(t, "GET", plain+shopServers+"db3/reader?lag=5s", "", 503).Message)
	see(func(db2, _ *topology.Link) { db2.SQL = topology.Off })
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db3/reader?lag=5s", "", 503).Message, "not known")
	see(func(_, _ *topology.Link) {})
	b.Must(journal.Command{Stale: &journal.SetStaleReplicas{Product: "shop", Servers: []string{"db3"}}})
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db3/reader", "", 503).Message, "too far behind")
}

// TestNonLeaderRelaysHealthChecksToLeader has a second watcher whose journal is old: it takes db1 for the master.
func TestNonLeaderRelaysHealthChecksToLeader(t *testing.T) {
	leader, other := shop(t), shop(t)
	leader.Settles, leader.Runs = true, true
	_, whole := checks(t, leader)
	into[api.PlanReply](t, "POST", whole+"/v1/products/shop/switchover", "{}")
	other.Self, other.LeaderAPI = "w2", whole
	plain, second := checks(t, other)
	assert.Equal(t, "db2", into[api.InRole](t, "GET", plain+shopServers+"db2/writer", "").Server)
	assert.Equal(t, "db1 is not the writer of shop: db2 is", refusal(t, "GET", plain+shopServers+"db1/writer", "", 503).Message)
	into[api.InRole](t, "OPTIONS", plain+shopServers+"db1/reader?zone=a&lag=1m", "")

	leader.ConfirmError = api.ErrNoQuorum
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db2/writer", "", 503).Message, "w1 cannot confirm that it still leads")
	leader.Self, leader.LeaderAPI = "w1", second // each takes the other for the leader
	leader.LeaderID = "w2"
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db2/writer", "", 503).Message,
		"w1 does not lead and cannot know who has which role: w2 leads")
	other.LeaderAPI = "http://127.0.0.1:1"
	assert.Contains(t, refusal(t, "GET", plain+shopServers+"db1/writer", "", 503).Message, "w1 leads and does not answer")
	other.Lose()
	for _, role := range []string{"writer", "reader"} {
		lost := refusal(t, "GET", plain+shopServers+"db1/"+role, "", 503)
		assert.Equal(t, api.NoQuorum, lost.Code)
		assert.Contains(t, lost.Message, "no watcher leads at the moment")
	}
}

func TestHealthChecksNeedCertificateOnAPIPort(t *testing.T) {
	_, whole := checks(t, shop(t))
	response, body := request(t, "GET", whole+shopServers+"db1/writer", "", "Host", "w1.example.net")
	require.Equal(t, http.StatusForbidden, response.StatusCode, body)
}
