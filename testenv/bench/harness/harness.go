// Package harness has what all benchmarks share: statistics, tables, and the facts of a machine and of a process. It must not import a
// benchmark.
package harness

import (
	"context"
	"fmt"
	"os"
	"time"
)

// Run runs a benchmark. binary is the absolute path of the program that is measured.
type Run func(ctx context.Context, binary string) error

// Say tells of progress on the standard error, apart from the tables.
func Say(text string) { fmt.Fprintln(os.Stderr, time.Now().Format(time.TimeOnly), text) }

// Sayf is Say with a format.
func Sayf(format string, args ...any) { Say(fmt.Sprintf(format, args...)) }
