package publish

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// ReadUntrusted returns the store's config, unverified, if no trusted key signed it. It returns nil if there is none or it is trusted.
func ReadUntrusted(ctx context.Context, store object.Store, trust Trust) (head *Head, etag string, err error) {
	found, err := readHead(ctx, store, trust, "")
	if found == nil || found.untrusted == nil {
		return nil, "", err
	}
	d, malformed := Decode(found.untrusted)
	if malformed != nil {
		return nil, "", err
	}
	return newHead(d, found.untrusted, SignedBy(found.untrusted)), found.etag, nil
}

// TakeOver replaces the config of an installation whose signing key is lost by an empty one signed with key. Versions keep counting, so
// the history keeps the old configs. It does nothing if the store has no such config.
func TakeOver(ctx context.Context, store object.Store, key PrivateKey, now time.Time) error {
	old, etag, err := ReadUntrusted(ctx, store, Trust{key.Public()})
	if old == nil {
		return err
	}
	head, err := key.Seal(Document{Version: old.Document.Version + 1, GeneratedAt: now, Previous: old.Hash,
		Products: map[string]Product{}, Zones: []string{}})
	if err != nil {
		return err
	}
	if err := putHistory(ctx, store, head); err != nil {
		return err
	}
	_, err = store.Put(ctx, HeadKey, head.Bytes, object.IfMatch(etag))
	if errors.Is(err, object.ErrConflict) {
		return fmt.Errorf("%s has just changed, so its watchers still run: %w", HeadKey, err)
	}
	return err
}
