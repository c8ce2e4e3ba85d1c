package take

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// unlogged returns a request for the second snapshot of a source whose binary log does not tell what changed.
func unlogged(t *testing.T, source *fakeSource) Request {
	r := request(t, source, objecttest.NewMemory())
	first, err := Logical(t.Context(), r)
	require.NoError(t, err)
	log := &fakeChanges{}
	log.changed.For(first.Tables[1].TableID).ReadWhole("a cascade")
	r.Parent, r.Changes = &first, log
	return r
}

// numbered takes and checks a snapshot, and returns where the table of that name is.
func numbered(t *testing.T, r *Request) snapshot.TableData {
	m, err := Logical(t.Context(), *r)
	require.NoError(t, err)
	report, err := snapshot.Verify(t.Context(), r.Store, r.Codec, m, true)
	require.NoError(t, err)
	assert.EqualValues(t, r.Source.(*fakeSource).rows+3, report.Rows)
	r.Parent = &m
	return catalogOf(t, *r, m).Tables[1]
}

func TestEachPieceOfADifferenceCountsInTheTablesHash(t *testing.T) {
	source := &fakeSource{rows: 1000, size: 12_000}
	r := unlogged(t, source)
	source.rows -= 20
	require.Len(t, numbered(t, &r).Deltas, 1)
	assert.Equal(t, 1, source.reads["numbered"], "deleted rows need no second reading")
	source.rows += 120
	require.Len(t, numbered(t, &r).Deltas, 3, "over a megabyte")
	for i := range 3 {
		catalog := catalogOf(t, r, *r.Parent)
		catalog.Tables[1].Deltas = slices.Delete(catalog.Tables[1].Deltas, i, i+1)
		assert.ErrorIs(t, snapshot.VerifyWritten(t.Context(), r.Store, *r.Parent, catalog), snapshot.ErrDamaged)
	}
}

func TestRowThatWasDeletedWithoutTheLogAndInsertedWithItIsNotStoredAsGone(t *testing.T) {
	for age, row := range map[string]int{"older than the sketch": 1000, "newer than the sketch": 1001} {
		source := &fakeSource{rows: 1000, size: 100}
		r := unlogged(t, source)
		cascade := r.Changes
		source.rows++
		r.Changes = &fakeChanges{earlier: []ChangeSet{appended(t, source, 1001, 1001)}, changed: appended(t, source, row, row)}
		countedTwice, err := Logical(t.Context(), r)
		require.NoError(t, err)
		require.EqualValues(t, source.rows+1, countedTwice.Tables[1].Rows)
		r.Parent, r.Changes = &countedTwice, cascade
		assert.Empty(t, numbered(t, &r).Deltas, "the table is stored anew for a row that is %s", age)
	}
}

func TestTableWithADamagedSketchIsStoredAnew(t *testing.T) {
	source := &fakeSource{rows: 1000, size: 100}
	r := unlogged(t, source)
	cells := catalogOf(t, r, *r.Parent).Tables[1].Sketch.Cells
	pack, err := r.Store.Get(t.Context(), cells.Key)
	require.NoError(t, err)
	pack.Body[cells.Offset]++
	_, err = r.Store.Put(t.Context(), cells.Key, pack.Body, object.Always)
	require.NoError(t, err)
	source.rows--
	assert.Empty(t, numbered(t, &r).Deltas)
}

func TestLargeTableIsComparedAfterARestartAndNotStoredAgain(t *testing.T) {
	source := &fakeSource{rows: 1000, size: 100}
	r := unlogged(t, source)
	stored := catalogOf(t, r, *r.Parent).Tables[1].Chunks
	source.rows += 2
	r.Changes = &fakeChanges{earlier: []ChangeSet{appended(t, source, 1001, 1001)}, changed: appended(t, source, 1002, 1002),
		readOnlySet: time.Now().Add(time.Second)}
	data := numbered(t, &r)
	assert.Equal(t, stored, data.Chunks)
	assert.Equal(t, 1, source.reads["numbered"])
	assert.NotZero(t, data.ReadAt)
}

func TestDataOfAnotherObjectLockIsNotShared(t *testing.T) {
	r := unlogged(t, &fakeSource{rows: 10})
	r.Locks = "30 days"
	for _, full := range []bool{true, false} {
		numbered(t, &r)
		assert.Equal(t, full, r.Parent.Full)
	}
}
