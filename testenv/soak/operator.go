package soak

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// obeyEvery is how long failoverd is left to itself before the operator does what status asks for, and between two such times.
const obeyEvery = 6 * time.Second

// recover mends everything and plays the operator until the chain is healthy. The operator gives up no acknowledged write.
func (r *round) recover(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.recoverLimit())
	defer cancel()
	if err := r.Chain.HealAll(); err != nil {
		return err
	}
	var obeyed time.Time
	for {
		err := r.mend(ctx)
		if err == nil {
			if err = r.healthy(ctx); err == nil {
				return nil
			}
		}
		if obeyed.IsZero() {
			obeyed = time.Now()
		} else if time.Since(obeyed) > obeyEvery {
			r.obey(ctx)
			obeyed = time.Now()
		}
		if testenv.Pause(ctx, 500*time.Millisecond) != nil {
			return err
		}
	}
}

// recoverLimit is longer after a consent or a stray UPDATE: several replicas may have to be rebuilt, one after the other.
func (r *round) recoverLimit() time.Duration {
	if r.consented || r.Script.has("stray-update") {
		return 2 * recoverAtMost
	}
	return recoverAtMost
}

// mend starts what does not run, and takes back the operations, last first. One that fails stays for the next time.
func (r *round) mend(ctx context.Context) error {
	var all errgroup.Group
	for _, w := range r.Watchers {
		if !w.Running() {
			all.Go(w.Start)
		}
	}
	if r.Dump != nil && !r.Dump.Running() {
		all.Go(r.Dump.Start)
	}
	for _, s := range r.Chain.Servers {
		_ = s.Thaw() // it fails when it does not run
		// With guards the stage starts a server that died, as systemd does.
		if (s.Ended() || s.Died() && r.Guards == nil) && (s != r.spare || r.listed(s.Name)) {
			all.Go(func() error { return s.Start(ctx) })
		}
	}
	failed := all.Wait()
	for i, undo := range slices.Backward(r.undo) {
		if err := undo(ctx); err != nil {
			r.notef("not mended yet: %v", err)
			failed = errors.Join(failed, err)
		} else {
			r.undo = slices.Delete(r.undo, i, i+1)
		}
		r.changed = time.Now()
	}
	return failed
}

// healthy says why the chain is not as it was deployed. It takes a fifth server out, once that has arrived.
func (r *round) healthy(ctx context.Context) error {
	r.look(ctx)
	p := r.product()
	switch {
	case p.Verdict.Rule != topology.RuleHealthy || len(r.trusted()) != len(p.Servers)-1 || time.Since(r.changed) < visible ||
		!r.said().throughout(time.Now(), func(c claim) bool { return c.protected && c.ready }):
		return errors.New(describe(p))
	case !r.load.flows():
		return errors.New("status says healthy, and no write is acknowledged")
	case len(p.Servers) == len(r.Chain.Servers):
		r.spare, r.changed = r.inSeat(slave), time.Now()
		return errors.Join(errors.New("the fifth server does not leave"), r.checkTables(ctx, catchUpAtMost), r.unlist(ctx, r.spare))
	}
	r.spare.Kill()
	return nil
}

// obey does what the manual tells an operator to do about doubted and broken servers. Refusals are in the timeline; the
// round is judged by whether the chain becomes healthy.
func (r *round) obey(ctx context.Context) {
	if r.product().Open != nil {
		return
	}
	if r.servers(doubted) != nil {
		// A comparison by failoverd would hide that it had failed to doubt a server.
		r.notef("compared before verify: %v", r.checkTables(ctx, obeyEvery))
		_ = r.verify(ctx, nil)
		r.look(ctx)
	}
	p := r.product()
	for _, s := range r.servers(func(s api.Server) bool {
		return s.Seat != topology.Master && doubted(s) || slices.ContainsFunc(verdicts(p), func(v topology.Verdict) bool {
			return v.Server == s.Name && (v.Rule == topology.RuleReplicaBroken || v.Rule == topology.RuleServerQuarantined)
		})
	}) {
		rebuild := []string{"server", "rebuild", r.Product, s.Name, "--yes", "--wait", "0"}
		onlyCopy := r.consented && len(r.trusted()) == 0 // the master has the only data that is not doubted
		if r.command(ctx, rebuild...) == nil ||
			(onlyCopy || r.Script.hindersClone()) && !r.myISAM && r.command(ctx, append(rebuild, "--accept-data-loss")...) == nil {
			return
		}
	}
}

// hindersClone reports whether a rebuild may ask for consent: a server may still have a MyISAM table, has a row that the master lacks, or
// has kept a transaction out of its binary log that the next master never had. The ledger still finds out whether that was acknowledged.
func (s Script) hindersClone() bool {
	return s.has("myisam", "same-data", "log-bin", "log-replica-updates", "binlog-filters")
}
