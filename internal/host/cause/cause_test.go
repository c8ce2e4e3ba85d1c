package cause

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"syscall"
	"testing"

	"github.com/aws/smithy-go"
	"github.com/stretchr/testify/assert"
)

func TestRewordedNetworkErrorStillWrapsTheOriginal(t *testing.T) {
	err := Plain(fmt.Errorf("ping db1: %w", context.DeadlineExceeded))
	assert.EqualError(t, err, "ping db1: no answer in time")
	assert.ErrorIs(t, err, context.DeadlineExceeded)
	assert.EqualError(t, Plain(errors.New("ping: dial tcp [::1]:3306: connect: connection refused")), "ping: [::1]:3306: connection refused")
	assert.EqualError(t, Plain(errors.New("ping: dial tcp 10.0.0.1:3306: i/o timeout")), "ping: 10.0.0.1:3306: no answer in time")
	assert.Same(t, context.Canceled, Plain(context.Canceled))
	assert.NoError(t, Plain(nil))
}

func TestRequestErrorIsShortenedToOneLineCause(t *testing.T) {
	sdk := func(service string, err error) error {
		return &smithy.OperationError{ServiceID: service, OperationName: "Get", Err: fmt.Errorf("exceeded 3 attempts, %w", err)}
	}
	get := func(err error) error {
		return &url.Error{Op: "Get", URL: "https://u:secret@store.example:9000/key?x=1", Err: err}
	}
	refused := get(&net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)})
	denied := &smithy.GenericAPIError{Code: "AccessDenied", Message: "Not you."}
	for _, c := range []struct {
		err  error
		want string
	}{
		{sdk("S3", refused), "store.example:9000: connection refused"},
		{sdk("S3", errors.Join(refused, errors.New("retry quota exceeded"))), "store.example:9000: connection refused"},
		{get(context.DeadlineExceeded), "store.example:9000: no answer in time"},
		{get(&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}), "store.example:9000: no answer in time"},
		{sdk("Route 53", denied), "AccessDenied: Not you"},
		{sdk("S3", sdk("STS", denied)), "no AWS credentials from STS: AccessDenied: Not you"},
		{errors.Join(errors.New("one"), errors.New("two")), "one; two"},
	} {
		assert.EqualError(t, OfRequest(c.err), c.want)
		assert.ErrorIs(t, OfRequest(c.err), c.err)
	}
	assert.NoError(t, OfRequest(nil))
}
