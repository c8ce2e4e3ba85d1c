package backup

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// probeAfter is how long a call may take before the stores are probed. A long call alone proves nothing: it may be a large listing.
	probeAfter = time.Second
	// probeTTL is how long the result of a probe is used.
	probeTTL = 5 * time.Second
)

// slowStores caches which stores were slow at the last probe. If no store answers in time, none counts as slow, and all are waited for.
type slowStores struct {
	once   sync.Once            // creates prompt
	prompt *snapshot.Repository // the repository in which slow stores fail at once

	mu      sync.Mutex
	slow    []string
	probed  time.Time     // when the last probe ended
	probing chan struct{} // closed when the running probe ends; nil without one
}

// failFastRepository returns the repository for queries to all stores. In it a slow store fails as if it were down, so that it delays no
// other. Work on one store, and an unattended restore, use Runner.Repository and wait.
func (c *Runner) failFastRepository() *snapshot.Repository {
	if len(c.Repository.Stores) < 2 {
		return c.Repository
	}
	c.stores.once.Do(func() {
		d := &snapshot.Repository{Product: c.Repository.Product, Codec: c.Repository.Codec, Warn: c.Repository.Warn,
			MaxBases: c.Repository.MaxBases}
		for _, p := range c.Repository.Stores {
			d.Stores = append(d.Stores, snapshot.NamedStore{Name: p.Name, Store: failFastStore{p.Store, c, p.Name}})
		}
		c.stores.prompt = d
	})
	return c.stores.prompt
}

// isSlow reports whether a store is slow. It probes all stores unless that was just done.
func (c *Runner) isSlow(ctx context.Context, store string) bool {
	c.stores.mu.Lock()
	if c.stores.probing == nil && time.Since(c.stores.probed) >= probeTTL {
		c.stores.probing = make(chan struct{})
		go c.probeStores(context.WithoutCancel(ctx)) // it outlasts a call that is answered meanwhile, for the next call needs it too
	}
	probing := c.stores.probing
	c.stores.mu.Unlock()
	if probing != nil {
		select {
		case <-probing:
		case <-ctx.Done():
			return false
		}
	}
	return c.wasSlow(store)
}

// probeStores runs the probe that isSlow has started, and caches which stores are slow.
func (c *Runner) probeStores(ctx context.Context) {
	slow := c.Repository.SlowStores(ctx)
	c.stores.mu.Lock()
	defer c.stores.mu.Unlock()
	close(c.stores.probing)
	c.stores.slow, c.stores.probed, c.stores.probing = slow, time.Now(), nil
}

// wasSlow reports whether the last probe found the store slow.
func (c *Runner) wasSlow(store string) bool {
	c.stores.mu.Lock()
	defer c.stores.mu.Unlock()
	return slices.Contains(c.stores.slow, store)
}

// cancelWhenSlow returns a context that is cancelled with snapshot.ErrSlow if the store stays slow. It checks once per interval. The
// argument looks is the number of consecutive slow results after which it cancels.
func (c *Runner) cancelWhenSlow(ctx context.Context, store string, interval time.Duration, looks int) (context.Context,
	context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for slow := 0; retry.Sleep(ctx, interval); {
			if slow++; !c.isSlow(ctx, store) {
				slow = 0
			} else if slow == looks {
				cancel(snapshot.ErrSlow)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// failFastStore wraps a store so that its calls, except uploads, fail with snapshot.ErrSlow while the store is slow.
type failFastStore struct {
	object.Store
	runner *Runner
	name   string
}

// callUnlessSlow runs one call to a store, and abandons it with snapshot.ErrSlow if the store is or becomes slow.
func callUnlessSlow[T any](ctx context.Context, s failFastStore, call func(context.Context) (T, error)) (none T, err error) {
	if s.runner.wasSlow(s.name) && s.runner.isSlow(ctx, s.name) {
		return none, snapshot.ErrSlow
	}
	ctx, cancel := s.runner.cancelWhenSlow(ctx, s.name, probeAfter, 1)
	defer cancel()
	return object.RunCancelable(ctx, func() (T, error) { return call(ctx) })
}

// Get reads an object. It fails with snapshot.ErrSlow while the store is slow.
func (s failFastStore) Get(ctx context.Context, key string) (object.Object, error) {
	return callUnlessSlow(ctx, s, func(ctx context.Context) (object.Object, error) { return s.Store.Get(ctx, key) })
}

// GetRange reads a part of an object. It fails with snapshot.ErrSlow while the store is slow.
func (s failFastStore) GetRange(ctx context.Context, key string, offset, size int64) ([]byte, error) {
	return callUnlessSlow(ctx, s, func(ctx context.Context) ([]byte, error) { return s.Store.GetRange(ctx, key, offset, size) })
}

// List lists the objects under prefix. It fails with snapshot.ErrSlow while the store is slow.
func (s failFastStore) List(ctx context.Context, prefix string) ([]object.Entry, error) {
	return callUnlessSlow(ctx, s, func(ctx context.Context) ([]object.Entry, error) { return s.Store.List(ctx, prefix) })
}

// Put writes an object and returns its ETag. It fails with snapshot.ErrSlow while the store is slow.
func (s failFastStore) Put(ctx context.Context, key string, body []byte, cond object.Condition) (string, error) {
	return callUnlessSlow(ctx, s, func(ctx context.Context) (string, error) { return s.Store.Put(ctx, key, body, cond) })
}

// Delete removes an object. It fails with snapshot.ErrSlow while the store is slow.
func (s failFastStore) Delete(ctx context.Context, key string) error {
	_, err := callUnlessSlow(ctx, s, func(ctx context.Context) (struct{}, error) { return struct{}{}, s.Store.Delete(ctx, key) })
	return err
}
