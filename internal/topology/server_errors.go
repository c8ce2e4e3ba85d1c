package topology

import (
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/host/printable"
)

// ErrUnreachable is wrapped by every method of reach.Server when no answer came: the
// server is down, frozen or cut off, and the outcome of a change is unknown.
var ErrUnreachable = errors.New("unreachable")

// ErrNotYet says that a wait ended before its condition held.
var ErrNotYet = errors.New("not yet")

// HeldUpError names the sessions whose statements keep a server from becoming read-only. It is an ErrNotYet.
type HeldUpError struct {
	// Sessions are their ids, without the threads of replication. Who describes them all.
	Sessions []uint64
	Who      []string
	// Behind describes the session for whose locks a pile-up of them waits, if there is one.
	Behind string
}

// Names describes the first few sessions, and counts the rest.
func (e *HeldUpError) Names() string {
	return printable.List(e.Who, 3)
}

// Error names the sessions, and says what to do.
func (e *HeldUpError) Error() string {
	if e.Behind != "" {
		return fmt.Sprintf("the server still takes writes: closing it would be held up by %d statements, which wait for the locks of %s: "+
			"have that session finish, or end it with \"failoverd kill\": %s", len(e.Who), e.Behind, ErrNotYet)
	}
	return fmt.Sprintf("the server still takes writes: closing it would be held up by %s: wait until that ends, or end it with KILL. "+
		"If commits hang there, \"failoverd status\" says what to do: %s", e.Names(), ErrNotYet)
}

// Unwrap returns ErrNotYet.
func (e *HeldUpError) Unwrap() error { return ErrNotYet }

// ErrUnderway is wrapped in the error of a step that needs more time although nothing is wrong. The step is tried again, and other repairs
// may go first.
var ErrUnderway = errors.New("under way")
