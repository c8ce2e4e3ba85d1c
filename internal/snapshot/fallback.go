package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/internal/object"
)

// Load reads the full manifest of a listed snapshot from the first store that can supply it, and returns the store to read from. That store
// falls back on the others for damaged or missing pieces, and calls Warn. If the snapshot lacks some of its changed rows (deltas), Load
// returns ErrDamaged and also the manifest, so that it can be shown or verified.
func (d *Repository) Load(ctx context.Context, s StoredSnapshot) (NamedStore, Manifest, error) {
	var failures []error
	for _, name := range s.Stores {
		p := d.StoreNamed(name)
		m, err := LoadManifest(ctx, p.Store, d.Codec, d.Product, s.ID)
		if err != nil {
			failures = append(failures, fmt.Errorf("store %s: %w", name, err))
			continue
		}
		m.Diverged, m.Damage = s.Diverged, s.Damage // the listing knows these
		if m.Damage != "" && !s.marked {            // else other tables may be whole, or another store may have the piece
			return p, m, fmt.Errorf("snapshot %s: %w: %s", m.ID, ErrDamaged, m.Damage)
		}
		if len(d.Stores) == 1 {
			return p, m, nil
		}
		others := slices.DeleteFunc(slices.Clone(d.Stores), func(other NamedStore) bool { return other.Name == name })
		store := &fallbackStore{Store: p.Store, warn: d.Tell, order: append([]NamedStore{p}, others...), warned: map[string]bool{}}
		for _, failure := range failures {
			store.reportFallback(failure.Error(), failure, name)
		}
		return NamedStore{Name: name, Store: store}, m, nil
	}
	return NamedStore{}, Manifest{}, errors.Join(failures...)
}

// Tell calls Warn, if it is set, with an error that a reader worked around.
func (d *Repository) Tell(err error) {
	if d.Warn != nil {
		d.Warn(err)
	}
}

// FallbackErrors returns the read errors that a store from Repository.Load worked around by reading from another store.
func FallbackErrors(store object.Store) []error {
	f, ok := store.(*fallbackStore)
	if !ok {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.bypassed)
}

// fallbackStore wraps a store so that Read takes damaged or missing pieces from the other stores. All hold the same bytes.
type fallbackStore struct {
	object.Store
	warn func(error)

	mu       sync.Mutex
	order    []NamedStore    // all stores, in the order in which they are tried
	warned   map[string]bool // the failures that were already reported
	bypassed []error         // the read errors that another store made up for
}

// readRaw returns the stored bytes of a piece from the first store where they are intact. The error lists each store's failure.
func (f *fallbackStore) readRaw(ctx context.Context, ref Ref) ([]byte, error) {
	f.mu.Lock()
	order := slices.Clone(f.order)
	f.mu.Unlock()
	var failures []error
	for _, p := range order {
		sealed, err := readFrom(ctx, p.Store, ref)
		if err == nil {
			for i, failure := range failures {
				f.reportFallback(order[i].Name+" "+ref.Key, failure, p.Name)
			}
			return sealed, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
		if !IsDamage(err) {
			f.tryLast(p) // else each piece would wait for its timeout
		}
		failures = append(failures, fmt.Errorf("store %s: %w", p.Name, err))
	}
	err := errors.Join(failures...)
	if errors.Is(err, object.ErrUnavailable) && !object.IsPatient(ctx) {
		return f.readRaw(object.Patiently(ctx), ref)
	}
	return nil, err
}

// tryLast moves a store to the end of the order in which the stores are read.
func (f *fallbackStore) tryLast(p NamedStore) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.order = append(slices.DeleteFunc(f.order, func(other NamedStore) bool { return other.Name == p.Name }), p)
}

// reportFallback warns that a read failed and the store named instead supplied the data. It warns only once for each value of subject.
func (f *fallbackStore) reportFallback(subject string, failure error, instead string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.warned[subject] {
		return
	}
	f.warned[subject] = true
	err := fmt.Errorf("%w; it was read from store %s", failure, instead)
	f.bypassed = append(f.bypassed, err)
	f.warn(err)
}
