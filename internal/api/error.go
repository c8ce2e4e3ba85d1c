package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/failoverd/failoverd/internal/journal"
)

// Code is the machine-readable kind of an Error.
type Code string

// The codes. Except for UnknownOutcome and Internal, nothing changed.
const (
	BadRequest     Code = "bad-request"
	NotFound       Code = "not-found"
	Refused        Code = "refused"
	Stale          Code = "stale"
	NoQuorum       Code = "no-quorum"
	UnknownOutcome Code = "unknown-outcome"
	Forbidden      Code = "forbidden"
	Internal       Code = "internal"
	NotInRole      Code = "not-in-role"
	Throttled      Code = "throttled"
)

// Error says why a request failed and what to do about it.
type Error struct {
	Code    Code   `json:"code"`
	Message string `json:"error"`
	// Reasons has one sentence for each reason of a refusal.
	Reasons []string `json:"reasons,omitempty"`
	// Help is what to do about it, often a command.
	Help string `json:"help,omitempty"`
	// Plan is the ID of the plan that the error is about, 0 when there is none or it is not known.
	Plan uint64 `json:"plan,omitempty"`
	// Backup is set when a rebuild was refused for lack of a donor, and the server can be restored from a backup instead.
	Backup *CopyInstead `json:"copy,omitempty"`
	// Shortens is true if the request is Refused only because it would end something earlier, and lacks "shorten".
	Shortens bool `json:"shortens,omitempty"`
	// Revoked is true if the request is Forbidden because the caller's certificate was revoked.
	Revoked bool `json:"revoked,omitempty"`
	// Stranger is set if the request is Refused because the caller is not taken for the host that its certificate names.
	Stranger Stranger `json:"stranger,omitempty"`
}

// CopyInstead is part of the Error for a refused rebuild. It suggests restoring the named server from a backup instead of cloning it.
type CopyInstead struct {
	Server string `json:"server"`
	Addr   string `json:"addr"` // host:port
	// UUID is the last known server_uuid, from before the server was set up again.
	UUID string `json:"uuid,omitempty"`
	// Choice is true if a clone is possible too, provided that the caller accepts the data loss named in Error.Reasons.
	Choice bool `json:"choice,omitempty"`
}

// Error returns the message with its reasons.
func (e *Error) Error() string {
	if len(e.Reasons) == 0 {
		return e.Message
	}
	return e.Message + ": " + strings.Join(e.Reasons, "; ")
}

// Is reports whether e's code corresponds to target: ErrNoQuorum, ErrNotFound, ErrUnknownOutcome or journal.ErrStale.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrNoQuorum:
		return e.Code == NoQuorum
	case ErrNotFound:
		return e.Code == NotFound
	case ErrUnknownOutcome:
		return e.Code == UnknownOutcome
	case journal.ErrStale:
		return e.Code == Stale
	}
	return false
}

// The values of Error.Help for the codes NoQuorum, UnknownOutcome and Stale.
const (
	HelpNoCluster = "for a new installation run \"failoverd watchers bootstrap\" on the machine of each watcher; " +
		"a watcher that lost its disk waits for the leader, and a further one for \"failoverd watchers add\""
	HelpNoQuorum = "a majority of the watchers must be up and see each other: run \"failoverd watchers\" against each of them"
	HelpUnknown  = "the change may or may not have happened, do not repeat it blindly: " +
		"run \"failoverd status\" and \"failoverd history\" to see"
	HelpStale = "the state changed in the meantime: run \"failoverd status\" and decide again"
)

// The errors that a watcher returns in normal operation, for example during an election.
var (
	ErrNotLeader      = errors.New("this watcher is not the leader")
	ErrNoQuorum       = errors.New("no majority of the watchers can be reached")
	ErrNotFound       = errors.New("not found")
	ErrUnknownOutcome = errors.New("it is not known whether the change took effect")
)

// Status returns the HTTP status code for the error.
func (e *Error) Status() int {
	switch e.Code {
	case BadRequest:
		return http.StatusBadRequest
	case NotFound:
		return http.StatusNotFound
	case Refused, Stale:
		return http.StatusConflict
	case NoQuorum, NotInRole, Throttled:
		return http.StatusServiceUnavailable
	case UnknownOutcome:
		return http.StatusGatewayTimeout
	case Forbidden:
		return http.StatusForbidden
	}
	return http.StatusInternalServerError
}

// BadRequestf returns an *Error with the code BadRequest.
func BadRequestf(format string, args ...any) error {
	return Errorf(BadRequest, format, args...)
}

// Errorf returns an Error with a code and a formatted message.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// WithHelp sets the text that tells the caller what to do next, and returns e.
func (e *Error) WithHelp(format string, args ...any) *Error {
	e.Help = fmt.Sprintf(format, args...)
	return e
}
