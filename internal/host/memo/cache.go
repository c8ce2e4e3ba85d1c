// Package memo caches the result of a slow read and shares it among concurrent callers. The package must not know chains or backups.
package memo

import (
	"context"
	"maps"
	"sync"
	"time"
)

// Cache refreshes values in the background, with at most one read at a time for each key, and only on demand. Set its fields before use.
type Cache[V any] struct {
	// Every is the pause after a successful read, and Retry the pause after a failed read.
	Every, Retry time.Duration
	// Timeout limits a read. Wait limits how long Get waits for a read.
	Timeout, Wait time.Duration

	mu      sync.Mutex
	entries map[string]*entry[V]
}

// Reading is the cached result for a key: the last good value and the last error.
type Reading[V any] struct {
	// Value is the result of the latest read that succeeded, and At when that read began. At is zero if no read has succeeded.
	Value V
	At    time.Time
	// Err is the error of the latest read.
	Err error
}

// entry is one key's cached result, and the state of its background read.
type entry[V any] struct {
	Reading[V]
	// ended is when the latest read ended, and asked when somebody last wanted the result.
	ended, asked time.Time
	// running is closed when the present read ends. It is nil between reads.
	running chan struct{}
	// awaited is true if there was no recent result when the current read began, so callers wait for that read.
	awaited bool
}

const (
	// maxStaleness is how overdue a read may be before callers wait for it. A caller that asks every second waits only for the first read.
	maxStaleness = 2 * time.Second
	// idleTimeout is how long an unused result is kept.
	idleTimeout = time.Hour
)

// Get returns the cached result for key, and starts read in the background if it is due. It waits only if there is no recent result.
func (c *Cache[V]) Get(ctx context.Context, key string, read func(context.Context) (V, error)) Reading[V] {
	if running := c.refresh(ctx, key, read); running != nil {
		select {
		case <-running:
		case <-time.After(c.Wait):
		case <-ctx.Done():
		}
	}
	return c.Last(key)
}

// refresh starts a read if one is due. It returns the channel of a read that is worth waiting for, or nil.
func (c *Cache[V]) refresh(ctx context.Context, key string, read func(context.Context) (V, error)) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	e := c.entries[key]
	if e == nil {
		if c.entries == nil {
			c.entries = map[string]*entry[V]{}
		}
		maps.DeleteFunc(c.entries, func(_ string, old *entry[V]) bool { return now.Sub(old.asked) > idleTimeout })
		e = &entry[V]{}
		c.entries[key] = e
	}
	due := e.ended.Add(c.Every)
	if e.Err != nil {
		due = e.ended.Add(c.Retry)
	}
	if e.asked = now; e.running == nil && !now.Before(due) {
		e.running, e.awaited = make(chan struct{}), now.Sub(due) > maxStaleness
		go c.run(context.WithoutCancel(ctx), e, read) // others wait for it too
	}
	if e.awaited {
		return e.running
	}
	return nil
}

// run calls read within c.Timeout, stores the result in e, and wakes the callers that wait for it.
func (c *Cache[V]) run(ctx context.Context, e *entry[V], read func(context.Context) (V, error)) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	began := time.Now()
	value, err := read(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Err, e.ended = err, time.Now(); err == nil {
		e.Value, e.At = value, began
	}
	close(e.running)
	e.running = nil
}

// Last returns the cached result for key without starting a read.
func (c *Cache[V]) Last(key string) Reading[V] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil {
		e.asked = time.Now()
		return e.Reading
	}
	return Reading[V]{}
}
