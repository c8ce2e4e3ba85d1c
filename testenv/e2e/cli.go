package e2e

import (
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/stage"
)

// The exit codes that "failoverd help" documents.
const (
	ExitDone     = 0
	ExitFailed   = 1
	ExitUsage    = 2
	ExitRefused  = 3
	ExitUnknown  = 4
	ExitNoQuorum = 5
	ExitHung     = 6
)

// raceReport begins what the race detector prints.
const raceReport = "WARNING: DATA RACE"

// CLI runs failoverd commands. The zero value gives them no input and no FAILOVERD_ variables.
type CLI struct {
	Stdin io.Reader
	Env   []string // further variables, as NAME=value
}

// Run runs one command of [RaceProgram] and returns its exit code, standard output and standard error.
// A data race in the command fails the test.
func (c CLI) Run(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), RaceProgram(t), args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.Stdin, &stdout, &stderr
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "FAILOVERD_") })
	inherited = append(inherited, "FAILOVERD_CLIENT="+os.DevNull)                   // not the developer's client file
	cmd.Env = slices.Concat(inherited, c.Env, []string{"GORACE=atexit_sleep_ms=0"}) // the default is a second at each exit
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }           // a restore has a server to stop
	cmd.WaitDelay = time.Minute
	if err := cmd.Run(); cmd.ProcessState == nil {
		return -1, "", err.Error()
	}
	assert.NotContains(t, stderr.String(), raceReport, "failoverd %v", args)
	return cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()
}

// Run runs a command that needs no watcher. See [CLI.Run].
func Run(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	return CLI{}.Run(t, args...)
}

// Command runs a command against the stage's watchers, with an operator's certificate. See [CLI.Run].
func Command(t *testing.T, s *stage.Stage, args ...string) (code int, out, errs string) {
	t.Helper()
	return Run(t, slices.Concat(args, s.Flags)...)
}

// Succeed runs a [Command] that must exit with 0, and returns its standard output.
func Succeed(t *testing.T, s *stage.Stage, args ...string) string {
	t.Helper()
	code, out, errs := Command(t, s, args...)
	require.Zero(t, code, "failoverd %v: %s%s", args, out, errs)
	return out
}
