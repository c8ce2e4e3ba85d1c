// Package undo is the adapter that takes back the row changes of logged transactions at a master, and keeps all later writes. It
// compares each row with the image that the transactions left, and writes the image that they found. The package must not change a row
// that differs from its image, nor any row that the transactions did not change.
package undo

import "fmt"

// InsufficientError says why the binary log does not suffice to take the transactions back. Nothing was changed.
type InsufficientError struct{ Why string }

func (e *InsufficientError) Error() string { return e.Why }

func insufficient(format string, args ...any) error {
	return &InsufficientError{fmt.Sprintf(format, args...)}
}
