package object

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// Observed is a Store wrapper that records write failures, bytes written and time spent writing. A job that also reads from elsewhere uses
// it to tell whether an error or a delay was the store's.
type Observed struct {
	Store
	failed atomic.Bool

	mu      sync.Mutex
	pending int       // number of writes in progress
	since   time.Time // when the last write began or ended
	bytes   int64
	busy    time.Duration
}

// Written returns how many bytes the store was given, and for how long at least one write waited for it.
func (o *Observed) Written() (bytes int64, busy time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes, o.busy
}

// startWrite records the start of a write of this size. The caller calls done when it ends.
func (o *Observed) startWrite(bytes int) (done func()) {
	o.updateStats(1, 0)
	return func() { o.updateStats(-1, bytes) }
}

// updateStats adds pending to the number of writes in progress and bytes to the total written, and updates the time spent writing.
func (o *Observed) updateStats(pending, bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if o.pending > 0 {
		o.busy += now.Sub(o.since)
	}
	o.pending, o.bytes, o.since = o.pending+pending, o.bytes+int64(bytes), now
}

// WriteFailed reports whether any write has failed. An unmet condition or a cancelled context does not count.
func (o *Observed) WriteFailed() bool { return o.failed.Load() }

// recordError records err for WriteFailed if it is the store's failure, and returns it unchanged.
func (o *Observed) recordError(ctx context.Context, err error) error {
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrConflict) {
		o.failed.Store(true)
	}
	return err
}

// Put writes an object to the wrapped store, and records the size, duration and any failure.
func (o *Observed) Put(ctx context.Context, key string, body []byte, cond Condition) (string, error) {
	defer o.startWrite(len(body))()
	etag, err := o.Store.Put(ctx, key, body, cond)
	return etag, o.recordError(ctx, err)
}

// Upload begins an upload to the wrapped store, whose writes are recorded like those of Put.
func (o *Observed) Upload(ctx context.Context, key string) (Upload, error) {
	upload, err := o.Store.Upload(ctx, key)
	if err != nil {
		return nil, o.recordError(ctx, err)
	}
	return observedUpload{upload, o}, nil
}

// observedUpload is an Upload that records its writes in an Observed store.
type observedUpload struct {
	Upload
	store *Observed
}

// Write appends p to the upload, and records the size, duration and any failure.
func (u observedUpload) Write(ctx context.Context, p []byte) error {
	defer u.store.startWrite(len(p))()
	return u.store.recordError(ctx, u.Upload.Write(ctx, p))
}

// Commit completes the upload, and records any failure.
func (u observedUpload) Commit(ctx context.Context, cond Condition) error {
	defer u.store.startWrite(0)()
	return u.store.recordError(ctx, u.Upload.Commit(ctx, cond))
}
