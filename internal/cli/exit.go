package cli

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
	ExitDone     = 0
	ExitFailed   = 1
	ExitUsage    = 2
	ExitRefused  = 3
	ExitUnknown  = 4
	ExitNoQuorum = 5
	ExitBehind   = 7 // 6 is serve.ExitHung
)

// ExitHelp lists the exit codes for the help.
const ExitHelp = `Exit codes:
  0  done
  1  failed (no watcher answers, a finding of "doctor", anything not below)
  2  wrong usage: nothing was asked for ("apply --detailed-exitcode": something changed)
  3  refused, or taken back: nothing was changed
  4  outcome unknown, or not finished yet: see the hint before asking again
  5  the watchers have no quorum: nothing was changed
  6  "serve": a part of this watcher stalled, and it exited to be restarted
  7  done, but too few web servers run on it yet ("switchover --wait-followers")
"failoverd check" has those of Nagios: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.`

// ExitError is an error with its exit code and what to do about it.
type ExitError struct {
	Code    int
	Message string   // empty if the command has already printed everything
	Reasons []string // one sentence for each reason of the failure
	Hint    string
	Cause   error
}

func (e *ExitError) Error() string { return e.Message }

// Unwrap returns the cause.
func (e *ExitError) Unwrap() error { return e.Cause }

// Exitf returns an error that ends the command with this exit code and a formatted message.
func Exitf(code int, format string, args ...any) *ExitError {
	return &ExitError{Code: code, Message: fmt.Sprintf(format, args...)}
}

// WithHint sets the line that says what to do next, and returns e.
func (e *ExitError) WithHint(format string, args ...any) *ExitError {
	e.Hint = fmt.Sprintf(format, args...)
	return e
}

// UsageError wraps an error in the command line or a configuration file, and gives it exit code 2.
func UsageError(err error) error {
	return &ExitError{Code: ExitUsage, Message: err.Error(), Cause: err}
}

// Usagef returns a formatted error that makes the command exit with the code for wrong usage.
func Usagef(format string, args ...any) error { return UsageError(fmt.Errorf(format, args...)) }

// ToExitError converts any error to an ExitError with an exit code and a hint.
func ToExitError(ctx context.Context, err error) *ExitError {
	if known, ok := errors.AsType[*ExitError](err); ok {
		return known
	}
	if answer, ok := errors.AsType[*api.Error](err); ok {
		return &ExitError{Code: exitCodeOf(answer.Code), Message: answer.Message, Reasons: answer.Reasons, Hint: answer.Help}
	}
	_, misconfigured := errors.AsType[*app.ConfigError](err)
	switch {
	case misconfigured:
		return &ExitError{Code: ExitUsage, Message: err.Error()}
	case ctx.Err() != nil:
		return Exitf(ExitFailed, "interrupted")
	case errors.Is(err, api.ErrUnreachable):
		return &ExitError{Code: ExitFailed, Message: err.Error(),
			Hint: "the watchers' addresses come from --endpoints, FAILOVERD_ENDPOINTS or client.yaml, and are " + api.DefaultListen + " otherwise"}
	case isCobraUsage(err):
		return &ExitError{Code: ExitUsage, Message: err.Error(),
			Hint: "\"failoverd help\" lists the commands, \"failoverd COMMAND --help\" the flags"}
	}
	return &ExitError{Code: ExitFailed, Message: cause.Plain(err).Error()}
}

func exitCodeOf(code api.Code) int {
	switch code {
	case api.BadRequest, api.NotFound:
		return ExitUsage
	case api.Refused, api.Stale, api.Forbidden:
		return ExitRefused
	case api.UnknownOutcome:
		return ExitUnknown
	case api.NoQuorum:
		return ExitNoQuorum
	}
	return ExitFailed
}

// isCobraUsage reports whether err is a usage error of cobra's own completion commands. These errors have no type.
func isCobraUsage(err error) bool {
	return strings.HasPrefix(err.Error(), "unknown command") || strings.HasPrefix(err.Error(), "requires at least")
}
