package publish_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestConfigHistoryIsListedNewestFirstAcrossListings(t *testing.T) {
	store := objecttest.NewMemory()
	for _, name := range []string{"000000000001-a", "000000000099-a", "000000000100-a", "0000000001stray", "000000000301-a"} {
		_, err := store.Put(t.Context(), publish.HistoryPrefix+name, nil, object.Always)
		require.NoError(t, err)
	}
	for n, want := range map[int][]uint64{1: {301}, 3: {301, 100, 99}, 10: {301, 100, 99, 1}} {
		versions, err := publish.ListVersions(t.Context(), store, 301, n)
		require.NoError(t, err)
		var got []uint64
		for _, v := range versions {
			got = append(got, v.Number)
		}
		assert.Equal(t, want, got)
	}
	store.Inject(away)
	_, err := publish.ListVersions(t.Context(), store, 301, 1)
	assert.ErrorIs(t, err, object.ErrUnavailable)
}
