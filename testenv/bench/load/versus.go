package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// round is one measurement of each of the three systems.
type round struct {
	failoverd, group outage
	semiSync         rates
}

func (r round) outageRatio() float64 {
	return r.failoverd.stopped.Seconds() / r.group.stopped.Seconds()
}

func (r round) rateRatio() float64 { return r.failoverd.sustained / r.semiSync.sustained }

// versus holds a product of "failoverd init" against two yardsticks: how long tuned Group Replication stops writes when its primary dies,
// and the rate that plain semi-sync sustains. Every second round has the reverse order, for the speed of a machine drifts.
func (b *bench) versus(ctx context.Context) (err error) {
	if !b.only.MatchString("versus") {
		return nil
	}
	d, err := b.deploy(ctx, 1, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	g, err := b.newGroup(ctx, tunedGroup, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	death := event{policy: keysOf(topology.DefaultPolicy()), warm: b.saturate, do: killMaster, promotions: 1, predicted: true}
	if err := d.govern(ctx, death.policy...); err != nil {
		return err
	}
	// The first comparison begins at once, and the next one a week later.
	if err := d.awaitSlowly(ctx, "the first comparison", func(p api.Product) bool { return p.Verification != nil }); err != nil {
		return err
	}
	// The yardsticks need less time. A shorter load leaves the group less to execute, and a sustained rate counts the lag of any length.
	short := *b
	short.burst, short.warm = b.saturate/2, b.saturate/4
	var r round
	turns := []func() error{
		func() (err error) { r.semiSync, err = short.plainRates(ctx, d); return err },
		func() (err error) {
			if r.failoverd, err = b.happen(ctx, d, death); err == nil {
				_, _, err = d.settle(ctx) // else the repairs would take the next system's processor time
			}
			return err
		},
		func() (err error) {
			d.Webs[0].Server.Freeze()
			defer d.Webs[0].Server.Thaw()
			r.group, err = short.groupOutage(ctx, g, killMember)
			return err
		},
	}
	var rounds []round
	for len(rounds) < b.runs {
		began := time.Now()
		for _, turn := range turns {
			if err := turn(); err != nil {
				return errors.Join(fmt.Errorf("versus, round %d: %w", len(rounds)+1, err), printRounds(rounds))
			}
		}
		rounds = append(rounds, r)
		harness.Sayf("versus, round %d: %.2f of the group's outage, %.2f of semi-sync's rate; it took %s", len(rounds),
			r.outageRatio(), r.rateRatio(), time.Since(began).Round(time.Second))
		slices.Reverse(turns)
	}
	return printRounds(rounds)
}

// keysOf returns the lines of the inventory that give a product this policy.
func keysOf(policy topology.Policy) (keys []string) {
	for line := range strings.Lines(inventory.Print([]topology.Chain{{Product: "any", Policy: policy}})) {
		if key, indented := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "    "); indented && key != "servers:" {
			keys = append(keys, key)
		}
	}
	return keys
}

// plainRates measures the deployment's servers without failoverd. The web server writes, as it does beside failoverd.
func (b *bench) plainRates(ctx context.Context, d *deployment) (r rates, err error) {
	master, replicas, err := d.settle(ctx)
	if err != nil {
		return r, err
	}
	err = d.without(func() (err error) {
		r, err = b.measureAs(ctx, master, replicas, setting{fullLoad, true, 0})
		return err
	})
	return r, err
}

// commits counts the server's COMMIT statements. Only sysbench sends them: the web server and the write probes use autocommit.
func commits(ctx context.Context, s *testenv.Server) (n float64, err error) {
	var name string
	err = s.DB().QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Com\\_commit'").Scan(&name, &n)
	return n, err
}

// printRounds fails when a write was lost.
func printRounds(rounds []round) (err error) {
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
		{"ratio", "%.2f", func(r round) float64 { return r.failoverd.seen / r.semiSync.master }},
		{"failoverd sustains, transactions/s", "%.0f", func(r round) float64 { return r.failoverd.sustained }},
		{"plain semi-sync", "%.0f", func(r round) float64 { return r.semiSync.sustained }},
		{"ratio", "%.2f", round.rateRatio},
	}
	header := "round"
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
			err = errors.Join(err, fmt.Errorf("versus, round %d: failoverd lost %d acknowledged writes, and the group %d", i+1, r.failoverd.lost,
				r.group.lost))
		}
	}
	row("median", rounds)
	fmt.Print(t)
	return err
}
