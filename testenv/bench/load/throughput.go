package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// setting is a load, and what disks and network are like meanwhile.
type setting struct {
	load
	slow  bool
	zones time.Duration // the round trip between two of them
}

func (s setting) String() string {
	syncs := "fast"
	if s.slow {
		syncs = "slow"
	}
	if s.zones > 0 {
		syncs += "+zones"
	}
	return fmt.Sprintf("throughput/%s/%d/%s/", s.workload, s.clients, syncs)
}

func settings() (all []setting) {
	for _, zones := range []time.Duration{0, time.Millisecond} {
		for _, workload := range []string{"write-only", "read-write"} {
			for _, clients := range []int{64, 1} {
				all = append(all, setting{load{workload: workload, clients: clients}, true, zones})
				if zones == 0 {
					all = append(all, setting{load{workload: workload, clients: clients}, false, zones})
				}
			}
		}
	}
	return all
}

// system is a way to run the same four servers.
type system struct {
	name string
	// plain says that failoverd does not run. Else policy are its keys.
	plain  bool
	policy []string
	// set is run at every server before the measurement, and reset after it.
	set, reset string
	// workers is replica_parallel_workers, 0 for the recommended number.
	workers int
}

const yardstick = "semi-sync"

var systems = []system{
	{name: "async", plain: true, set: "SET GLOBAL rpl_semi_sync_source_enabled = OFF",
		reset: "SET GLOBAL rpl_semi_sync_source_enabled = NOT @@read_only"},
	{name: "semi-sync-defaults", plain: true, workers: 4},
	{name: yardstick, plain: true},
	{name: "failoverd"},
	{name: "failoverd-maxApplyLag", policy: []string{"maxApplyLag: 1s"}},
	{name: "failoverd-three-ackers", policy: threeAckers},
	{name: "failoverd-syncRelayLog", policy: []string{"syncRelayLog: true"}, set: "SET GLOBAL sync_relay_log = 1",
		reset: "SET GLOBAL sync_relay_log = DEFAULT"},
}

var threeAckers = []string{"ackers: [candidate, slave, dump]", "acks: 2"}

// throughput measures the systems in turns, for the speed of a machine changes from minute to minute.
func (b *bench) throughput(ctx context.Context) error {
	var rows []string
	runs := map[string][]rates{}
	note := func(row string, r rates) {
		harness.Sayf("%s: %.0f transactions/s, %.0f sustained, p99 %.0f ms", row, r.master, r.sustained, r.p99Ms)
		if runs[row] = append(runs[row], r); len(runs[row]) == 1 {
			rows = append(rows, row)
		}
	}
	for _, zones := range []time.Duration{0, time.Millisecond} {
		if err := b.chainRates(ctx, slices.DeleteFunc(settings(), func(s setting) bool { return s.zones != zones }), note); err != nil {
			return err
		}
		for _, g := range groups {
			if err := b.groupRates(ctx, g, zones, note); err != nil {
				return err
			}
		}
	}
	if r := runs[setting{fullLoad, true, 0}.String()+"failoverd"]; r != nil && b.sustained == 0 {
		b.sustained = harness.Median(r, func(r rates) float64 { return r.sustained })
	}
	printRates(rows, runs)
	return nil
}

func printRates(rows []string, runs map[string][]rates) {
	t := harness.NewTable("load | system | transactions/s | beside semi-sync | sustained | p99, ms | runs")
	atMaster := func(r rates) float64 { return r.master }
	for _, s := range settings() {
		for _, row := range rows {
			name, fits := strings.CutPrefix(row, s.String())
			if !fits {
				continue
			}
			r, ratio := runs[row], "–"
			if plain := runs[s.String()+yardstick]; plain != nil {
				ratio = fmt.Sprintf("%.2f", harness.Median(r, atMaster)/harness.Median(plain, atMaster))
			}
			t.Rowf("%s | %s | %.0f | %s | %.0f | %.0f | %d", s, name, harness.Median(r, atMaster), ratio,
				harness.Median(r, func(r rates) float64 { return r.sustained }),
				harness.Median(r, func(r rates) float64 { return r.p99Ms }), len(r))
		}
	}
	fmt.Print(t)
}

func (b *bench) chainRates(ctx context.Context, all []setting, note func(string, rates)) (err error) {
	var d *deployment
	for _, s := range all {
		for range b.runs {
			for _, sys := range systems {
				if !b.only.MatchString(s.String() + sys.name) {
					continue
				}
				if d == nil {
					if d, err = b.deploy(ctx, -1, s.zones); err != nil {
						return err
					}
					defer func() { err = errors.Join(err, d.Close()) }()
				}
				r, err := b.systemRates(ctx, d, sys, s)
				if err != nil {
					return fmt.Errorf("%s%s: %w", s, sys.name, err)
				}
				note(s.String()+sys.name, r)
			}
		}
	}
	return nil
}

func (b *bench) systemRates(ctx context.Context, d *deployment, sys system, s setting) (r rates, err error) {
	run := func(statement string) error {
		if statement == "" {
			return nil
		}
		return everywhere(ctx, d.Chain.Servers, statement)
	}
	if !sys.plain {
		err = run(sys.set)
	}
	if err := errors.Join(err, d.govern(ctx, sys.policy...)); err != nil {
		return r, err
	}
	master, replicas, err := d.settle(ctx)
	if err != nil {
		return r, err
	}
	measure := func() (err error) {
		r, err = b.measureAs(ctx, master, replicas, s)
		return errors.Join(err, run(sys.reset))
	}
	if !sys.plain {
		err = measure()
		return r, err
	}
	err = d.without(func() error {
		if sys.workers == 0 {
			return errors.Join(run(sys.set), measure())
		}
		return errors.Join(setWorkers(ctx, replicas, sys.workers), measure(), setWorkers(ctx, replicas, d.workers))
	})
	return r, err
}

func (b *bench) measureAs(ctx context.Context, master *testenv.Server, replicas []*testenv.Server, s setting) (rates, error) {
	if err := b.preload.slowSyncs(s.slow); err != nil {
		return rates{}, err
	}
	r, err := b.measure(ctx, master, replicas, s.load)
	return r, errors.Join(err, b.preload.slowSyncs(false))
}
