package promote

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestBinlogRewindCutsOnlyUnacknowledgedTransactions(t *testing.T) {
	all := cases(t)
	healthy := all["healthy/all-well"] // a is the master
	master, _ := healthy.Assess().Facts("a")
	b, _ := healthy.Assess().Facts("b")
	unacknowledged := gtidset.Span(b.UUID, 100, 102)
	held := master.Executed.Union(unacknowledged)
	waits := held.Union(gtidset.Span(master.UUID, 1_000_000, 1_000_001)) // at a
	stop := func(c *topology.Case, name string) {
		c.Views = slices.Clone(c.Views)
		for i, view := range c.Views {
			c.Views[i].Sightings = maps.Clone(view.Sightings)
			c.Views[i].Sightings[name] = topology.Sighting{Contact: topology.Refused}
		}
	}
	away := func(c *topology.Case) { stop(c, "a") }
	dumpHasIt := func(c *topology.Case) { // it executes what it receives, acknowledged or not
		c.Chain.Servers[3].Standing = topology.Quarantined
		c.Views = slices.Clone(c.Views)
		for i, view := range c.Views {
			c.Views[i].Sightings = maps.Clone(view.Sightings)
			dump := view.Sightings["d"]
			if dump.Facts != nil {
				facts := *dump.Facts
				facts.Executed = facts.Executed.Union(unacknowledged)
				dump.Facts = &facts
			}
			c.Views[i].Sightings["d"] = dump
		}
	}
	for name, c := range map[string]struct {
		server string
		change func(*topology.Case)
		open   *Progress
		held   gtidset.Set
		cut    gtidset.Set
		again  bool
		why    string
	}{
		"what nobody acknowledged":            {server: "b", held: held, cut: unacknowledged},
		"what a quarantined server has too":   {server: "b", held: held, cut: unacknowledged, change: dumpHasIt},
		"nothing foreign":                     {server: "b", held: master.Executed, why: "nothing that it could take back"},
		"what only others gave":               {server: "c", held: held, why: "nothing that it could take back"},
		"a replica, while the master is away": {server: "c", held: held, why: "nothing that it could take back", change: away},
		"an old master, while the new one is away": {server: "b", held: held, again: true,
			why: "does not say what the chain holds", change: away},
		"the master, while a heir is there": {server: "a", held: waits, again: true, why: "still the master"},
		"the master, alone": {server: "a", held: waits, why: "no other server can take over",
			change: func(c *topology.Case) { c.Chain.Servers = c.Chain.Servers[:1] }},
		"a failover is under way": {server: "b", held: held, again: true, why: "failover to b is under way",
			open: &Progress{Plan: Plan{Kind: Failover, Target: "b", Steps: []Step{{}}}}},
		"a product that is observed": {server: "b", held: held, why: "mode is observe",
			change: func(c *topology.Case) { c.Chain.Mode = topology.Observe }},
		"commits that wait for nobody": {server: "b", held: held, why: "wait for no acknowledgement",
			change: func(c *topology.Case) { c.Chain.Policy.Durability = topology.Async }},
		"it was seen to be committed": {server: "b", held: held, why: "was seen to have committed",
			change: func(c *topology.Case) { c.Chain.HighWater = gtidset.Span(b.UUID, 100, 100) }},
		"a server that still answers": {server: "b", held: held, again: true, why: "still answers",
			change: func(c *topology.Case) { c.Views = healthy.Views }},
		"a quarantined server": {server: "b", held: held, why: "is quarantined",
			change: func(c *topology.Case) { c.Chain.Servers[1].Standing = topology.Quarantined }},
		"the same GTIDs with another content": {server: "b", held: held, why: "another content",
			change: func(c *topology.Case) { c.Chain.Servers[1].ReusedGTIDs = unacknowledged }},
	} {
		t.Run(name, func(t *testing.T) {
			live := healthy
			live.Chain.Servers = append([]topology.Server(nil), healthy.Chain.Servers...)
			if c.server == "b" {
				stop(&live, "b")
			}
			if c.change != nil {
				c.change(&live)
			}
			got := ForRewind(live, c.open, c.server, c.held)
			assert.Equal(t, c.cut.String(), got.Cut.String(), got.Why)
			assert.Equal(t, c.again, got.Again, got.Why)
			assert.Contains(t, got.Why, c.why)
		})
	}
}
