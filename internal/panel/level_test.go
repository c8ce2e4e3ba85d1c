package panel

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// All but the last product are from a watcher that sends no summary.
func TestProductHealthLevelShowsThatAnOperatorIsNeeded(t *testing.T) {
	well := func(change func(*api.Product)) api.Product {
		p := api.Product{Name: "shop", Mode: topology.Auto, Policy: topology.DefaultPolicy(), Protected: true,
			Verdict: topology.Verdict{Rule: "healthy", Action: topology.None}, Readiness: promote.Readiness{{Answer: topology.Yes}},
			Servers: []api.Server{{Server: topology.Server{Name: "db1", Seat: topology.Master}, Up: true, Facts: &api.Facts{}}}}
		change(&p)
		return p
	}
	plan := &promote.Progress{Plan: promote.Plan{Kind: promote.Switchover, From: "db1", Target: "db2", Steps: make([]promote.Step, 3)}}
	for name, c := range map[string]struct {
		product api.Product
		want    summary.Level
		does    string
	}{
		"healthy":              {product: well(func(*api.Product) {}), want: summary.Healthy},
		"no readiness is sent": {product: well(func(p *api.Product) { p.Readiness = nil }), want: summary.Unknown},
		"async by choice": {product: well(func(p *api.Product) { p.Protected, p.Policy.Durability = false, topology.Async }),
			want: summary.Healthy},
		"not protected": {product: well(func(p *api.Product) { p.Protected = false }), want: summary.AtRisk},
		"nobody to promote": {product: well(func(p *api.Product) { p.Readiness, p.NoFailover = nil, "db2 is down" }),
			want: summary.AtRisk},
		"writes stall during a plan": {product: well(func(p *api.Product) { p.Open, p.WritesStalled = plan, true }), want: summary.NeedsYou,
			does: "switchover from db1 to db2: step 1 of 3"},
		"a plan runs": {product: well(func(p *api.Product) { p.Open = plan }), want: summary.InProgress,
			does: "switchover from db1 to db2: step 1 of 3"},
		"a plan takes its time": {product: well(func(p *api.Product) { p.Open, p.Waiting, p.Underway = plan, "copies", true }),
			want: summary.InProgress, does: "switchover from db1 to db2: step 1 of 3, copies"},
		"a plan waits for somebody": {product: well(func(p *api.Product) { p.Open, p.Waiting = plan, "db2 is down" }),
			want: summary.NeedsYou,
			does: "switchover from db1 to db2: step 1 of 3, waiting: db2 is down"},
		"a repair": {product: well(func(p *api.Product) { p.Verdict.Action = topology.Mend }), want: summary.InProgress,
			does: "failoverd repairs it now"},
		"an alert": {product: well(func(p *api.Product) { p.Verdict.Action = topology.Alert }), want: summary.NeedsYou,
			does: "failoverd waits for a person"},
		"a repair that is not done": {product: well(func(p *api.Product) { p.Verdict.Action, p.Would = topology.Mend, "would mend, but" }),
			want: summary.NeedsYou, does: "failoverd would mend, but"},
		"a failover under the brake": {product: well(func(p *api.Product) {
			p.Verdict.Action, p.Summary = topology.Failover, &api.Summary{Do: summary.Task{Needed: true}}
			p.Readiness = promote.Readiness{{Answer: topology.No, Obstacle: promote.ObstacleBrake}}
		}),
			want: summary.NeedsYou, does: "failoverd would fail over, but the brake holds: too many products failed at once, or somebody set it"},
	} {
		t.Run(name, func(t *testing.T) {
			j := headlineOf(c.product)
			assert.Equal(t, c.want.Word(), j.Level.Word())
			assert.Equal(t, c.does, j.Does)
		})
	}
}
