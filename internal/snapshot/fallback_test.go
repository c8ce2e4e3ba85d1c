package snapshot

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func rewrite(t *testing.T, store object.Store, key string, change func([]byte) []byte) {
	t.Helper()
	o, err := store.Get(t.Context(), key)
	require.NoError(t, err)
	_, err = store.Put(t.Context(), key, change(bytes.Clone(o.Body)), object.Always)
	require.NoError(t, err)
}

func cutOff(body []byte) []byte { return body[:len(body)/2] }

// readNewest reads all of the newest snapshot as a restore does.
func readNewest(ctx context.Context, d *Repository) (id string, err error) {
	from, m, err := d.Find(ctx, "", time.Time{})
	if err != nil {
		return "", err
	}
	catalog, err := LoadCatalog(ctx, from.Store, d.Codec, m)
	if err != nil {
		return "", err
	}
	for _, ref := range refsOf(m, catalog) {
		if _, err := Read(ctx, from.Store, d.Codec, ref); err != nil {
			return "", err
		}
	}
	return m.ID, nil
}

func TestDamagedDataIsReadFromNextStore(t *testing.T) {
	for _, what := range []string{"manifest", "schema", "catalog", "pack", "lost pack"} {
		t.Run(what, func(t *testing.T) {
			d, near, far := twoPlaces(t)
			var told []string
			d.Warn = func(err error) { told = append(told, err.Error()) }
			m := makeCopy{store: near, codec: d.Codec, at: noon, chunks: twoChunks("a")}.make(t)
			require.NoError(t, CopySnapshot(t.Context(), near, far, d.Codec, madeProduct, m.ID))
			key := map[string]string{"manifest": ManifestKey(madeProduct, m.ID), "schema": m.Schema.Key, "catalog": m.Catalog.Key,
				"pack": m.Data.Chunks[0].Key, "lost pack": m.Data.Chunks[0].Key}[what]
			rewrite(t, near, key, cutOff)
			if what == "lost pack" {
				require.NoError(t, near.Delete(t.Context(), key))
			}
			id, err := readNewest(t.Context(), d)
			require.NoError(t, err)
			assert.Equal(t, m.ID, id)
			require.Len(t, told, 1, "once for each object")
			assert.Contains(t, told[0], "store near: ")
			assert.Contains(t, told[0], key)

			rewrite(t, far, key, cutOff)
			_, err = readNewest(t.Context(), d)
			require.ErrorIs(t, err, ErrDamaged)
			assert.ErrorContains(t, err, "store far: ")
		})
	}
}

func TestReadTriesUnavailableStoreOnlyOnce(t *testing.T) {
	d, near, far := twoPlaces(t)
	m := makeCopy{store: near, codec: d.Codec, at: noon, chunks: twoChunks("a")}.make(t)
	require.NoError(t, CopySnapshot(t.Context(), near, far, d.Codec, madeProduct, m.ID))
	from, _, err := d.Find(t.Context(), "", time.Time{})
	require.NoError(t, err)
	var asked atomic.Int32
	near.Inject(func(context.Context, objecttest.Call) objecttest.Fault {
		asked.Add(1)
		return objecttest.Fault{Err: object.ErrUnavailable}
	})
	for _, c := range m.Data.Chunks {
		_, err := Read(t.Context(), from.Store, d.Codec, c.Ref)
		require.NoError(t, err)
	}
	assert.EqualValues(t, 1, asked.Load())
	assert.Len(t, FallbackErrors(from.Store), 1)
}

func TestSnapshotIsCopiedToThirdStoreFromIntactOne(t *testing.T) {
	d, near, far := twoPlaces(t)
	third := NamedStore{"third", objecttest.NewMemory()}
	d.Stores = append(d.Stores, third)
	m := makeCopy{store: near, codec: d.Codec, at: time.Now().UTC(), chunks: twoChunks("a")}.make(t)
	require.NoError(t, CopySnapshot(t.Context(), near, far, d.Codec, madeProduct, m.ID))
	rewrite(t, near, m.Data.Chunks[0].Key, cutOff)
	require.NoError(t, d.Fill(t.Context(), third, DefaultRetention, func(_, from string, _ time.Duration) { assert.Equal(t, "far", from) }))
	requireWhole(t, third.Store, d.Codec, m.ID)
}

func TestListCopyAndPruneNeedNoPrivateKey(t *testing.T) {
	ctx := t.Context()
	d, near, far := twoPlaces(t)
	recipient, identity := newKeys(t)
	private := encryptedCodec(t, []string{recipient}, identity)
	keys, err := ParseKeys([]string{recipient}, nil)
	require.NoError(t, err)
	d.Codec, err = NewEncryptedCodec(keys)
	require.NoError(t, err)
	now := time.Now().UTC()
	expired := makeCopy{store: near, codec: private, at: now.Add(-90 * 24 * time.Hour), chunks: twoChunks("a")}.make(t)
	part := makeCopy{store: near, codec: private, at: now.Add(-2 * time.Hour), parent: &expired, changed: map[int]string{2: "b"}}.make(t)
	full := makeCopy{store: near, codec: d.Codec, at: now.Add(-time.Hour), chunks: twoChunks("c")}.make(t)

	held, errs := d.List(ctx)
	require.Empty(t, errs)
	require.Len(t, held, 3)
	assert.True(t, held[2].Sealed())
	assert.Equal(t, full.Totals, held[2].Totals)
	_, _, err = d.Find(ctx, "", time.Time{})
	require.ErrorIs(t, err, ErrNoIdentity, "nothing is restored without the identity")

	require.NoError(t, d.Fill(ctx, d.Stores[1], DefaultRetention, func(id, _ string, _ time.Duration) { assert.Equal(t, full.ID, id) }))
	requireWhole(t, far, private, full.ID)
	report, err := d.Sweep(ctx, d.Stores[0], SweepRequest{Retention: DefaultRetention, Grace: time.Nanosecond})
	require.NoError(t, err)
	assert.Equal(t, []string{expired.ID}, report.Expired)
	requireWhole(t, near, private, part.ID, full.ID)
}
