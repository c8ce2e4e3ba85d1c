package requests

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Runner commits what callers ask for, and waits for its end. It has no state of its own.
type Runner struct {
	Watcher Watcher
	Clock   Clock
}

// Watcher gives access to the journal and to the status probes of a watcher.
type Watcher interface {
	// State returns a read-only snapshot of this watcher's journal.
	State() *journal.State
	// Changed returns a channel that is closed at the journal's next change. Call it before State to miss no change.
	Changed() <-chan struct{}
	// Confirm returns nil once a majority of the watchers has confirmed that this one leads. Errors: ErrNotLeader, ErrNoQuorum.
	Confirm(ctx context.Context) error
	// Live returns the current state of a product. With look, it probes the servers first. A watcher that is not the leader
	// has only its own view. The error wraps api.ErrNotFound if there is no such product.
	Live(ctx context.Context, product string, look bool) (Live, error)
	// Propose commits a command and returns the ID of the plan that it starts, or 0. After api.ErrUnknownOutcome the command
	// may have been committed. After any other error nothing has changed.
	Propose(ctx context.Context, c journal.Command) (plan uint64, err error)
}

// Live is the current state of a product: the results of the status probes and the controller's latest verdict.
type Live struct {
	// Case has all inputs of the failover rules.
	Case topology.Case
	// Verdict is the result of the controller's latest tick.
	Verdict topology.Verdict
	// Would is what failoverd would do if it were allowed to act. Waiting names the server that the running plan waits for, or the failed
	// repair that waits for its retry.
	Would, Waiting string
	// Underway is true if nothing is wrong, and the plan's current step only takes time.
	Underway bool
	// Failing is a repair that has failed and is still needed, or nil.
	Failing *promote.Failure
	// At is the time of the latest tick. It is zero on a watcher that is not the leader.
	At time.Time
}

// Product returns the named product of the journal, or a NotFound error.
func (r Runner) Product(name string) (*journal.Product, error) {
	state := r.Watcher.State()
	p, ok := state.Products[name]
	if !ok {
		return nil, NoProductError(name, state.Names())
	}
	return p, nil
}

// Propose commits a command to the journal in the caller's name. It returns the ID of the plan that the command starts, or 0.
func (r Runner) Propose(ctx context.Context, by Caller, c journal.Command) (plan uint64, err error) {
	c.At, c.Actor, c.Via, c.IssuedBy = r.Clock.Now(), by.Actor, by.Via, by.IssuedBy
	if c.KeepsLonger {
		if err := r.Watcher.State().CheckShortening(c); err != nil {
			return 0, err
		}
	}
	return r.Watcher.Propose(ctx, c)
}

// Commit commits a command that starts no plan, in the caller's name.
func (r Runner) Commit(ctx context.Context, by Caller, c journal.Command) error {
	_, err := r.Propose(ctx, by, c)
	return err
}

// Promotes reports whether a failover or a switchover of the product is under way.
func (r Runner) Promotes(product string) bool {
	p, err := r.Product(product)
	return err == nil && p.Open != nil && p.Open.Plan.Kind.Promotes()
}
