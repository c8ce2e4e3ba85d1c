package publish_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// onShelf is what a reader of one product finds.
func onShelf(t *testing.T, store object.Store, key publish.PrivateKey, product string) *publish.Document {
	t.Helper()
	o, err := store.Get(t.Context(), publish.ProductKey(product))
	require.NoError(t, err)
	head, err := publish.Trust{key.Public()}.Verify(o.Body)
	require.NoError(t, err)
	return head.Document
}

func TestEachProductGetsItsOwnConfigFile(t *testing.T) {
	key, store := newKey(t), objecttest.NewMemory()
	shelf := publish.NewProductFiles(store, key, nil)
	first := shops(t, nil, 20, 1, key)
	require.NoError(t, shelf.Store(t.Context(), first))
	d := onShelf(t, store, key, "shop3")
	assert.Equal(t, []string{"shop3"}, slices.Collect(maps.Keys(d.Products)))
	assert.Equal(t, first.Document.Products["shop3"], d.Products["shop3"])

	// Another watcher leads, and one product changed.
	writes := store.Writes()
	second := shops(t, first, 20, 2, key)
	shelf = publish.NewProductFiles(store, key, nil)
	require.NoError(t, shelf.Store(t.Context(), second))
	assert.Equal(t, writes+1, store.Writes(), "the others are as they were")
	assert.Equal(t, uint64(2), onShelf(t, store, key, "shop3").Products["shop3"].Epoch)

	// A product is removed while the store is away.
	third, err := publish.Render(second, publish.Input{Remove: []string{"shop1"}}, key, time.Unix(3, 0))
	require.NoError(t, err)
	store.Inject(away)
	require.ErrorIs(t, shelf.Store(t.Context(), third), object.ErrUnavailable)
	store.Inject(nil)
	require.NoError(t, shelf.Store(t.Context(), third))
	assert.Empty(t, onShelf(t, store, key, "shop1").Products)

	// A watcher that led before and was stopped comes back to itself: it overwrites nothing newer.
	late := publish.NewProductFiles(store, key, nil)
	require.NoError(t, late.Store(t.Context(), third))
	fourth := shops(t, third, 20, 3, key)
	require.NoError(t, shelf.Store(t.Context(), fourth))
	require.Error(t, late.Store(t.Context(), shops(t, second, 20, 3, key)))
	require.ErrorIs(t, late.Store(t.Context(), second), publish.ErrAhead)
	assert.Equal(t, uint64(3), onShelf(t, store, key, "shop3").Products["shop3"].Epoch)
}
