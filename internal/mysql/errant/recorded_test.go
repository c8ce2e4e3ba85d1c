package errant

import (
	"bytes"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology"
)

// TestSaveDoesNotReportRewoundTransactionsAsMissing: the file of its log was saved before it started, and now it has these transactions
// in its data alone.
func TestSaveDoesNotReportRewoundTransactionsAsMissing(t *testing.T) {
	store := objecttest.NewMemory()
	log := bytes.Join([][]byte{replication.BinLogFileHeader, format(), gtid(7), query("shop", "CREATE TABLE t (i INT)"), gtid(8),
		query("shop", "DROP TABLE t")}, nil)
	_, err := Save(t.Context(), BinlogFile{UUID: origin, Version: "9.7.4", Set: set("7-8"), Log: log}, store,
		Request{Product: "shop", Server: "a", Set: set("7-8"), CutOff: true})
	require.NoError(t, err)

	now := &fakeSource{facts: topology.Facts{UUID: origin, Executed: set("1-7")}, events: [][]byte{format()}}
	_, err = Save(t.Context(), now, store, Request{Product: "shop", Server: "a", Set: set("7")})
	assert.NoError(t, err)
	_, err = Save(t.Context(), now, store, Request{Product: "shop", Server: "a", Set: set("6-7")})
	var unsaved *topology.UnsavedError
	require.ErrorAs(t, err, &unsaved)
	assert.Equal(t, set("6").String(), unsaved.Set.String())

	_, err = Save(t.Context(), BinlogFile{UUID: origin, Set: set("7-8"), Log: log[:len(log)-3]}, objecttest.NewMemory(),
		Request{Product: "shop", Server: "a", Set: set("7-8"), CutOff: true})
	assert.ErrorContains(t, err, "event of")
}
