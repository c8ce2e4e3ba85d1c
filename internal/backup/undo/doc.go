// Package undo is the adapter that takes back the row changes of logged transactions at a master. It follows each row through the later
// log, compares it with the master's, and restores the values that nothing has changed since. The package must not overwrite a later write.
package undo

import (
	"errors"
	"fmt"
)

var (
	// ErrReadOnly means that the server is no master that takes writes.
	ErrReadOnly = errors.New("it is read-only")
	// ErrPrivilege means that the account could overlook a foreign key or a trigger.
	ErrPrivilege = errors.New("the account needs SELECT and TRIGGER ON *.*")
	// ErrUnknownOutcome means that a COMMIT was sent, and not answered.
	ErrUnknownOutcome = errors.New("the undo may have been committed")
)

// InsufficientError says why the binary log does not suffice to take the transactions back. Nothing was changed.
type InsufficientError struct{ Why string }

func (e *InsufficientError) Error() string { return e.Why }

func insufficient(format string, args ...any) error {
	return &InsufficientError{fmt.Sprintf(format, args...)}
}
