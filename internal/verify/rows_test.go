package verify

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
)

func TestManyRowDifferencesMergeIntoRangesWithoutLoss(t *testing.T) {
	r, table := NewReplica("r", nil), Table{Key: []Column{{Name: "id"}}}
	for chunk := range 2 {
		var everyOther []mismatch
		for i := 0; i < 1000; i += 2 {
			everyOther = append(everyOther, mismatch{key: Key{{Text: strconv.Itoa(1000*chunk + i)}}, kind: journal.RowsMissing, place: i})
		}
		require.Len(t, groupAdjacent(everyOther), findingsPerTable)
		for _, run := range groupAdjacent(everyOther) {
			r.addDifference(table, run[0].kind, run[0].key, run[len(run)-1].key, false)
		}
	}
	found := r.Result(nil).Findings
	require.Len(t, found, findingsPerTable)
	assert.Contains(t, found[len(found)-1].String(), "from 38 to 1998")
}
