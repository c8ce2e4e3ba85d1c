package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/failoverd/failoverd/internal/control"
)

// Code is what kind of failure an Error is. Programs branch on it.
type Code = control.Code

// The codes. Except for UnknownOutcome and Internal, nothing changed.
const (
	BadRequest     = control.BadRequest
	NotFound       = control.NotFound
	Refused        = control.Refused
	Stale          = control.Stale
	NoQuorum       = control.NoQuorum
	UnknownOutcome = control.UnknownOutcome
	Forbidden      = control.Forbidden
	Internal       = control.Internal
	NotInRole      = control.NotInRole
)

// What a Backend says in its errors, and what errors.Is finds in those of a Client.
var (
	ErrNotLeader      = control.ErrNotLeader
	ErrNoQuorum       = control.ErrNoQuorum
	ErrNotFound       = control.ErrNotFound
	ErrUnknownOutcome = control.ErrUnknownOutcome
)

// Error is the body of every answer that is not a success, and what the Client returns for it.
type Error control.Error

// Error is the message with its reasons.
func (e *Error) Error() string { return e.Unwrap().Error() }

// Unwrap makes errors.Is work alike on both sides of the wire.
func (e *Error) Unwrap() error { return (*control.Error)(e) }

// Status is that of the HTTP answer.
func (e *Error) Status() int {
	switch e.Code {
	case BadRequest:
		return http.StatusBadRequest
	case NotFound:
		return http.StatusNotFound
	case Refused, Stale:
		return http.StatusConflict
	case NoQuorum, NotInRole:
		return http.StatusServiceUnavailable
	case UnknownOutcome:
		return http.StatusGatewayTimeout
	case Forbidden:
		return http.StatusForbidden
	}
	return http.StatusInternalServerError
}

func asError(err error) *Error { return (*Error)(control.AsError(err)) }

// internalError is for errors that are not refusals, for example a server that could not be asked.
func internalError(err error) error { return control.Failure(err) }

func noProduct(name string, known []string) error { return control.NoProduct(name, known) }

func badRequest(format string, args ...any) error {
	return &Error{Code: BadRequest, Message: fmt.Sprintf(format, args...)}
}

func writeError(w http.ResponseWriter, err error) {
	e := asError(err)
	writeJSON(w, e.Status(), e)
}

// encoded is an answer that is JSON already.
type encoded []byte

func writeJSON(w http.ResponseWriter, status int, body any) {
	data, is := body.(encoded)
	if !is {
		var err error
		if data, err = json.Marshal(body); err != nil {
			panic(err) // plain data always encodes
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Length", strconv.Itoa(len(data)+1))
	w.WriteHeader(status)
	_, _ = w.Write(append(data, '\n')) // a caller that went away asks again
}
