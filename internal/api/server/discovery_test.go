package server_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
)

func TestPrometheusDiscoveryListsEveryServer(t *testing.T) {
	b, url := serve(t)
	found := into[[]api.Targets](t, "GET", url+"/v1/discovery/prometheus", "")
	if assert.Len(t, found, 4) {
		assert.Equal(t, api.Targets{Targets: []string{"10.0.0.1:9104"},
			Labels: map[string]string{"product": "shop", "server": "db1", "seat": "master", "zone": "a", "version": "8.4.6"}}, found[0])
	}
	b.AddShop("wiki")
	assert.Len(t, into[[]api.Targets](t, "GET", url+"/v1/discovery/prometheus", ""), 8)
	found = into[[]api.Targets](t, "GET", url+"/v1/discovery/prometheus?product=wiki&port=9105", "")
	assert.Len(t, found, 4)
	assert.Equal(t, []string{"10.0.0.1:9105"}, found[0].Targets)
	assert.Equal(t, []api.Targets{{Targets: []string{"127.0.0.1:7480"}, Labels: map[string]string{"watcher": "w1"}},
		{Targets: []string{"127.0.0.2:7480"}, Labels: map[string]string{"watcher": "w2"}}},
		into[[]api.Targets](t, "GET", url+"/v1/discovery/prometheus?of=watchers", ""), "the address of w3 is not known yet")
	for _, wrong := range []string{"port=x", "port=0", "port=70000", "of=disks", "prot=9105"} {
		refusal(t, "GET", url+"/v1/discovery/prometheus?"+wrong, "", 400)
	}
	refusal(t, "GET", url+"/v1/discovery/prometheus?product=none", "", 404)
}
