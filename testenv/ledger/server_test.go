package ledger_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// One server stands for both: it is compared with what it held before.
func TestDataComparisonDetectsEachKindOfDifference(t *testing.T) {
	server, _ := mysqltest.LedgerServer(t)
	const insert = "INSERT INTO shop.ledger VALUES ('a', 'web', 1, '2026-01-01')"
	require.NoError(t, server.Exec(t.Context(), insert))
	before, err := ledger.Digests(t.Context(), server, nil)
	require.NoError(t, err)
	sameAfter := func(statement string) bool {
		require.NoError(t, server.Exec(t.Context(), statement))
		now, err := ledger.Digests(t.Context(), server, nil)
		require.NoError(t, err)
		return slices.Equal(now, before)
	}
	for _, change := range []struct{ do, undo string }{
		{"DELETE FROM shop.ledger", insert},
		{"UPDATE shop.ledger SET epoch = 2", "UPDATE shop.ledger SET epoch = 1"},
		{"ALTER TABLE shop.ledger ADD n INT", "ALTER TABLE shop.ledger DROP n"},
		{"CREATE TABLE shop.more (n INT)", "DROP TABLE shop.more"},
	} {
		assert.False(t, sameAfter(change.do), change.do)
		assert.True(t, sameAfter(change.undo), change.undo)
	}
	assert.NoError(t, ledger.SameData(t.Context(), server, server, "shop.ledger"))
	assert.ErrorContains(t, ledger.SameData(t.Context(), server, server, "shop.misspelt"), "no table to compare")
}
