package snapshot

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCatalogScanFindsObjectKeyOfEveryChunk(t *testing.T) {
	piece := func(key string) Chunk { return Chunk{Ref: Ref{Key: key, Bytes: 1}} }
	deletes, upserts := piece("d/<deletes>"), piece("d/upserts")
	plain, err := json.Marshal(Catalog{Tables: []TableData{
		{TableID: TableID{Database: `"key":"x","`, Name: `"key`}, Chunks: []Chunk{piece("d/1"), piece("d/2"), piece("d/1")}},
		{TableID: TableID{Database: "key", Name: "key"}, Deltas: []Delta{{Deletes: &deletes, Upserts: &upserts}}},
	}})
	require.NoError(t, err)
	keys, err := catalogKeys(plain)
	require.NoError(t, err)
	assert.Equal(t, []string{"d/1", "d/2", "d/<deletes>", "d/upserts"}, keys)
}
