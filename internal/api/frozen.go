package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// errSilent is the cause with which a request to a frozen watcher is cancelled.
var errSilent = errors.New("it gives no sign of life")

// changeTimeoutFactor lengthens the wait for a silent watcher if the request changes something: giving up leaves its outcome unknown.
const changeTimeoutFactor = 4

// cancelIfFrozen returns a context that ends when the watcher at address has given no sign of life for limit. It asks /livez meanwhile,
// so a slow request to a living watcher is not cut off.
func (c *Client) cancelIfFrozen(ctx context.Context, address *url.URL, limit time.Duration) (context.Context, func()) {
	ctx, heard, stop := withIdleTimeout(ctx, limit)
	livez := address.Scheme + "://" + address.Host + "/livez"
	go func() {
		for retry.Sleep(ctx, limit/3) {
			if c.responds(ctx, livez) {
				heard(limit)
			}
		}
	}()
	return ctx, stop
}

// responds reports whether a GET request gets any response.
func (c *Client) responds(ctx context.Context, address string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return false
	}
	response, err := c.reads.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, io.LimitReader(response.Body, maxReply))
	return err == nil
}

// withIdleTimeout returns a context that is cancelled after limit. Each call of heard restarts the timer with a new limit.
func withIdleTimeout(ctx context.Context, limit time.Duration) (_ context.Context, heard func(next time.Duration), stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(errSilent) })
	return ctx, func(next time.Duration) { timer.Reset(next) }, func() { timer.Stop(); cancel(nil) }
}
