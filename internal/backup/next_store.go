package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// A snapshot abandons a store after slowProbes slow probes in a row, one each slowProbeEvery. Much work is lost, so one is not enough.
	slowProbes     = 3
	slowProbeEvery = 5 * time.Second
	// cleanupTimeout is how long to wait for an abandoned snapshot in a slow store to end, before the next store is tried.
	cleanupTimeout = 12 * time.Second
)

// takeWithFallback calls take, which takes a snapshot, for each store in turn. It stops at the first success, or at an error that is not
// the store's fault.
func (c *Runner) takeWithFallback(ctx context.Context,
	take func(context.Context, snapshot.NamedStore) (snapshot.Manifest, error)) (snapshot.Manifest, error) {
	if len(c.Repository.Stores) == 1 {
		p := c.Repository.Stores[0]
		m, err := take(ctx, p)
		if err != nil && ctx.Err() == nil {
			err = fmt.Errorf("store %s: %v", p.Name, err)
		}
		return m, err
	}
	var failures []string
	for _, p := range c.rankStores(ctx) {
		store := &object.Observed{Store: p.Store}
		m, err := c.takeUnlessSlow(ctx, snapshot.NamedStore{Name: p.Name, Store: store}, take)
		c.recordBandwidth(p.Name, store)
		if err == nil || ctx.Err() != nil {
			return m, err
		}
		failures = append(failures, fmt.Sprintf("store %s: %v", p.Name, err))
		if !store.WriteFailed() && !errors.Is(err, object.ErrUnavailable) && !errors.Is(err, snapshot.ErrDamaged) &&
			!errors.As(err, new(storeListError)) {
			break
		}
		c.Logger.Warn("a store does not take the snapshot", "store", p.Name, "error", err)
		c.setRefused(p.Name, true)
	}
	return snapshot.Manifest{}, errors.New(strings.Join(failures, "; "))
}

// storeListError is the error of a store whose snapshots or backup timelines cannot be listed.
type storeListError struct{ error }

func (u storeListError) Unwrap() error { return u.error }

// rankStores returns the stores in the order in which a snapshot tries them: healthy ones as configured, then those with low
// bandwidth, then those that refused a snapshot and took no copy since, then those that fail a test write. A nearly full store must come
// late, or the server would be read twice each time.
func (c *Runner) rankStores(ctx context.Context) []snapshot.NamedStore {
	key := snapshot.ProbeKey(c.Repository.Product)
	errs := c.Repository.Probe(ctx, func(ctx context.Context, store object.Store) error {
		_, err := store.Put(ctx, key, []byte("{}"), object.Always)
		return err
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	var working, narrow, refused, failing []snapshot.NamedStore
	for i, p := range c.Repository.Stores {
		switch {
		case errs[i] != nil:
			if ctx.Err() == nil {
				c.Logger.Warn("a store takes no write in time, so the snapshot tries it last", "store", p.Name, "error", errs[i])
			}
			failing = append(failing, p)
		case c.refused[p.Name]:
			refused = append(refused, p)
		case c.bandwidths.isMuchSlower(p.Name):
			c.Logger.Info("a store takes data much more slowly than another, so the snapshot tries that first", "store", p.Name)
			narrow = append(narrow, p)
		default:
			working = append(working, p)
		}
	}
	return slices.Concat(working, narrow, refused, failing)
}

// setRefused records that a store refused a snapshot (true), or has accepted a copy of one since (false).
func (c *Runner) setRefused(store string, refused bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refused == nil {
		c.refused = map[string]bool{}
	}
	c.refused[store] = refused
}

// takeUnlessSlow takes a snapshot into a store, and cancels it with snapshot.ErrSlow if that store stays slow.
func (c *Runner) takeUnlessSlow(ctx context.Context, p snapshot.NamedStore,
	take func(context.Context, snapshot.NamedStore) (snapshot.Manifest, error)) (snapshot.Manifest, error) {
	taking, cancel := c.cancelWhenSlow(ctx, p.Name, slowProbeEvery, slowProbes)
	defer cancel()
	waiting, leave := context.WithCancelCause(context.WithoutCancel(ctx))
	defer leave(nil)
	context.AfterFunc(taking, func() {
		if errors.Is(context.Cause(taking), snapshot.ErrSlow) && retry.Sleep(waiting, cleanupTimeout) {
			leave(snapshot.ErrSlow)
		}
	})
	m, err := object.RunCancelable(waiting, func() (snapshot.Manifest, error) { return take(taking, p) })
	if err != nil && errors.Is(context.Cause(taking), snapshot.ErrSlow) {
		err = snapshot.ErrSlow
	}
	return m, err
}
