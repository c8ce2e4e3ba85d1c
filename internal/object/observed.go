package object

import (
	"context"
	"errors"
	"sync/atomic"
)

// Observed is a Store that remembers whether it failed a write. After work that both reads elsewhere and writes here, it tells whose
// fault an error was.
type Observed struct {
	Store
	failed atomic.Bool
}

// WriteFailed reports whether a write failed for another reason than its condition or the end of its context.
func (o *Observed) WriteFailed() bool { return o.failed.Load() }

func (o *Observed) note(ctx context.Context, err error) error {
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrConflict) {
		o.failed.Store(true)
	}
	return err
}

// Put implements Store.
func (o *Observed) Put(ctx context.Context, key string, body []byte, cond Condition) (string, error) {
	etag, err := o.Store.Put(ctx, key, body, cond)
	return etag, o.note(ctx, err)
}

// Upload implements Store.
func (o *Observed) Upload(ctx context.Context, key string) (Upload, error) {
	upload, err := o.Store.Upload(ctx, key)
	if err != nil {
		return nil, o.note(ctx, err)
	}
	return observedUpload{upload, o}, nil
}

type observedUpload struct {
	Upload
	store *Observed
}

// Write implements Upload.
func (u observedUpload) Write(ctx context.Context, p []byte) error {
	return u.store.note(ctx, u.Upload.Write(ctx, p))
}

// Commit implements Upload.
func (u observedUpload) Commit(ctx context.Context, cond Condition) error {
	return u.store.note(ctx, u.Upload.Commit(ctx, cond))
}
