package publish

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/internal/object"
)

// Mirror copies the announced configs, byte for byte, to an additional store. It renders none itself. Add is safe for concurrent use; Read
// and Store must be called from one goroutine.
type Mirror struct {
	store object.Store
	trust Trust

	mu     sync.Mutex
	newest *Head   // the newest announced config
	due    []*Head // announced configs that may not be in the store's history yet, oldest first

	// has is the store's current config at the last read, or nil if it is unknown.
	has *storedConfig
	// seen is the last valid config that the store had. It helps to recognize a damaged copy of that config.
	seen *Head
}

// NewMirror returns a Mirror. It replaces only documents that trust verifies.
func NewMirror(store object.Store, trust Trust) *Mirror { return &Mirror{store: store, trust: trust} }

// ErrAhead means that a store has a config that the watchers' newest one does not supersede. See Publisher.Supersede.
var ErrAhead = errors.New("the store has a newer config than the watchers")

// ErrDamaged means that a store's config is a truncated or altered copy of one that these watchers wrote. Mirror.Store replaces it.
var ErrDamaged = errors.New("the published config in the store is damaged")

// maxMirrorAttempts limits how often Mirror.Store retries after losing a race with another watcher.
const maxMirrorAttempts = 3

// Add queues a newly published config, which the next call of Store copies to the mirror. It never waits for the store.
func (m *Mirror) Add(head *Head) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.newest != nil && head.Document.Version <= m.newest.Document.Version {
		return
	}
	m.newest = head
	if m.due = append(m.due, head); len(m.due) > maxUnstored {
		m.due = slices.Delete(m.due, 0, len(m.due)-maxUnstored)
	}
}

// Read returns the store's current config, or nil if it has none. A watcher that is not the leader calls it periodically, so that it knows
// what remains to be stored when it takes over. Errors: ErrDamaged, ErrUnverified, ErrMalformed, and those of the store.
func (m *Mirror) Read(ctx context.Context) (*Head, error) {
	etag := ""
	if m.has != nil {
		etag = m.has.etag
	}
	found, err := readHead(ctx, m.store, m.trust, etag)
	switch {
	case errors.Is(err, object.ErrNotModified):
		return m.has.head, nil
	case err != nil && found != nil && m.isDamagedCopy(found.untrusted):
		m.has = &storedConfig{etag: found.etag}
		return nil, fmt.Errorf("%w: only %d bytes of it are there, or it was altered; failoverd replaces it", ErrDamaged, len(found.untrusted))
	case err != nil:
		m.has = nil
		return nil, err
	}
	m.has = found
	if found.head != nil {
		m.seen = found.head
		m.markStored(found.head)
	}
	return found.head, nil
}

// Store writes all queued configs to the store's history, then replaces the store's current config by the newest, if the current config is
// older and from these watchers. It returns the store's current config as far as that is known, even with an error. Errors: ErrAhead,
// ErrDamaged, ErrUnverified, ErrMalformed, and those of the store.
func (m *Mirror) Store(ctx context.Context) (has *Head, err error) {
	for range maxMirrorAttempts {
		if m.has == nil {
			if _, err = m.Read(ctx); err != nil {
				return nil, err
			}
		}
		newest, due := m.pending()
		has = m.has.head
		if newest == nil || has != nil && has.Hash == newest.Hash {
			return has, nil
		}
		if has != nil {
			if err := newest.Document.Supersedes(has.Document); err != nil {
				return has, fmt.Errorf("%w: %w", ErrAhead, err)
			}
		}
		if err = m.put(ctx, newest, due); err == nil {
			return newest, nil
		}
		m.has = nil
		if !errors.Is(err, object.ErrConflict) {
			return has, err
		}
	}
	return has, err
}

// put writes the configs in due to the store's history, then newest as the store's current config. A Publisher uses the same order.
func (m *Mirror) put(ctx context.Context, newest *Head, due []*Head) error {
	if len(due) == 0 {
		due = []*Head{newest} // it was stored once and has gone
	}
	for _, head := range due {
		if err := putHistory(ctx, m.store, head); err != nil {
			return err
		}
		m.markStored(head)
	}
	cond := object.IfAbsent
	if m.has.etag != "" {
		cond = object.IfMatch(m.has.etag)
	}
	etag, err := m.store.Put(ctx, HeadKey, newest.Bytes, cond)
	if err != nil {
		return err
	}
	m.has, m.seen = &storedConfig{head: newest, etag: etag}, newest
	return nil
}

// pending returns the newest announced config, and those that may be missing from the store's history.
func (m *Mirror) pending() (newest *Head, due []*Head) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.newest, slices.Clone(m.due)
}

// markStored drops the queued configs up to head, which is now in the store's history.
func (m *Mirror) markStored(head *Head) {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := slices.IndexFunc(m.due, func(h *Head) bool { return h.Hash == head.Hash })
	m.due = slices.Delete(m.due, 0, at+1)
}

// isDamagedCopy reports whether an unverifiable object is a damaged copy of one of these watchers' configs: truncated, or altered above
// the signature. Anything else belongs to another installation.
func (m *Mirror) isDamagedCopy(alien []byte) bool {
	newest, known := m.pending()
	for _, head := range append(known, newest, m.seen) {
		if head != nil && (bytes.HasPrefix(head.Bytes, alien) ||
			bytes.HasSuffix(alien, head.Bytes[bytes.LastIndex(head.Bytes, []byte(signatureMember)):])) {
			return true
		}
	}
	return false
}
