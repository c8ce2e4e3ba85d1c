package object

import (
	"context"
	"fmt"
	"sync"
)

// Reopening stands for a store that could not be opened. Each request tries that again, and fails with ErrUnavailable until it works.
type Reopening struct {
	Open func(context.Context) (Store, error)

	mu     sync.Mutex
	opened Store
}

func whenOpen[T any](ctx context.Context, r *Reopening, do func(Store) (T, error)) (result T, err error) {
	r.mu.Lock()
	if r.opened == nil {
		r.opened, err = r.Open(ctx)
	}
	store := r.opened
	r.mu.Unlock()
	if err != nil {
		return result, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return do(store)
}

// Get implements Store.
func (r *Reopening) Get(ctx context.Context, key string) (Object, error) {
	return whenOpen(ctx, r, func(s Store) (Object, error) { return s.Get(ctx, key) })
}

// GetIfChanged implements Store.
func (r *Reopening) GetIfChanged(ctx context.Context, key, etag string) (Object, error) {
	return whenOpen(ctx, r, func(s Store) (Object, error) { return s.GetIfChanged(ctx, key, etag) })
}

// GetRange implements Store.
func (r *Reopening) GetRange(ctx context.Context, key string, offset, size int64) ([]byte, error) {
	return whenOpen(ctx, r, func(s Store) ([]byte, error) { return s.GetRange(ctx, key, offset, size) })
}

// Put implements Store.
func (r *Reopening) Put(ctx context.Context, key string, body []byte, cond Condition) (string, error) {
	return whenOpen(ctx, r, func(s Store) (string, error) { return s.Put(ctx, key, body, cond) })
}

// Upload implements Store.
func (r *Reopening) Upload(ctx context.Context, key string) (Upload, error) {
	return whenOpen(ctx, r, func(s Store) (Upload, error) { return s.Upload(ctx, key) })
}

// List implements Store.
func (r *Reopening) List(ctx context.Context, prefix string) ([]Entry, error) {
	return whenOpen(ctx, r, func(s Store) ([]Entry, error) { return s.List(ctx, prefix) })
}

// Delete implements Store.
func (r *Reopening) Delete(ctx context.Context, key string) error {
	_, err := whenOpen(ctx, r, func(s Store) (struct{}, error) { return struct{}{}, s.Delete(ctx, key) })
	return err
}

// Unfinished implements Store.
func (r *Reopening) Unfinished(ctx context.Context, prefix string) ([]Unfinished, error) {
	return whenOpen(ctx, r, func(s Store) ([]Unfinished, error) { return s.Unfinished(ctx, prefix) })
}

// Discard implements Store.
func (r *Reopening) Discard(ctx context.Context, u Unfinished) error {
	_, err := whenOpen(ctx, r, func(s Store) (struct{}, error) { return struct{}{}, s.Discard(ctx, u) })
	return err
}
