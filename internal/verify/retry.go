package verify

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	// maxTries is how often a call may fail: sessions are killed, and repairs stop replication for a moment.
	maxTries      = 4
	retryInterval = 250 * time.Millisecond
)

// withRetries repeats a call after ErrBusy until the timeout, and a few times after other errors.
func withRetries[T any](ctx context.Context, timeout time.Duration, call func() (T, error)) (T, error) {
	began := time.Now()
	for failures := 0; ; retry.Sleep(ctx, retryInterval) {
		result, err := call()
		if !errors.Is(err, ErrBusy) {
			failures++
		}
		if err != nil && ctx.Err() != nil {
			return result, context.Cause(ctx)
		}
		if err == nil || failures == maxTries || time.Since(began) > timeout {
			return result, err
		}
	}
}
