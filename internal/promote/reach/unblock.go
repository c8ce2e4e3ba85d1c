package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// blockedTimeout is how long draining a server may take before failoverd looks for the sessions that block its applier.
	// Short locks are released by then.
	blockedTimeout = 300 * time.Millisecond
	// unblockEvery is how often it looks again: an applier that lags meets a lock later, and a backup takes one after the other.
	unblockEvery = time.Second
)

// waitUnblocking calls wait, a wait for the applier that acknowledged writes depend on, in short tries until timeout. Between tries it
// removes what blocks the applier: locks of any kind, and a delay. It returns a description of what it removed.
func waitUnblocking(ctx context.Context, server Server, timeout time.Duration, wait func(time.Duration) error) (string, error) {
	var notes []string
	var refused error
	for slice := min(timeout, blockedTimeout); ; slice = min(timeout, unblockEvery) {
		err := wait(slice)
		if err == nil {
			return strings.Join(notes, ", "), nil
		}
		if timeout -= slice; !errors.Is(err, topology.ErrNotYet) || ctx.Err() != nil || timeout <= 0 {
			return "", errors.Join(err, refused)
		}
		ended, unblocked := server.Unblock(ctx)
		if refused = unblocked; ended != "" {
			notes = append(notes, ended)
		}
	}
}

// forceDrain waits until a server that a promotion needs has executed its relay log. It removes locks and delays that block the applier,
// and returns a history message.
func forceDrain(ctx context.Context, server Server, timeout time.Duration) (string, error) {
	var note string
	ended, err := waitUnblocking(ctx, server, timeout, func(slice time.Duration) (err error) {
		note, err = drain(ctx, server, slice)
		return err
	})
	return joinNotes(ended, note), err
}

// joinNotes joins those history messages that are not empty.
func joinNotes(notes ...string) string {
	return strings.Join(slices.DeleteFunc(notes, func(note string) bool { return note == "" }), ", ")
}

// awaitStatements waits for the long statements that would hold up the closing of a master. If that is being stopped, it ends their
// sessions instead of giving up, and waits for their rollback while writes go on. It returns a history message.
func awaitStatements(ctx context.Context, master Server, stopping bool) (string, error) {
	err := master.AwaitStatements(ctx)
	held, ok := errors.AsType[*topology.HeldUpError](err)
	if !ok || !stopping {
		return "", err
	}
	for _, id := range held.Sessions {
		if err := master.KillSession(ctx, id); err != nil {
			return "", err
		}
	}
	return "ended " + held.Names(), master.AwaitStatements(ctx, held.Sessions...)
}

// awaitTarget waits until the target of a switchover has executed set, all that the read-only master has. within is Step.Within. It returns
// a history message.
func awaitTarget(ctx context.Context, target Server, set gtidset.Set, within topology.Duration) (string, error) {
	wait := func(atMost time.Duration) error { return target.WaitExecuted(ctx, set, atMost) }
	if within == 0 {
		return "", wait(handoverTimeout)
	}
	ended, err := waitUnblocking(ctx, target, within.Std(), wait)
	if errors.Is(err, topology.ErrNotYet) {
		err = fmt.Errorf("its backlog takes more than %s: %w", within, err)
	}
	return ended, err
}

// forceExecuted starts the applier and waits until the server has executed set, removing locks and delays that block it.
func forceExecuted(ctx context.Context, server Server, set gtidset.Set, timeout time.Duration) error {
	if err := server.StartApplier(ctx); err != nil {
		return err
	}
	_, err := waitUnblocking(ctx, server, timeout, func(slice time.Duration) error { return server.WaitExecuted(ctx, set, slice) })
	return err
}
