package soak

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// obeyEvery is how long failoverd is left to itself before the operator does what status asks for, and between two such times.
const obeyEvery = 6 * time.Second

// recover mends everything and plays the operator until the chain is healthy. The operator gives up no acknowledged write.
func (r *round) recover(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.recoverLimit())
	defer cancel()
	var obeyed time.Time
	var noted string
	worked := time.Now()
	for {
		err := r.mend(ctx)
		if err != nil && err.Error() != noted {
			noted = err.Error()
			r.notef("not mended yet: %s", oneLine(noted))
		}
		if err == nil {
			if err = r.healthy(ctx); err == nil {
				return nil
			}
		}
		if obeyed.IsZero() {
			obeyed = time.Now()
		} else if time.Since(obeyed) > obeyEvery {
			r.ground.obey(ctx, r)
			obeyed = time.Now()
		}
		if r.atWork() {
			worked = time.Now()
		}
		if testenv.Pause(ctx, 500*time.Millisecond) != nil || r.hosts != nil && time.Since(worked) > idleAtMost {
			return err
		}
	}
}

// idleAtMost is how long a chain on hosts may stay unhealthy while nothing is at work.
const idleAtMost = 100 * time.Second

func (r *round) atWork() bool {
	open := r.product().Open
	return r.unfinished.Load() > 0 || open != nil && open.Plan.Kind == promote.Rebuild
}

// recoverLimit is longer on hosts, and after a consent or a stray UPDATE: several replicas may have to be rebuilt, one after the other.
func (r *round) recoverLimit() time.Duration {
	if r.hosts != nil || r.consented || r.Script.has("stray-update") {
		return 2 * recoverAtMost
	}
	return recoverAtMost
}

// mend starts what does not run, and takes back the operations, last first. One that fails stays for the next time.
func (r *round) mend(ctx context.Context) error {
	failed := r.ground.revive(ctx, r)
	for i, undo := range slices.Backward(r.undo) {
		if err := undo(ctx); err != nil {
			failed = errors.Join(failed, err)
		} else {
			r.undo = slices.Delete(r.undo, i, i+1)
		}
		r.changed = time.Now()
	}
	return failed
}

// healthy says why the chain is not as it was deployed.
func (r *round) healthy(ctx context.Context) error {
	r.look(ctx)
	p := r.product()
	switch {
	case p.Verdict.Rule != topology.RuleHealthy || len(r.trusted()) != len(p.Servers)-1 || time.Since(r.changed) < visible ||
		!r.said().throughout(time.Now(), func(c claim) bool { return c.protected && c.ready }):
		return errors.New(describe(p))
	case !r.load.flows():
		return errors.New("status says healthy, and no write is acknowledged")
	}
	return r.ground.complete(ctx, r)
}

// repairServers does what the manual tells an operator to do about doubted and broken servers. Refusals are in the timeline; the
// round is judged by whether the chain becomes healthy.
func (r *round) repairServers(ctx context.Context) {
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
		rebuild := []string{"server", "rebuild", product, s.Name, "--yes", "--wait", "0"}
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
