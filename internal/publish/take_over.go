package publish

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// Foreign returns the store's head if no trusted key signed it, and nil if there is none or it is trusted. Nothing vouches for its content.
func Foreign(ctx context.Context, store object.Store, trust Trust) (head *Head, etag string, err error) {
	found, err := readHead(ctx, store, trust, "")
	if found == nil || found.alien == nil {
		return nil, "", err
	}
	d, malformed := Decode(found.alien)
	if malformed != nil {
		return nil, "", err
	}
	return newHead(d, found.alien, SignedBy(found.alien)), found.etag, nil
}

// TakeOver replaces the head of an installation whose key is lost by a document without products that key signs. The versions go on
// counting, so the history keeps the old documents. A store without such a head is left as it is.
func TakeOver(ctx context.Context, store object.Store, key PrivateKey, now time.Time) error {
	old, etag, err := Foreign(ctx, store, Trust{key.Public()})
	if old == nil {
		return err
	}
	head, err := key.Seal(Document{Version: old.Document.Version + 1, GeneratedAt: now, Previous: old.Hash,
		Products: map[string]Product{}, Zones: []string{}})
	if err != nil {
		return err
	}
	if err := archive(ctx, store, head); err != nil {
		return err
	}
	_, err = store.Put(ctx, HeadKey, head.Bytes, object.IfMatch(etag))
	if errors.Is(err, object.ErrConflict) {
		return fmt.Errorf("%s has just changed, so its watchers still run: %w", HeadKey, err)
	}
	return err
}
