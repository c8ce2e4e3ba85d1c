package cluster

import (
	"errors"
	"fmt"
)

var (
	// ErrNotLeader means that another node must be asked; nothing was changed. It is returned as a *NotLeaderError.
	ErrNotLeader = errors.New("this watcher is not the leader")

	// ErrNoQuorum means that no node can accept the command now. Nothing was changed.
	ErrNoQuorum = errors.New("no majority of the watchers can be reached")

	// ErrUnknownOutcome means that the command reached the log, and may or may not be applied, now or later. Ask the current leader after
	// a Barrier.
	ErrUnknownOutcome = errors.New("it is not known whether the command took effect")

	// ErrLostLeadership is the context.Cause of a context from Node.Term after this node has lost the leadership.
	ErrLostLeadership = errors.New("leadership lost")

	// ErrStuck is that cause if this node's disk or state machine hangs. It wraps ErrLostLeadership.
	ErrStuck = fmt.Errorf("%w: this watcher's disk or state machine hangs", ErrLostLeadership)

	// ErrClosed means that the node is closed or being closed.
	ErrClosed = errors.New("this watcher is stopping")
)

// NotLeaderError is an ErrNotLeader with the leader's ID and address.
type NotLeaderError struct{ ID, Addr string }

func (e *NotLeaderError) Error() string {
	return fmt.Sprintf("%s: ask %s at %s", ErrNotLeader, e.ID, e.Addr)
}

// Is makes errors.Is(err, ErrNotLeader) hold.
func (e *NotLeaderError) Is(target error) bool { return target == ErrNotLeader }
