package harness

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPercentileIsTheNearestRank(t *testing.T) {
	ten := []int{10, 2, 3, 4, 5, 6, 7, 8, 9, 1}
	assert.Equal(t, 5, Percentile(ten, 50))
	assert.Equal(t, 10, Percentile(ten, 99))
	assert.Equal(t, 7, Percentile([]int{7}, 50))
	assert.Zero(t, Percentile([]int{}, 99))
}

func TestMedianOfAnEvenNumberOfRunsIsBetweenTheMiddleTwo(t *testing.T) {
	assert.InDelta(t, 2.5, Median([]int{9, 2, 1, 3}, func(n int) float64 { return float64(n) }), 0)
}

func TestTableAlignsFiguresToTheRight(t *testing.T) {
	table := NewTable("clients | way | p99")
	assert.Empty(t, table.String())
	table.Rowf("%d | direct | %d µs", 1, 40)
	table.Rowf("8 | HAProxy | –")
	assert.Equal(t, "| clients | way | p99 |\n|---|---|--:|\n| 1 | direct | 40 µs |\n| 8 | HAProxy | – |\n\n", table.String())
}
