package conn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// Error numbers of the MySQL 9.7 Error Message Reference that failoverd branches on.
const (
	CodeTooManyConnections   = 1040
	CodeOutOfResources       = 1041
	CodeServerShutdown       = 1053
	CodeSyntax               = 1064
	CodeNoSuchThread         = 1094
	CodeTableDenied          = 1142
	codeNoSuchDatabase       = 1049
	CodeNoSuchTable          = 1146
	CodeCannotCreateThread   = 1135
	CodeInitConnect          = 1184
	CodeUnknownVariable      = 1193
	CodeTooManyUserConns     = 1203
	CodeUserLimitReached     = 1226
	CodeReplicaNotConfigured = 1200
	CodeLockWait             = 1205
	CodeReadOnly             = 1290
	CodeXAFailed             = 1401
	CodeAccessDenied         = 1045
	CodePluginNotLoaded      = 1524
	CodeMustChangePassword   = 1820
	CodePasswordExpired      = 1862
	CodeClientTLS            = 2026
	CodeClientNoPlugin       = 2059
	CodeClientPlugin         = 2061
	codeQueryTimeout         = 3024
	CodeAccountLocked        = 3118
	CodeSecureTransport      = 3159
	CodeTooManyClones        = 3634
	CodeNotSupervised        = 3707
	CodeLockedForBackup      = 3857
	CodeClonePlugin          = 3870
)

// ErrorNumber returns MySQL's error number, or 0 when the error did not come from the server.
func ErrorNumber(err error) uint16 {
	if refusal, ok := errors.AsType[*mysqldriver.MySQLError](err); ok {
		return refusal.Number
	}
	return 0
}

// WrapError prefixes err with op, and adds topology.ErrUnreachable if the server did not answer. It returns nil for nil.
// It removes the secrets from the message, because a server may quote the statement.
func WrapError(op string, err error, secrets ...string) error {
	if err == nil {
		return nil
	}
	if NoAnswer(err) {
		return fmt.Errorf("%s: %w: %w", op, topology.ErrUnreachable, cause.Plain(err))
	}
	if ErrorNumber(err) == CodeSyntax && len(secrets) > 0 {
		return &redactedError{fmt.Sprintf("%s: the server refused the statement's syntax (error %d)", op, CodeSyntax), err}
	}
	text := WithoutValues(err).Error()
	longestFirst := func(a, b string) int { return len(b) - len(a) } // one secret may be part of another
	for _, secret := range slices.SortedFunc(slices.Values(secrets), longestFirst) {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "***")
		}
	}
	return &redactedError{op + ": " + text, err}
}

// WithoutValues masks the row values in an error of the server. It returns any other error, and nil, as it is.
func WithoutValues(err error) error {
	refusal, ok := errors.AsType[*mysqldriver.MySQLError](err)
	if !ok {
		return err
	}
	masked := sqltext.ErrorWithoutValues(int(refusal.Number), refusal.Message)
	return &redactedError{strings.Replace(err.Error(), refusal.Message, masked, 1), err}
}

// NoSuchTable reports whether the server said that a table, or its database, does not exist.
func NoSuchTable(err error) bool {
	number := ErrorNumber(err)
	return number == CodeNoSuchTable || number == codeNoSuchDatabase
}

// redactedError is an error whose text has no secrets. Its cause may hold them, so it is only for errors.Is and errors.As, never for
// display.
type redactedError struct {
	text  string
	cause error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.cause }

// NoAnswer reports whether err is a network failure, a timeout, a cancellation or a server shutdown.
func NoAnswer(err error) bool {
	if number := ErrorNumber(err); number != 0 {
		return number == CodeServerShutdown
	}
	var network net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		errors.Is(err, driver.ErrBadConn) || errors.Is(err, mysqldriver.ErrInvalidConn) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &network)
}

// Late reports whether err says only that the server did not answer in time. That tells nothing of an account.
func Late(err error) bool {
	number := ErrorNumber(err)
	return NoAnswer(err) || errors.Is(err, topology.ErrUnreachable) || errors.Is(err, sql.ErrConnDone) || number == CodeLockWait ||
		number == codeQueryTimeout
}

// ContactOf classifies the result of a connection attempt; nil gives topology.Answered. Only Refused and Silent (no answer) suggest a dead
// server.
func ContactOf(err error) topology.Contact {
	if errors.Is(err, ErrStranger) { // whatever the stranger has said, the server has not answered
		return topology.Silent
	}
	if number := ErrorNumber(err); number != 0 {
		return contactOfNumber(number)
	}
	var call *os.SyscallError
	var dns *net.DNSError
	var network net.Error
	switch {
	case err == nil:
		return topology.Answered
	case errors.Is(err, ErrUnverified):
		return topology.Denied
	case errors.As(err, &dns): // there is no last good address either
		return topology.Unclear
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return topology.Refused
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH),
		errors.Is(err, syscall.EHOSTDOWN), errors.Is(err, syscall.ETIMEDOUT):
		return topology.Silent
	case errors.As(err, &call) && call.Syscall == "connect" && errors.Is(call, syscall.EINVAL): // a blackhole route, see ip-route(8)
		return topology.Silent
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return topology.Silent
	case errors.As(err, &network) && network.Timeout():
		return topology.Silent
	}
	return topology.Unclear
}

// Denied reports whether err means that the login was refused or that the account lacks a privilege.
func Denied(err error) bool { return ContactOf(err) == topology.Denied }

// contactOfNumber classifies a MySQL error number. It never reports a dead server, because the server itself sent the error.
func contactOfNumber(number uint16) topology.Contact {
	switch number {
	case CodeTooManyConnections, CodeOutOfResources, CodeCannotCreateThread, CodeTooManyUserConns, CodeUserLimitReached:
		return topology.Busy
	case 3032:
		return topology.Offline
	case 1044, 1045, // access denied to a database, to a user
		1129, 1130, // host blocked after too many broken handshakes, host not allowed
		1142, 1143, 1227, // a privilege is missing
		1251, CodePluginNotLoaded, // the account's authentication plugin is not spoken or not loaded
		1698,       // access denied without password
		1820, 1862, // the password must be changed, has expired
		CodeAccountLocked,
		3159, // only encrypted connections
		3955: // account blocked for a while
		return topology.Denied
	}
	return topology.Unclear
}

// Broken reports whether err means that an open connection was cut or the server shut down. A timeout or a refused connect does not count.
func Broken(err error) bool {
	return errors.Is(err, mysqldriver.ErrInvalidConn) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		ErrorNumber(err) == CodeServerShutdown
}
