package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/host/cause"
)

// The exit codes. Scripts branch on them, so they keep their meaning.
const (
	exitDone     = 0
	exitFailed   = 1
	exitUsage    = 2
	exitRefused  = 3
	exitUnknown  = 4
	exitNoQuorum = 5
	exitBehind   = 7 // 6 is serve.ExitHung
)

const exitHelp = `Exit codes:
  0  done
  1  failed (no watcher answers, a finding of "doctor", anything not below)
  2  wrong usage: nothing was asked for ("apply --detailed-exitcode": something changed)
  3  refused, or taken back: nothing was changed
  4  outcome unknown, or not finished yet: see the hint before asking again
  5  the watchers have no quorum: nothing was changed
  6  "serve": a part of this watcher stalled, and it exited to be restarted
  7  done, but too few web servers run on it yet ("switchover --wait-followers")
"failoverd check" has those of Nagios: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.`

// exitError is an error with its exit code and what to do about it.
type exitError struct {
	code    int
	message string   // empty if the command has already printed everything
	reasons []string // one sentence for each reason of the failure
	hint    string
	cause   error
}

func (e *exitError) Error() string { return e.message }
func (e *exitError) Unwrap() error { return e.cause }

// exitf returns an error that ends the command with this exit code and a formatted message.
func exitf(code int, format string, args ...any) *exitError {
	return &exitError{code: code, message: fmt.Sprintf(format, args...)}
}

// withHint sets the line that says what to do next, and returns e.
func (e *exitError) withHint(format string, args ...any) *exitError {
	e.hint = fmt.Sprintf(format, args...)
	return e
}

// usageError wraps an error in the command line or a configuration file, and gives it exit code 2.
func usageError(err error) error {
	return &exitError{code: exitUsage, message: err.Error(), cause: err}
}

// usagef returns a formatted error that makes the command exit with the code for wrong usage.
func usagef(format string, args ...any) error { return usageError(fmt.Errorf(format, args...)) }

// toExitError converts any error to an exitError with an exit code and a hint.
func toExitError(ctx context.Context, err error) *exitError {
	if known, ok := errors.AsType[*exitError](err); ok {
		return known
	}
	if answer, ok := errors.AsType[*api.Error](err); ok {
		return &exitError{code: exitCodeOf(answer.Code), message: answer.Message, reasons: answer.Reasons, hint: answer.Help}
	}
	_, misconfigured := errors.AsType[*app.ConfigError](err)
	switch {
	case misconfigured:
		return &exitError{code: exitUsage, message: err.Error()}
	case ctx.Err() != nil:
		return exitf(exitFailed, "interrupted")
	case errors.Is(err, api.ErrUnreachable):
		return &exitError{code: exitFailed, message: err.Error(),
			hint: "the watchers' addresses come from --endpoints, FAILOVERD_ENDPOINTS or client.yaml, and are " + api.DefaultListen + " otherwise"}
	case isCobraUsage(err):
		return &exitError{code: exitUsage, message: err.Error(),
			hint: "\"failoverd help\" lists the commands, \"failoverd COMMAND --help\" the flags"}
	}
	return &exitError{code: exitFailed, message: cause.Plain(err).Error()}
}

func exitCodeOf(code api.Code) int {
	switch code {
	case api.BadRequest, api.NotFound:
		return exitUsage
	case api.Refused, api.Stale, api.Forbidden:
		return exitRefused
	case api.UnknownOutcome:
		return exitUnknown
	case api.NoQuorum:
		return exitNoQuorum
	}
	return exitFailed
}

// isCobraUsage reports whether err is a usage error of cobra's own completion commands. These errors have no type.
func isCobraUsage(err error) bool {
	return strings.HasPrefix(err.Error(), "unknown command") || strings.HasPrefix(err.Error(), "requires at least")
}
