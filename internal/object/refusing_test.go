package object_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/object"
)

// A call that succeeded would pass for an empty store, or for a write that is stored.
func TestRefusingStoreFailsEveryCallWithItsError(t *testing.T) {
	ctx, store := t.Context(), object.Refusing{Err: errors.New("left out")}
	errOf := func(_ any, err error) error { return err }
	for call, err := range map[string]error{
		"Get":          errOf(store.Get(ctx, "key")),
		"GetIfChanged": errOf(store.GetIfChanged(ctx, "key", "etag")),
		"GetRange":     errOf(store.GetRange(ctx, "key", 0, 1)),
		"Put":          errOf(store.Put(ctx, "key", nil, object.Always)),
		"Upload":       errOf(store.Upload(ctx, "key")),
		"List":         errOf(store.List(ctx, "")),
		"Delete":       store.Delete(ctx, "key"),
		"Unfinished":   errOf(store.Unfinished(ctx, "")),
		"Discard":      store.Discard(ctx, object.Unfinished{Key: "key"}),
		"Deleted":      errOf(store.Deleted(ctx, "")),
		"Undelete":     store.Undelete(ctx, object.Deleted{Key: "key"}),
	} {
		assert.ErrorIs(t, err, store.Err, call)
	}
}
