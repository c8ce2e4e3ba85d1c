package capacity

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMemoryLimitLeavesHeadroomAboveTheLiveHeap(t *testing.T) {
	for inUse, limit := range map[uint64]int64{0: 416, 100: 416, 300: 416, 340: 456, 800: 1072} {
		assert.Equal(t, limit<<20, memoryLimit(inUse<<20, 416<<20), "%d MB in use", inUse)
	}
}
