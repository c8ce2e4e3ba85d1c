package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// cooled is how long it takes until a server is quarantined, and the accounts that it changed were changed again and have gone cold.
const cooled = 10 * time.Second

// drawErrant leaves an errant UPDATE at a server that is not rebuilt, and then loses the master. Where only that server could follow,
// failoverd has to wait: for a person's consent, or for the mending to bring the master back.
func drawErrant(chance *rand.Rand) Script {
	script := Script{{Operation: oneOf(chance, "myisam", "rebuild-ask")}, {Wait: visible}}
	if chance.IntN(2) == 0 {
		script = append(script, Step{Operation: "stray-update", Seat: oneOf(chance, replicas...)})
	} else {
		script = append(script, Step{Operation: "maintenance", Seat: slave}, Step{Operation: "waiting-update", Seat: master},
			Step{Operation: "return"})
	}
	script = append(script, Step{Wait: cooled}, Step{Operation: oneOf(chance, "kill", "kill", "freeze", "isolate"), Seat: master})
	if chance.IntN(2) == 0 {
		script = append(script, Step{Operation: "consent"})
	}
	return script
}

func (r *round) strayUpdate(ctx context.Context, s *testenv.Server) error {
	return r.load.bank.Stray(func(statement string) error { return despiteReadOnly(ctx, s, statement) })
}

func (r *round) waitingUpdate(ctx context.Context, s *testenv.Server) error {
	return r.killWhileWaiting(ctx, s, func(ctx context.Context) error { return r.load.transfer(ctx, s.Name) })
}

func (r *round) addMyISAM(ctx context.Context, _ *testenv.Server) error {
	r.myISAM = true
	r.afterwards(func(ctx context.Context) error {
		err := asRoot(ctx, r.inSeat(master), "DROP TABLE IF EXISTS shop.legacy")
		r.myISAM = err != nil
		return err
	})
	return asRoot(ctx, r.inSeat(master), "CREATE TABLE shop.legacy (id INT PRIMARY KEY) ENGINE = MyISAM; INSERT INTO shop.legacy VALUES (1)")
}

// bringBack starts the killed servers, once another one takes the writes.
func (r *round) bringBack(ctx context.Context, _ *testenv.Server) error {
	if _, back := r.awaitWrites(ctx, time.Now(), rescueAtMost); !back {
		return errors.New("no other server takes writes")
	}
	failed := r.stage.Chain.HealAll()
	for _, s := range r.stage.Chain.Servers {
		if s.Ended() && r.listed(s.Name) {
			failed = errors.Join(failed, s.Start(ctx))
		}
	}
	return failed
}

// consent lets a failover go on that waits for a person. All servers but the master answer, so no acknowledged write may be lost.
func (r *round) consent(ctx context.Context, _ *testenv.Server) error {
	began, advised := time.Now(), promote.Request{Verb: promote.VerbFailover, Product: product, AcceptLoss: true}
	waits := false
	if err := testenv.Poll(ctx, rescueAtMost, func(context.Context) error {
		p := r.product()
		waits = p.Verdict.Rule == topology.RuleMasterDeadNoTarget && p.Summary != nil && p.Summary.Do.Request != nil &&
			*p.Summary.Do.Request == advised && time.Since(began) > noticed
		if !waits && len(r.load.writer.Since(began).Where(served)) == 0 {
			return errors.New(describe(p))
		}
		return nil
	}); err != nil {
		r.findf(adviceWorks, "writes stand, and status does not offer %q %v", advised.Line(), err)
		return err
	}
	if !waits {
		return errors.New("no failover waits for it")
	}
	r.load.bank.Consent()
	r.consented = true
	err := r.command(ctx, "failover", product, "--accept-data-loss", "--reason", "soak", "--yes")
	if _, back := r.awaitWrites(ctx, began, time.Since(began)+rescueAtMost); !back {
		r.findf(adviceWorks, "status advised %q, and writes stand after it: %v: %s", advised.Line(), err, describe(r.product()))
	}
	if err != nil {
		return fmt.Errorf("failover: %w", err)
	}
	return nil
}
