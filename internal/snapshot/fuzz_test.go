package snapshot

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// FuzzManifest reads any manifest and catalog.
func FuzzManifest(f *testing.F) {
	codec, err := NewCodec()
	require.NoError(f, err)
	made := makeCopy{store: objecttest.NewMemory(), codec: codec, at: time.Unix(1_800_000_000, 0).UTC(), chunks: twoChunks("a"),
		changed: map[int]string{1: "b", 2: ""}}.make(f)
	manifest, err := json.Marshal(made.Manifest)
	require.NoError(f, err)
	catalog, err := json.Marshal(Catalog{Tables: []TableData{made.Data}})
	require.NoError(f, err)
	f.Add(manifest, catalog)
	f.Add(manifest[:len(manifest)/2], catalog)
	f.Add([]byte("{\"outline\":{}}\n"+ageMagic), []byte("null"))
	f.Fuzz(func(t *testing.T, manifest, catalog []byte) {
		m, err := decodeManifest(codec, manifest)
		var c Catalog
		if err != nil || m.check(madeProduct, made.ID) != nil || json.Unmarshal(catalog, &c) != nil || c.check(m) != nil {
			return
		}
		for _, ref := range refsOf(m, c) {
			require.NoError(t, ref.validate(madeProduct), "a checked snapshot points outside its data")
		}
	})
}

// FuzzPack reads any piece of a pack that has the right checksum: as it is stored, and as the rows that it would hold.
func FuzzPack(f *testing.F) {
	codec, err := NewCodec()
	require.NoError(f, err)
	rows := AppendRow(AppendRow(nil, madeRow(1, "one")), madeRow(2, ""))
	sealed, err := codec.Seal(nil, rows)
	require.NoError(f, err)
	f.Add(sealed, []byte{byte(madeTable.Wires()[0]), byte(madeTable.Wires()[1])})
	f.Add(rows, []byte{byte(madeTable.Wires()[0]), byte(madeTable.Wires()[1])})
	f.Add([]byte(ageMagic), []byte{})
	f.Fuzz(func(t *testing.T, piece, types []byte) {
		var wires []Wire
		for _, wire := range types {
			wires = append(wires, Wire(wire))
		}
		plain, err := codec.Open(piece)
		if err != nil {
			plain = piece
		}
		_ = EachRow(plain, func(row []byte) error {
			fields, err := SplitRow(row, wires, nil)
			if err == nil {
				require.Len(t, fields, len(wires))
			}
			return err
		})
	})
}
