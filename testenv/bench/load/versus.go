package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/stage"
)

// round is one measurement of each of the three systems.
type round struct {
	failoverd, group outage
	semiSync         rates
}

func (r round) outageRatio() float64 {
	return r.failoverd.stopped.Seconds() / r.group.stopped.Seconds()
}

func (r round) seenRatio() float64 { return r.failoverd.seen / r.semiSync.master }

func (r round) rateRatio() float64 { return r.failoverd.sustained / r.semiSync.sustained }

// versusLoads are the rows of versus, in which each layout has its own servers.
var versusLoads = map[layout][]string{coreEach: {"write-only", "inserts", "hot-rows"}, sharedCores: {"write-only"}}

// versus holds a product with the default policy against two yardsticks: how long tuned Group Replication stops writes when its primary
// dies, and the rate of plain semi-sync.
func (b *bench) versus(ctx context.Context) error {
	for _, l := range []layout{coreEach, sharedCores} {
		var loads []load
		for _, workload := range versusLoads[l] {
			if row := (load{workload: workload, clients: fullLoad.clients, layout: l}); b.only.MatchString(versusRow(row)) {
				loads = append(loads, row)
			}
		}
		if len(loads) == 0 {
			continue
		}
		if err := b.versusIn(ctx, l, loads); err != nil {
			return err
		}
	}
	return nil
}

func versusRow(l load) string { return fmt.Sprintf("versus/%s/%s", l.layout, l.workload) }

// versusIn measures the loads of one layout. With a core each, the chain has three servers, as the group does.
func (b *bench) versusIn(ctx context.Context, l layout, loads []load) (err error) {
	servers := testenv.DefaultServers()
	if l == coreEach {
		servers = servers[:3]
	}
	d, err := b.deployWith(ctx, stage.Options{Webs: 1, Chain: testenv.Options{Servers: servers}}, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	g, err := b.newGroup(ctx, tunedGroup, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	// The first comparison begins at once, and the next one a week later.
	if err := d.awaitSlowly(ctx, "the first comparison", func(p api.Product) bool { return p.Verification != nil }); err != nil {
		return err
	}
	for _, row := range loads {
		rounds, err := b.versusRounds(ctx, d, g, row)
		if err := errors.Join(err, printRounds(versusRow(row), rounds)); err != nil {
			return err
		}
	}
	return nil
}

// versusRounds measures one load. Every second round has the reverse order, for the speed of a machine drifts.
func (b *bench) versusRounds(ctx context.Context, d *deployment, g *group, l load) (rounds []round, err error) {
	death := event{load: l, warm: b.saturate, do: killMaster, promotions: 1, predicted: true}
	// The yardsticks need less time. A shorter load leaves the group less to execute, and a sustained rate counts the lag of any length.
	short := *b
	short.burst, short.warm = b.saturate/2, b.saturate/4
	var r round
	turns := []func() error{
		func() (err error) { r.semiSync, err = short.plainRates(ctx, d, l); return err },
		func() (err error) {
			if r.failoverd, err = b.happen(ctx, d, death); err == nil {
				_, _, err = d.settle(ctx) // else the repairs would take the next system's processor time
			}
			return err
		},
		func() (err error) {
			d.Webs[0].Server.Freeze()
			defer d.Webs[0].Server.Thaw()
			r.group, err = short.groupOutage(ctx, g, l, killMember)
			return err
		},
	}
	for len(rounds) < b.runs {
		began := time.Now()
		for _, turn := range turns {
			if err := turn(); err != nil {
				return rounds, fmt.Errorf("%s, round %d: %w", versusRow(l), len(rounds)+1, err)
			}
		}
		rounds = append(rounds, r)
		harness.Sayf("%s, round %d: %.2f of the group's outage, %.2f of semi-sync's rate; it took %s", versusRow(l), len(rounds),
			r.outageRatio(), r.seenRatio(), time.Since(began).Round(time.Second))
		slices.Reverse(turns)
	}
	return rounds, nil
}

// plainRates measures the deployment's servers without failoverd. The web server writes, as it does beside failoverd.
func (b *bench) plainRates(ctx context.Context, d *deployment, l load) (r rates, err error) {
	master, replicas, err := d.settle(ctx)
	if err != nil {
		return r, err
	}
	err = d.without(func() error {
		undo, err := l.layout.arrange(ctx, d.castOf(master, replicas))
		if err == nil {
			r, err = b.measureAs(ctx, master, replicas[:1], setting{l, true, 0})
		}
		return errors.Join(err, undo(), level(ctx, master, replicas))
	})
	return r, err
}

// printRounds fails when a write was lost.
func printRounds(name string, rounds []round) (err error) {
	if len(rounds) == 0 {
		return nil
	}
	columns := []struct {
		title, format string
		of            func(round) float64
	}{
		{"failoverd stops writes for, ms", "%.0f", func(r round) float64 { return r.failoverd.stopped.Seconds() * 1000 }},
		{"predicted", "%.0f", func(r round) float64 { return r.failoverd.predicted.Seconds() * 1000 }},
		{"tuned Group Replication", "%.0f", func(r round) float64 { return r.group.stopped.Seconds() * 1000 }},
		{"ratio", "%.2f", round.outageRatio},
		{"failoverd's clients see, transactions/s", "%.0f", func(r round) float64 { return r.failoverd.seen }},
		{"plain semi-sync's", "%.0f", func(r round) float64 { return r.semiSync.master }},
		{"ratio", "%.2f", round.seenRatio},
		{"failoverd sustains, transactions/s", "%.0f", func(r round) float64 { return r.failoverd.sustained }},
		{"plain semi-sync", "%.0f", func(r round) float64 { return r.semiSync.sustained }},
		{"ratio", "%.2f", round.rateRatio},
	}
	header := name + ", round"
	for _, c := range columns {
		header += " | " + c.title
	}
	t := harness.NewTable(header)
	row := func(cells string, over []round) {
		for _, c := range columns {
			cells += fmt.Sprintf(" | "+c.format, harness.Median(over, c.of))
		}
		t.Rowf("%s", cells)
	}
	for i, r := range rounds {
		row(fmt.Sprint(i+1), rounds[i:i+1])
		if r.failoverd.lost+r.group.lost > 0 {
			err = errors.Join(err, fmt.Errorf("%s, round %d: failoverd lost %d acknowledged writes, and the group %d", name, i+1,
				r.failoverd.lost, r.group.lost))
		}
	}
	row("median", rounds)
	fmt.Print(t)
	return err
}
