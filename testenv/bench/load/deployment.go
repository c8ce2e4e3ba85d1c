package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// roomy keeps sysbench's tables in memory.
var roomy = []string{"innodb_buffer_pool_size=512M", "innodb_redo_log_capacity=256M", "max_prepared_stmt_count=100000"}

// deployment is failoverd as it is recommended: four servers with guards, and three watchers.
type deployment struct {
	*stage.Stage
	workers int
}

// deploy gives the deployment a web server if webs is 1, and none if it is -1.
func (b *bench) deploy(ctx context.Context, webs int, betweenZones time.Duration, settings ...string) (*deployment, error) {
	return b.deployWith(ctx, stage.Options{Webs: webs}, betweenZones, settings...)
}

// deployWith completes the options that differ between deployments.
func (b *bench) deployWith(ctx context.Context, o stage.Options, betweenZones time.Duration, settings ...string) (*deployment, error) {
	o.Binary = b.binary
	o.Rate = 100 // its ledger measures the outage
	o.Rewind = true
	o.Policy = []string{"holdDown: 1s"} // one failover follows the other
	o.Chain.Config = append(slices.Concat(roomy, settings), fmt.Sprint("replica_parallel_workers=", b.workers))
	if betweenZones > 0 {
		o.Chain.Network = testenv.Proxied
	}
	s, err := stage.New(ctx, o)
	if err != nil {
		return nil, err
	}
	d := &deployment{s, b.workers}
	err = prepare(ctx, s.Chain.At(testenv.Master))
	for _, one := range s.Chain.Servers {
		for _, other := range s.Chain.Servers {
			if betweenZones > 0 && one.Zone < other.Zone {
				err = errors.Join(err, s.Chain.Delay(one.Name, other.Name, betweenZones/2))
			}
		}
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return d, nil
}

// govern gives the product these keys of the inventory, and no others.
func (d *deployment) govern(ctx context.Context, policy ...string) error {
	return testenv.Poll(ctx, time.Minute, func(ctx context.Context) error {
		_, err := d.Client.Apply(ctx, api.InventoryRequest{Inventory: d.InventoryWith(policy...)})
		return err
	})
}

// awaitSlowly asks for the status once a second, which takes no processor time from what is measured.
func (d *deployment) awaitSlowly(ctx context.Context, what string, ended func(api.Product) bool) error {
	return testenv.Poll(ctx, 10*time.Minute, func(ctx context.Context) error {
		p, err := d.Status(ctx)
		if err == nil && !ended(p) {
			return errors.Join(errors.New(what+" has not ended"), testenv.Pause(ctx, time.Second))
		}
		return err
	})
}

// settle brings every server back, and returns the master and its replicas when the chain is healthy and level. The first
// replica is the candidate.
func (d *deployment) settle(ctx context.Context) (master *testenv.Server, replicas []*testenv.Server, err error) {
	for _, s := range d.Chain.Servers {
		if s.Ended() {
			err = errors.Join(err, s.Start(ctx))
		}
	}
	for range 2 { // the chain may change while it gets level
		err = errors.Join(err, d.Await(ctx, "a healthy chain", func(p api.Product) bool {
			return p.Verdict.Rule == topology.RuleHealthy && p.Protected && p.Open == nil && p.ThrottleMicros == 0 &&
				len(p.Relaxed()) == 0 && len(p.Ackers) == max(len(p.Policy.Ackers), 1)
		}))
		master, replicas = d.Master(ctx), []*testenv.Server{d.InSeat(ctx, topology.Candidate), d.InSeat(ctx, topology.Slave),
			d.InSeat(ctx, topology.Dump)}[:len(d.Chain.Servers)-1]
		if err != nil || master == nil || slices.Contains(replicas, nil) {
			return nil, nil, errors.Join(errors.New("the chain has not settled"), err)
		}
		err = level(ctx, master, replicas)
	}
	return master, replicas, err
}

// without runs f while no watcher and no guard takes processor time, or undoes what f sets.
func (d *deployment) without(f func() error) error {
	for _, w := range d.Watchers {
		w.Kill()
	}
	for _, g := range d.Guards {
		g.Freeze()
	}
	err := f()
	for _, g := range d.Guards {
		g.Thaw()
	}
	for _, w := range d.Watchers {
		err = errors.Join(err, w.Start())
	}
	return err
}

func everywhere(ctx context.Context, servers []*testenv.Server, statements ...string) error {
	for _, s := range servers {
		for _, statement := range statements {
			if err := s.Exec(ctx, statement); err != nil {
				return err
			}
		}
	}
	return nil
}

func setWorkers(ctx context.Context, replicas []*testenv.Server, n int) error {
	return everywhere(ctx, replicas, "STOP REPLICA SQL_THREAD", fmt.Sprint("SET GLOBAL replica_parallel_workers = ", n),
		"START REPLICA SQL_THREAD")
}
