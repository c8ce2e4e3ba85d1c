package panel

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestZoneLossImpactNamesTheChainsThatWouldStop(t *testing.T) {
	place := func(master, candidate, slave, dump string, change ...func(*api.Product)) api.Product {
		p := api.Product{Policy: topology.DefaultPolicy(), Ackers: []string{"c"}, Acks: 1}
		for _, s := range []topology.Server{{Name: "m", Seat: topology.Master, Zone: master},
			{Name: "c", Seat: topology.Candidate, Zone: candidate},
			{Name: "s", Seat: topology.Slave, Zone: slave}, {Name: "d", Seat: topology.Dump, Zone: dump}} {
			if s.Zone != "" {
				s.Standing = topology.In
				p.Servers = append(p.Servers, api.Server{Server: s})
			}
		}
		for _, one := range change {
			one(&p)
		}
		return p
	}
	async := func(p *api.Product) { p.Policy.Durability, p.Ackers, p.Acks = topology.Async, nil, 0 }
	twoAckers := func(p *api.Product) { p.Ackers = []string{"c", "s"} }
	for name, c := range map[string]struct {
		product api.Product
		want    string
	}{
		"three zones":                      {place("a", "b", "c", "c"), ""},
		"another zone":                     {place("b", "b", "b", "b"), ""},
		"a replica of many":                {place("b", "a", "c", "c"), ""},
		"all in it":                        {place("a", "a", "a", "a"), "master m and all servers that could take over are there"},
		"only the dump slave is elsewhere": {place("a", "a", "a", "b"), "master m and all servers that could take over are there"},
		"master and acker": {place("a", "a", "b", "b"),
			"master m and c, which acknowledges its writes, are there: the last writes would be lost with them"},
		"master and one of two ackers, W is one": {place("a", "a", "b", "b", twoAckers),
			"master m and c, s, which acknowledges its writes, are there: the last writes would be lost with them"},
		"master and its replica, asynchronous": {place("a", "a", "b", "b", async), ""},
		"every replica":                        {place("b", "a", "a", "a"), "all replicas are there: writes to m would wait"},
		"every replica, asynchronous":          {place("b", "a", "a", "a", async), ""},
		"the other of two, which may be alone": {place("b", "a", "", "", func(p *api.Product) { p.Policy.AloneAfter = 1 }), ""},
	} {
		assert.Equal(t, c.want, zoneLossImpact(c.product, "a"), name)
	}
}

func TestMachinesPageShowsHostsWithTheirZones(t *testing.T) {
	w := newWorld(t, "blog", "shop")
	w.backend.See("shop", apitest.LostViews("shop", "db3")...)
	text := words(w.page("/machines"))
	assert.Contains(t, text, "a 1 2 2 25 % every product goes on b 1 0 2 25 % every product goes on c 2 0 4 50 % every product goes on")
	assert.Contains(t, text, "10.0.0.3 c blog db3 :3306 slave replicates 8.4.6 c shop db3 :3306 slave does not answer 8.4.6")
	assert.NotContains(t, words(w.page("/machines?q=10.0.0.1")), "10.0.0.3")
	heard := w.open("/machines", "")
	w.backend.See("shop", apitest.HealthyViews("shop")...)
	c := until(t, heard, "shop db3 :3306 slave replicates")
	assert.NotContains(t, c.html, "10.0.0.1")
}
