package snapshot

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/object"
)

// readBack checks a snapshot before it is listed: the pieces of each table add up to its sum, and the store returns what the
// snapshot wrote. It needs no key to decrypt.
func readBack(ctx context.Context, store object.Store, m Manifest, catalog Catalog) error {
	if err := catalog.check(m); err != nil {
		return err
	}
	own := DataPrefix(m.Product, m.ID)
	written := slices.DeleteFunc(refsOf(m, catalog), func(r Ref) bool { return !strings.HasPrefix(r.Key, own) })
	return readPieces(ctx, store, written, func(i int, _ []byte, err error) error {
		if err != nil {
			return fmt.Errorf("%s: %w", written[i], asDamage(err))
		}
		return nil
	})
}

// missingObject names an object that an earlier snapshot refers to and that is gone or cut off, or returns "".
func missingObject(ctx context.Context, store object.Store, m Manifest, catalog Catalog) (string, error) {
	sizes, err := sizesIn(ctx, store, m.Product)
	if err != nil {
		return "", err
	}
	for _, ref := range refsOf(m, catalog) {
		if sizes[ref.Key] < ref.Offset+ref.Bytes {
			return ref.Key, nil
		}
	}
	return "", nil
}
