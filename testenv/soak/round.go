package soak

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// The limits of a round's parts. They are wide, for a machine that is busy with other seeds.
const (
	stepAtMost    = 2 * time.Minute
	rescueAtMost  = time.Minute
	catchUpAtMost = time.Minute
	recoverAtMost = 3 * time.Minute
)

// round is one script on its way from a healthy chain to a healthy chain.
type round struct {
	*deployment
	Result
	background
	began time.Time
	epoch uint64
	// changed is when the latest operation ended.
	changed time.Time
	// survivable says that status had promised to survive the latest operation.
	survivable bool
	undo       []func(context.Context) error
	// config are the lines that were added to each server's my.cnf.
	config map[*testenv.Server][]string
	// purged is the dump slave's gtid_purged before the operations.
	purged []string
	// diskFull says that writes may hang at a server.
	diskFull bool
	// myISAM says that the master may have a table that a clone would leave empty.
	myISAM bool
	// consented says that a person has let a failover go on.
	consented bool
	// mayDoubt is when something first happened that may rightly leave a server doubted.
	mayDoubt time.Time
	// doing is the latest operation.
	doing *Done
	// tried tells what came of the round's trials of the status.
	tried string

	// mu guards Findings, Skipped, Done, acted and printed, to which the background adds too.
	mu sync.Mutex
	// acted are the times at which a person did something.
	acted []span
	// printed is what the commands have printed.
	printed strings.Builder
}

func (d *deployment) newRound(number int, script Script) *round {
	d.notef("ROUND %d: %s", number, script)
	return &round{deployment: d, Round: number, Script: script, began: time.Now(), config: map[*testenv.Server][]string{}}
}

func (r *round) play(ctx context.Context) {
	defer r.startBackground(ctx)()
	if !r.begin(ctx) {
		return
	}
	for _, step := range r.Script {
		if r.do(ctx, step); !r.era().ended.IsZero() { // no chain is left to mend
			return
		}
	}
	r.finish(ctx)
}

func (r *round) begin(ctx context.Context) bool {
	ready := r.ground.begin(ctx, r)
	r.epoch = r.product().Epoch
	return ready
}

func (r *round) beginHealthy(ctx context.Context) bool {
	err := r.recover(ctx)
	if err != nil {
		r.findf(chainHeals, "the chain is not healthy before the round: %v", err)
	}
	return err == nil
}

// errNotDone says that an operation has not happened at all. One that failoverd has refused has happened.
var errNotDone = errors.New("not done")

func (r *round) do(ctx context.Context, step Step) {
	op, known := r.operations.named(step.Operation)
	if !known {
		_ = testenv.Pause(ctx, step.Wait) // Run sees the end of ctx
		return
	}
	ctx, cancel := context.WithTimeout(ctx, op.kind.limit())
	defer cancel()
	r.look(ctx)
	if op.kind == event {
		r.checkCommitsWait(ctx)
	}
	s, err := r.inSeat(step.Seat), errors.Join(errNotDone, errors.New("no server has that seat"))
	if s != nil || step.Seat == "" {
		// "A failover is possible" speaks of the master. The loss of another server is survivable while nothing else is wrong.
		r.survivable = (r.changed.IsZero() || step.Seat == master && time.Since(r.changed) >= noticed) &&
			r.said().throughout(time.Now(), func(c claim) bool { return c.protected && c.ready })
		r.notef("DO %s", step)
		r.doing = &Done{Family: familyOf(step.Operation), Began: time.Now()}
		err = r.act(func() error { return op.do(r, ctx, s) })
		r.changed = time.Now()
		r.prolong(r.doing)
		if !errors.Is(err, errNotDone) {
			r.Done = append(r.Done, r.doing)
		}
	}
	r.notef("DONE %s: %v", step, err)
	if err != nil {
		r.skip(step.String(), err)
	}
}

// prolong says that an operation has been at work until now.
func (r *round) prolong(d *Done) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d.Ended = time.Now()
}

// act notes that a person is at work.
func (r *round) act(work func() error) error {
	began := time.Now()
	err := work()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.acted = append(r.acted, span{began, time.Now()})
	return err
}

func (r *round) actions() []span {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.acted)
}

// excuseDoubts says that servers may be doubted from now on.
func (r *round) excuseDoubts() {
	if r.mayDoubt.IsZero() {
		r.mayDoubt = time.Now()
	}
}

func (r *round) finish(ctx context.Context) {
	if r.stage != nil && !r.Script.triesStatus() {
		r.endure(ctx)
	}
	r.notef("MEND")
	mending := time.Now()
	if err := r.recover(ctx); err != nil {
		r.findf(chainHeals, "the chain is not healthy %s after the mending began: %v", time.Since(mending).Round(time.Second), err)
	} else {
		r.judgeMended(ctx)
	}
	writes, said := r.load.writer.Since(r.began), r.said()
	ofThisChain := writes.Where(func(w ledger.Write) bool { return !w.Sent.Before(r.era().began) })
	r.find(statusIsTrue, judgeStandstills(ofThisChain, said))
	r.Promotions = r.product().Epoch - r.epoch
	for _, w := range writes.Acked() {
		r.Acked++
		if said.protected(w.Known) {
			r.Promised++
		}
	}
}

// judgeMended asks what needs a healthy chain.
func (r *round) judgeMended(ctx context.Context) {
	r.notef("JUDGE")
	if err := errors.Join(testenv.Poll(ctx, rescueAtMost, r.checkLedger), r.checkTables(ctx, catchUpAtMost)); err != nil {
		r.findf(replicasEqual, "status says healthy, but the data cannot be compared: %v", err)
	}
	r.notef("the servers are compared")
	var moment time.Time
	if r.twin != nil && r.Lost == 0 {
		r.checkCommitsWait(ctx)
		moment = r.checkTwin(ctx)
	}
	if !r.spoiled() {
		r.ground.judge(ctx, r, moment)
	}
}

// endure leaves everything broken until writes go on, or have stood for so long that status must tell.
func (r *round) endure(ctx context.Context) {
	limit := standstill + noticed + hasty
	if r.survivable {
		limit = rescueAtMost
	}
	_ = testenv.Pause(ctx, noticed) // Run sees the end of ctx
	err := testenv.Poll(ctx, limit, func(ctx context.Context) error {
		if !r.load.flows() {
			return errors.New(describe(r.product()))
		}
		return r.checkLedger(ctx)
	})
	if err != nil && r.survivable {
		r.findf(promiseKept, "status said protected and a failover possible, but one fault stopped writes %v", err)
	}
}

// afterwards registers what takes an operation back. It is tried until it succeeds.
func (r *round) afterwards(undo func(context.Context) error) { r.undo = append(r.undo, undo) }
