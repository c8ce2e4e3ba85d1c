package take

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestChangedRowsSplitIntoSeveralPiecesAreAllStored(t *testing.T) {
	for name, rowBytes := range map[string]int{"the last piece is short": 1000, "the last piece is full": deltaBytes / 2} {
		t.Run(name, func(t *testing.T) {
			store, codec := objecttest.NewMemory(), plainCodec(t)
			var rows []ChangedRow
			var want [][]byte
			for id := range 4 * deltaBytes / rowBytes {
				rows = append(rows, ChangedRow{Key: fmt.Appendf(nil, "%*d", rowBytes, id)})
				want = append(want, rows[id].Key)
			}
			for id := range 4 * deltaBytes / rowBytes {
				row := accountRow(id, strings.Repeat("x", rowBytes))
				rows, want = append(rows, ChangedRow{Now: row}), append(want, row)
			}
			packer := snapshot.NewPacker(store, codec, "d-")
			deltas, err := WriteDelta(t.Context(), packer, rows)
			require.NoError(t, err)
			require.NoError(t, packer.Flush(t.Context()))
			require.GreaterOrEqual(t, len(deltas), 8)

			var stored [][]byte
			for _, piece := range (snapshot.TableData{Deltas: deltas}).AllChunks() {
				plain, err := snapshot.Read(t.Context(), store, codec, piece.Ref)
				require.NoError(t, err)
				require.NoError(t, snapshot.EachRow(plain, func(row []byte) error {
					stored = append(stored, bytes.Clone(row))
					return nil
				}))
			}
			require.Equal(t, len(want), len(stored))
			assert.True(t, assert.ObjectsAreEqual(want, stored), "the pieces hold other rows")
		})
	}
}
