package requests

import (
	"context"
	"time"
)

// Clock tells the time and waits. The simulator replaces it to control time.
type Clock interface {
	Now() time.Time
	// Await returns true as soon as the condition holds, and false after the timeout or when ctx ends.
	Await(ctx context.Context, timeout time.Duration, until Condition) bool
}

// Condition reports whether a wait is over. It also returns a channel that is closed when the answer may have changed.
type Condition func() (holds bool, changed <-chan struct{})

// MaxPollGap is how long a guard or a web server may take from the answer of a long poll to its next request.
const MaxPollGap = 200 * time.Millisecond

// PollInterval is the time between two checks of a condition that a request waits for.
const PollInterval = 100 * time.Millisecond

// PollUntil calls holds every PollInterval until it returns true, the timeout passes or ctx ends.
func (r Runner) PollUntil(ctx context.Context, timeout time.Duration, holds func() bool) {
	for ; timeout > 0 && ctx.Err() == nil && !holds(); timeout -= PollInterval {
		r.Clock.Await(ctx, PollInterval, func() (bool, <-chan struct{}) { return false, nil })
	}
}

// WallClock is the real Clock. Use WallClock(time.Now).
type WallClock func() time.Time

// Now returns the current time.
func (c WallClock) Now() time.Time { return c() }

// Await blocks until the condition holds, and returns true. It returns false if the timeout passes or ctx ends first.
func (WallClock) Await(ctx context.Context, timeout time.Duration, until Condition) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		holds, changed := until()
		if holds {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
