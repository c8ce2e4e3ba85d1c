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
	pending int       // writes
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

func (o *Observed) updateStats(pending, bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if o.pending > 0 {
		o.busy += now.Sub(o.since)
	}
	o.pending, o.bytes, o.since = o.pending+pending, o.bytes+int64(bytes), now
}

// WriteFailed reports whether a write failed for another reason than its condition or the end of its context.
func (o *Observed) WriteFailed() bool { return o.failed.Load() }

func (o *Observed) recordError(ctx context.Context, err error) error {
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrConflict) {
		o.failed.Store(true)
	}
	return err
}

// Put implements Store.
func (o *Observed) Put(ctx context.Context, key string, body []byte, cond Condition) (string, error) {
	defer o.startWrite(len(body))()
	etag, err := o.Store.Put(ctx, key, body, cond)
	return etag, o.recordError(ctx, err)
}

// Upload implements Store.
func (o *Observed) Upload(ctx context.Context, key string) (Upload, error) {
	upload, err := o.Store.Upload(ctx, key)
	if err != nil {
		return nil, o.recordError(ctx, err)
	}
	return observedUpload{upload, o}, nil
}

type observedUpload struct {
	Upload
	store *Observed
}

// Write implements Upload.
func (u observedUpload) Write(ctx context.Context, p []byte) error {
	defer u.store.startWrite(len(p))()
	return u.store.recordError(ctx, u.Upload.Write(ctx, p))
}

// Commit implements Upload.
func (u observedUpload) Commit(ctx context.Context, cond Condition) error {
	defer u.store.startWrite(0)()
	return u.store.recordError(ctx, u.Upload.Commit(ctx, cond))
}
