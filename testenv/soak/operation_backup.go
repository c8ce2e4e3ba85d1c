package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

func (r *round) snapshot(ctx context.Context, _ *testenv.Server) error {
	return r.command(ctx, "backup", "now", product)
}

func (r *round) killDump(context.Context, *testenv.Server) error { r.stage.Dump.Kill(); return nil }

func (r *round) restartDump(context.Context, *testenv.Server) error {
	return errors.Join(r.stage.Dump.Stop(30*time.Second), r.stage.Dump.Start())
}

// crashDump kills the dump service at about the time at which it takes a snapshot.
func (r *round) crashDump(ctx context.Context, _ *testenv.Server) error {
	_, err := r.client.Snapshot(ctx, product)
	_ = testenv.Pause(ctx, time.Duration(r.chance.Int64N(int64(1500*time.Millisecond)))) // Run sees the end of ctx
	r.stage.Dump.Kill()
	return errors.Join(err, r.stage.Dump.Start())
}

func (r *round) rebuildDump(ctx context.Context, s *testenv.Server) error {
	if err := r.maintenance(ctx, s); err != nil {
		return err
	}
	return r.command(ctx, "server", "rebuild", product, s.Name, "--yes", "--wait", "80s")
}

// goBack gives the chain up for a new one, which is restored to a moment of any timeline.
func goBack(newWatchers bool) func(*round, context.Context, *testenv.Server) error {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		if err := r.settle(ctx, time.Now()); err != nil {
			return err
		}
		w := r.anyWish()
		if w.era.inGap(w.moment) {
			w.moment = w.era.promised.Truncate(time.Microsecond)
		}
		defer r.load.hold()()
		if err := r.stage.Dump.Stop(30 * time.Second); err != nil {
			return err
		}
		r.replaceChain(ctx, w, newWatchers)
		return nil
	}
}

// loseAll kills the servers, the watchers and the dump service under writes. The new chain has what the store has.
func (r *round) loseAll(ctx context.Context, _ *testenv.Server) error {
	if err := r.settle(ctx, time.Now()); err != nil {
		r.findf(backupsComeBack, "the chain is healthy, and the recovery point stands still: %v", err)
	}
	r.stage.Dump.Kill()
	for _, w := range r.stage.Watchers {
		w.Kill()
	}
	r.stage.Chain.At(dump).Kill()
	r.inSeat(master).Kill()
	defer r.load.hold()()
	r.replaceChain(ctx, wish{era: r.era()}, true)
	return nil
}

// replaceChain ends the present era, and begins one with restored servers. The clients are held meanwhile.
func (r *round) replaceChain(ctx context.Context, w wish, newWatchers bool) {
	err := r.abandonChain(ctx, newWatchers)
	if err == nil {
		err = r.restoreChain(ctx, w)
	}
	if err != nil {
		r.findf(backupsComeBack, "no new chain comes of %s: %v", w, err)
	}
}

// abandonChain kills the servers, and leaves watchers that do not know the product.
func (r *round) abandonChain(ctx context.Context, newWatchers bool) error {
	if !newWatchers {
		if _, err := r.client.Apply(ctx, api.InventoryRequest{Inventory: "products: {}\n", Remove: []string{product}}); err != nil {
			return err
		}
	}
	for _, s := range r.stage.Chain.Servers {
		s.Kill()
	}
	r.era().ended, r.stage.spare = time.Now(), r.stage.Chain.At(testenv.Spare)
	if newWatchers {
		return r.stage.RenewWatchers(ctx)
	}
	return nil
}

// restoreChain restores four servers, links them as they were deployed, and gives them to the watchers.
func (r *round) restoreChain(ctx context.Context, w wish) error {
	specs := testenv.DefaultServers()
	got := make([]restored, len(specs))
	var all errgroup.Group
	for i, spec := range specs {
		all.Go(func() (err error) {
			got[i], err = r.restoreInto(ctx, r.stage.Chain.Server(spec.Name), w)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	sent := r.load.writer.Writes()
	r.Restores.ToMaster++
	r.judgeRestored(w, w.era.writes(sent), got[0])
	for i, spec := range specs[1:] {
		if !slices.Equal(got[i+1].ids, got[0].ids) {
			return fmt.Errorf("it gave %s other rows than %s", spec.Name, specs[0].Name)
		}
		if err := r.stage.Chain.Server(spec.Name).Follow(ctx, r.stage.Chain.Server(spec.Source), false); err != nil {
			return err
		}
	}
	first := r.stage.Chain.At(master)
	if err := errors.Join(asRoot(ctx, first, "SET GLOBAL read_only = OFF"), testenv.Poll(ctx, rescueAtMost, r.stage.Apply),
		r.client.SetMode(ctx, product, topology.Auto), r.stage.follower.Renew(), r.stage.Dump.Start(),
		r.stage.Await(ctx, "a protected chain", func(p api.Product) bool { return p.Protected })); err != nil {
		return err
	}
	r.look(ctx)
	r.eras, r.epoch = append(r.eras, w.era.fork(sent, got[0].ids, time.Now())), r.product().Epoch
	r.load.pinned.Store(first)
	var err error
	r.purged, err = r.purgedAtDump(ctx)
	return err
}
