package restore

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestReplayStartsFromSnapshotBeforeXAPrepare(t *testing.T) {
	s := newShelf(t)
	store := s.Stores[0].Store
	_, m, err := s.Find(t.Context(), s.ids[2], time.Time{})
	require.NoError(t, err)
	m.Point = noon.Add(3*time.Hour + 5*time.Minute)
	m.ID, m.GTIDs, m.Warnings = snapshot.NewID(m.Point, 1), gtidset.Span(master, 1, 35), []string{"1 XA transactions were prepared"}
	m.Started, m.Finished = m.Point, m.Point
	schema, err := json.Marshal(snapshot.Schema{Prepared: []string{"0x01"}})
	require.NoError(t, err)
	m.Schema, err = snapshot.PutEncoded(t.Context(), store, s.Codec, snapshot.DataPrefix("shop", m.ID)+"schema", schema)
	require.NoError(t, err)
	require.NoError(t, snapshot.PutManifest(t.Context(), store, s.Codec, m))

	c, err := Choose(t.Context(), s.Repository, Wanted{})
	require.NoError(t, err)
	assert.Equal(t, s.ids[2], c.Manifest.ID)
	assert.Equal(t, master+":31-40", c.History.GTIDs.String())

	for _, w := range []Wanted{{SnapshotOnly: true}, {Snapshot: m.ID}} {
		c, err = Choose(t.Context(), s.Repository, w)
		require.NoError(t, err)
		assert.Equal(t, m.ID, c.Manifest.ID)
	}
}
