package snapshot

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/object"
)

// VerifyWritten checks a new snapshot before its manifest is written: the hashes of each table's pieces add up to the table's hash, and the
// store returns what was written. It needs no private key.
func VerifyWritten(ctx context.Context, store object.Store, m Manifest, catalog Catalog) error {
	if err := catalog.check(m); err != nil {
		return err
	}
	own := DataPrefix(m.Product, m.ID)
	written := slices.DeleteFunc(refsOf(m, catalog), func(r Ref) bool { return !strings.HasPrefix(r.Key, own) })
	return ReadPieces(ctx, store, written, func(i int, _ []byte, err error) error {
		if err != nil {
			return fmt.Errorf("%s: %w", written[i], notFoundAsDamage(err))
		}
		return nil
	})
}

// MissingObject returns the key of an object that snapshot m refers to and that is missing or truncated, or "".
func MissingObject(ctx context.Context, store object.Store, m Manifest, catalog Catalog) (string, error) {
	sizes, err := dataSizes(ctx, store, m.Product)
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
