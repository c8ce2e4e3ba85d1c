package snapshot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// twoPlaces are a repository of two stores in memory.
func twoPlaces(t *testing.T) (*Repository, *objecttest.Memory, *objecttest.Memory) {
	t.Helper()
	codec, err := NewCodec()
	require.NoError(t, err)
	near, far := objecttest.NewMemory(), objecttest.NewMemory()
	return &Repository{Product: madeProduct, Codec: codec, Stores: []NamedStore{{"near", near}, {"far", far}}}, near, far
}

func TestRepositoryFindsSnapshotInAnyStore(t *testing.T) {
	d, near, far := twoPlaces(t)
	now := time.Now().UTC().Truncate(time.Second)
	old := makeCopy{store: near, codec: d.Codec, at: now.Add(-2 * time.Hour), chunks: twoChunks("a")}.make(t)
	require.NoError(t, CopySnapshot(t.Context(), near, far, d.Codec, madeProduct, old.ID))
	young := makeCopy{store: far, codec: d.Codec, at: now.Add(-time.Hour), chunks: twoChunks("b")}.make(t)

	held, errs := d.List(t.Context())
	require.Empty(t, errs)
	require.Len(t, held, 2)
	assert.Equal(t, []string{"near", "far"}, held[0].Stores)
	assert.Equal(t, []string{"far"}, held[1].Stores)

	place, m, err := d.Find(t.Context(), "", time.Time{})
	require.NoError(t, err)
	assert.Equal(t, young.ID, m.ID)
	assert.Equal(t, "far", place.Name)
	place, m, err = d.Find(t.Context(), old.ID[:16], time.Time{})
	require.NoError(t, err)
	assert.Equal(t, old.ID, m.ID)
	assert.Equal(t, "near", place.Name, "the preferred one")
	_, m, err = d.Find(t.Context(), "", now.Add(-90*time.Minute))
	require.NoError(t, err)
	assert.Equal(t, old.ID, m.ID, "the newest from before")
	for _, wrong := range []string{"2", "19990101"} {
		_, _, err = d.Find(t.Context(), wrong, time.Time{})
		assert.ErrorIs(t, err, ErrNoSnapshot, wrong)
	}
	_, _, err = d.Find(t.Context(), "", now.Add(-24*time.Hour))
	assert.ErrorIs(t, err, ErrNoSnapshot)
}

func TestSnapshotIsMarkedDivergedIfLaterPromotionLostItsGTIDs(t *testing.T) {
	d, near, _ := twoPlaces(t)
	made := makeCopy{store: near, codec: d.Codec, at: time.Now().UTC().Add(-time.Hour), chunks: twoChunks("a"),
		unlike: func(m *Manifest) {
			m.GTIDs = gtidset.Must("3e11fa47-71ca-11e1-9e33-c80aa9429561:1-10")
		}}.make(t)
	_, _, err := d.Find(t.Context(), "", time.Time{})
	require.NoError(t, err)
	require.NoError(t, PutTimelines(t.Context(), near, madeProduct, Timelines{{Number: 1, Cuts: []Cut{{Epoch: 2,
		UUID:  "3e11fa47-71ca-11e1-9e33-c80aa9429562",
		GTIDs: gtidset.Must("3e11fa47-71ca-11e1-9e33-c80aa9429561:1-9")}}}}))
	_, _, err = d.Find(t.Context(), "", time.Time{})
	require.ErrorIs(t, err, ErrNoSnapshot, "it is not taken by itself any more")
	_, m, err := d.Find(t.Context(), made.ID, time.Time{})
	require.NoError(t, err)
	assert.Equal(t, "3e11fa47-71ca-11e1-9e33-c80aa9429561:10", m.Diverged.String())
}
