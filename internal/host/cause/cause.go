// Package cause rewrites the errors of Go's network packages and of the AWS SDK as one readable line. The original error stays wrapped, for
// errors.Is and errors.As. The package must not know chains or backups.
package cause

import (
	"errors"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// Plain rewrites Go's wording for timeouts and dial errors in err's text, such as "context deadline exceeded". Any other error, and nil,
// is returned unchanged.
func Plain(err error) error {
	if err == nil {
		return nil
	}
	text := goDial.ReplaceAllString(goDeadline.ReplaceAllString(err.Error(), noAnswer), "$1: ")
	if text == err.Error() {
		return err
	}
	return WithText(err, text)
}

const noAnswer = "no answer in time"

var (
	goDeadline = regexp.MustCompile(`context deadline exceeded( \(Client\.Timeout[^)]*\))?|i/o timeout`)
	goDial     = regexp.MustCompile(`dial tcp (\S+): (?:connect: )?`)
)

// OfRequest shortens an error of an HTTP client or of the AWS SDK to its root cause, such as "10.0.0.9:9000: connection refused". It
// returns nil for nil.
func OfRequest(err error) error {
	if err == nil {
		return nil
	}
	return Plain(WithText(err, requestText(err)))
}

// operationError and apiError are smithy.OperationError and smithy.APIError. This package does not import the SDK.
type (
	operationError interface {
		error
		Service() string
		Unwrap() error
	}
	apiError interface {
		error
		ErrorCode() string
		ErrorMessage() string
	}
)

// metadataService is the EC2 instance metadata service, the last place where the AWS SDK looks for credentials.
const metadataService = "ec2imds"

// requestText returns the root cause of an HTTP or AWS SDK error as one line.
func requestText(err error) string {
	if operation, ok := errors.AsType[operationError](err); ok {
		err = operation.Unwrap()
	}
	if login, ok := errors.AsType[operationError](err); ok { // the SDK asks another service for credentials first
		if login.Service() == metadataService {
			return "no AWS credentials were found: not in AWS_ACCESS_KEY_ID, in ~/.aws, or as the role of an EC2 instance"
		}
		return "no AWS credentials from " + login.Service() + ": " + requestText(login)
	}
	if answer, ok := errors.AsType[apiError](err); ok {
		return answer.ErrorCode() + ": " + strings.TrimSuffix(answer.ErrorMessage(), ".")
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		if address, unreadable := url.Parse(request.URL); unreadable == nil {
			return address.Host + ": " + networkText(request.Err)
		}
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}

// networkText returns a network error's text without the system call and the addresses. The local port varies, and the same fault should
// read the same.
func networkText(err error) string {
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		return call.Err.Error()
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Timeout() {
		return noAnswer
	}
	return err.Error()
}

// WithText returns an error that wraps err and has text as its message.
func WithText(err error, text string) error { return &rewordedError{text, err} }

// rewordedError wraps err, and has text as its message instead of err's.
type rewordedError struct {
	text string
	err  error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.err }
