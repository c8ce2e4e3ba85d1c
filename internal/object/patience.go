package object

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

type patienceKey struct{}

// Patiently returns a context in which a store repeats reads through an outage, for as long as it repeats the
// parts of an upload. It is for requests in the midst of long work. Others fail soon, so that a person or another store can step in.
func Patiently(ctx context.Context) context.Context {
	return context.WithValue(ctx, patienceKey{}, true)
}

// IsPatient reports whether ctx comes from Patiently.
func IsPatient(ctx context.Context) bool { return ctx.Value(patienceKey{}) != nil }

// Persist repeats do while the store is unavailable, for about limit.
func Persist(ctx context.Context, limit time.Duration, do func() error) error {
	began, backoff := time.Now(), retry.Backoff{First: time.Second, Max: 16 * time.Second}
	for wait := backoff.First; ; wait = backoff.Next(wait) {
		if err := do(); !errors.Is(err, ErrUnavailable) || time.Since(began) > limit || !retry.Sleep(ctx, wait) {
			return err
		}
	}
}

// TransferTime returns how long so many bytes may take, beyond the timeout of their request.
func TransferTime(size int64) time.Duration {
	const minBytesPerSecond = 512 << 10
	return time.Duration(max(size, 0)) * (time.Second / minBytesPerSecond)
}

// ThrottledPause returns the wait after a 429. Google and Cloudflare R2 allow one write a second to a key.
func ThrottledPause() time.Duration { return time.Second + rand.N(time.Second/5) }
