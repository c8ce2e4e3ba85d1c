package restore

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// afterRepair returns a snapshot whose log updated row 8, which was put back without the log and is in no chunk.
func afterRepair(t *testing.T) (Choice, snapshot.TableSummary) {
	store, codec, made := madeIn(t)
	m, right := made.Manifest, made.Tables[0]
	for _, before := range [][]byte{itemRow(2, "a2"), itemRow(3, "a3"), itemRow(8, "put back")} {
		made.Data.Deltas[0].Replaces.Add(before)
	}
	m.Checked = true
	m.Tables[0].Rows--
	m.Tables[0].Sum.Remove(itemRow(8, "put back"))
	plain, err := json.Marshal(snapshot.Catalog{Tables: []snapshot.TableData{made.Data}})
	require.NoError(t, err)
	m.Catalog, err = snapshot.PutEncoded(t.Context(), store, codec, m.Catalog.Key+"2", plain)
	require.NoError(t, err)
	return Choice{From: snapshot.NamedStore{Store: store}, Manifest: m, codec: codec}, right
}

func TestStoredRowsAreDeliveredAfterUnloggedRepair(t *testing.T) {
	const named = "table shop.items was changed without the binary log"
	c, right := afterRepair(t)
	server := &recordingServer{}
	for _, attempt := range []string{"first", "resumed"} {
		result, err := c.Restore(t.Context(), server, Options{})
		require.NoError(t, err, attempt)
		assert.Equal(t, right.Sum, server.sum())
		assert.Equal(t, right.Rows, result.Report.Rows)
		assert.Contains(t, fmt.Sprint(result.Report.Notes), named, attempt)
		assert.False(t, result.Report.Differs())
	}

	contents, err := c.Contents(t.Context())
	require.NoError(t, err)
	rows := contents.Rows(t.Context(), itemTable.ID())
	require.NoError(t, rows.Base(func([]byte) error { return nil }))
	assert.Equal(t, right.Rows, rows.Count())
	assert.Contains(t, fmt.Sprint(rows.Notes()), named)

	report, err := Drill(t.Context(), DrillRequest{Store: c.From.Store, Codec: c.codec, Manifest: c.Manifest, Scratch: &pretender{}})
	require.NoError(t, err)
	assert.Empty(t, report.Failed)
	assert.Contains(t, fmt.Sprint(report.Notes), named)
}

func TestRowThatALaterOneDisplacedIsNamedAndStopsNothing(t *testing.T) {
	unique := itemTable
	unique.Create = "CREATE TABLE `items` (\n  `id` int,\n  UNIQUE KEY `u` (`note`(9))\n) ENGINE=InnoDB"
	work := func(table snapshot.Table) *tableWork {
		w := &tableWork{rows: &storedRows{verified: true, totals: snapshot.TableSummary{Rows: 3}}}
		w.table, w.hasDeltas = table, true
		return w
	}
	assert.ErrorIs(t, work(itemTable).checkCount(2), snapshot.ErrDamaged, "nothing can displace a row there")
	assert.Error(t, work(unique).checkCount(4))

	r := &loader{tables: []*tableWork{work(unique)}}
	require.NoError(t, r.tables[0].checkCount(2))
	require.NoError(t, r.correctTotals(t.Context(), nil))
	assert.True(t, r.report.Differs())
	assert.Contains(t, r.report.Doubt(), "table shop.items lacks 1 of its stored rows")
}
