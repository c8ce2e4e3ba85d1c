package snapshot

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestManifestSummaryHasEveryFieldExceptTables(t *testing.T) {
	d, near, _ := twoPlaces(t)
	made := makeCopy{store: near, codec: d.Codec, at: noon, chunks: twoChunks("a"), unlike: func(m *Manifest) {
		m.Tables[0].Why, m.Warnings, m.Diverged = "\n ]", []string{"\n \"tables\": [\n"}, gtids(t)
	}}.make(t)
	stored, err := near.Get(t.Context(), ManifestKey(madeProduct, made.ID))
	require.NoError(t, err)
	summary, ok := decodeSummary(d.Codec, stored.Body, madeProduct, made.ID)
	require.True(t, ok, "the tables are found without parsing them")
	made.Tables, made.Timeline = nil, FirstTimeline
	want, err := json.Marshal(made.Manifest)
	require.NoError(t, err)
	got, err := json.Marshal(summary)
	require.NoError(t, err)
	assert.JSONEq(t, string(want), string(got))
}
