package restore

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestRestoredRowsMustMatchManifestChecksum(t *testing.T) {
	store, codec, _ := madeIn(t)
	stored := func(minutes time.Duration, note string) storedCopy {
		return storeCopy(t, store, codec, noon.Add(minutes*time.Minute), twoLots("a"), map[int]string{2: note, 3: ""})
	}
	first, made := stored(0, "old"), stored(1, "new")
	older, newer := first.Data.Deltas[0], made.Data.Deltas[0]
	for name, c := range map[string]struct {
		deltas []snapshot.Delta
		want   error
	}{
		"in order":         {[]snapshot.Delta{older, newer}, nil},
		"swapped":          {[]snapshot.Delta{newer, older}, snapshot.ErrDamaged},
		"the last is gone": {[]snapshot.Delta{older}, snapshot.ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			m, data := made.Manifest, made.Data
			data.Deltas = c.deltas
			plain, err := json.Marshal(snapshot.Catalog{Tables: []snapshot.TableData{data}})
			require.NoError(t, err)
			m.Catalog, err = snapshot.PutEncoded(t.Context(), store, codec, m.Catalog.Key+snapshot.Fingerprint(name), plain)
			require.NoError(t, err)
			request := LoadRequest{Store: store, Codec: codec, Manifest: m, Target: &pretender{}}
			for _, attempt := range []string{"first", "resumed"} {
				_, err = LoadSnapshot(t.Context(), request)
				assert.ErrorIs(t, err, c.want, attempt)
			}
			contents, err := Choice{From: snapshot.NamedStore{Store: store}, Manifest: m, codec: codec}.Contents(t.Context())
			require.NoError(t, err)
			assert.ErrorIs(t, contents.Rows(t.Context(), itemTable.ID()).Base(func([]byte) error { return nil }), c.want, "export")
		})
	}
}
