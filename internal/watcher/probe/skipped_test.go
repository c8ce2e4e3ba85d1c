package probe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestSkippedTransactionsAreToldFromLateOnes(t *testing.T) {
	set := func(numbers string) gtidset.Set {
		if numbers == "" {
			return gtidset.Set{}
		}
		return gtidset.Must("0a000000-0000-4000-8000-00000000000a:" + numbers)
	}
	type probe struct{ received, executed, applying string }
	gap, idle, later := probe{"1-9", "1-4:6-9", ""}, probe{"1-20", "1-4:6-18", ""}, probe{"1-20", "1-4:6-18", "19"}
	for name, c := range map[string]struct {
		probes   []probe
		link     func(*topology.Link)
		restarts bool // after the first probe
		want     string
	}{
		"skipped":                     {probes: []probe{gap, later, later}, want: "5"},
		"skipped, behind a backlog":   {probes: []probe{{"1-9", "1-4:6", "7"}, gap, later, later}, want: "5"},
		"a restart of the applier":    {probes: []probe{{"1-9", "1-4:6-9", "5"}, idle, idle, idle}},
		"a restart of mysqld":         {probes: []probe{gap, idle, idle, idle}, restarts: true},
		"a worker has not begun yet":  {probes: []probe{gap, later}},
		"a long transaction":          {probes: []probe{gap, later, {"1-20", "1-4:6-18", "5:19"}}},
		"the applier seeks its place": {probes: []probe{gap, gap, {"1-20", "1-4:6-9", ""}}},
		"a later GTID set by hand":    {probes: []probe{gap, gap, {"1-9", "1-4:6-9:30", ""}}},
		"a slow applier":              {probes: []probe{{"1-9", "1:9", ""}, {"1-20", "1-2:9:20", ""}, {"1-20", "1-3:9:20", ""}}},
		"another gap each time":       {probes: []probe{gap, {"1-20", "1-14:16-20", ""}, {"1-30", "1-24:26-30", ""}}},
		"executed in the end":         {probes: []probe{gap, later, later, {"1-20", "1-20", ""}}},
		"a stopped applier":           {probes: []probe{gap, later, later}, link: func(l *topology.Link) { l.SQL = topology.Off }},
		"a delayed applier":           {probes: []probe{gap, later, later}, link: func(l *topology.Link) { l.Delay = 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			var detector skipDetector
			var link *topology.Link
			for i, p := range c.probes {
				link = &topology.Link{SQL: topology.On, Received: set(p.received), Applying: set(p.applying)}
				if c.link != nil {
					c.link(link)
				}
				facts := topology.Facts{Executed: set(p.executed), Link: link}
				if c.restarts && i > 0 {
					facts.Process = "another"
				}
				link = detector.update(&facts, time.Unix(0, 0).Add(time.Duration(i)*skippedAfter/2))
			}
			assert.Equal(t, set(c.want).String(), link.Skipped.String())
		})
	}
}
