package sites

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/sites"
)

// compareRates measures the writing site's highest rate with a standby, and with the standby's servers as plain replicas: all share the
// processors, so both sides need the same servers. Every second pair has the reverse order, for the speed of a machine drifts.
func (d *deployment) compareRates(ctx context.Context, pairs int, burst time.Duration) error {
	if pairs == 0 {
		return nil
	}
	if _, err := d.saturate(ctx, burst); err != nil { // it warms the servers
		return err
	}
	var paired, plain float64
	turns := []func() error{
		func() (err error) { paired, err = d.saturate(ctx, burst); return err },
		func() (err error) { plain, err = d.saturateUnpaired(ctx, burst); return err },
	}
	var runs [][]float64
	for range pairs {
		for _, turn := range turns {
			if err := turn(); err != nil {
				return err
			}
		}
		harness.Sayf("%.0f writes/s with a standby, %.0f with plain replicas", paired, plain)
		runs = append(runs, []float64{paired, plain, paired / plain})
		slices.Reverse(turns)
	}
	printRuns("pair | with a standby, writes/s | with plain replicas | ratio", "%.0f | %.0f | %.2f", runs)
	return nil
}

// saturateUnpaired is saturate while the writing site has no peer, and the other no watchers. MySQL keeps the feed running.
func (d *deployment) saturateUnpaired(ctx context.Context, burst time.Duration) (float64, error) {
	was, err := d.writing.Status(ctx)
	if err != nil {
		return 0, err
	}
	for _, w := range d.standby.Watchers {
		w.Kill()
	}
	if _, err := d.writing.Client.SetPeer(ctx, was.Name, api.PeerRequest{Remove: true}); err != nil {
		return 0, err
	}
	rate, err := d.saturate(ctx, burst)
	for _, w := range d.standby.Watchers {
		err = errors.Join(err, w.Start())
	}
	if err != nil {
		return 0, err
	}
	if _, err := d.writing.Client.SetPeer(ctx, was.Name, api.PeerRequest{Site: was.Site.Name, Peer: was.Site.Peer}); err != nil {
		return 0, err
	}
	return rate, sites.AwaitReady(ctx, d.writing, d.standby)
}

// saturate returns the writes a second of clients that never pause, once all servers have executed them. Each client writes one row
// again and again, so that no table grows from run to run.
func (d *deployment) saturate(ctx context.Context, burst time.Duration) (float64, error) {
	const clients = 16
	ctx, cancel := context.WithTimeout(ctx, burst+2*time.Minute)
	defer cancel()
	master := d.master()
	master.DB().SetMaxIdleConns(clients)
	var all errgroup.Group
	var writes atomic.Int64
	began := time.Now()
	for i := range clients {
		all.Go(func() (err error) {
			for err == nil && time.Since(began) < burst {
				err = master.Exec(ctx, "REPLACE INTO shop.ledger (id, web, epoch) VALUES (?, 'rate', ?)", i, writes.Add(1))
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return 0, err
	}
	rate := float64(writes.Load()) / time.Since(began).Seconds()
	executed, err := master.Executed(ctx)
	for _, server := range slices.Concat(d.writing.Chain.Servers, d.standby.Chain.Servers) {
		err = errors.Join(err, server.AwaitApplied(ctx, executed))
	}
	return rate, err
}
