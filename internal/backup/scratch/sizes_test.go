package scratch

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestInnoDBSizesScaleWithHostAndRestoreSize(t *testing.T) {
	large := hostResources{memory: 128 << 30, disk: 4 << 40, processors: 48}
	assert.Equal(t, innodbSizes{pool: 509 * poolStep, redo: 16 << 30, sortBuffer: 256 << 20, threads: 32}, sizesFor(large, 1<<40))
	assert.Equal(t, innodbSizes{pool: poolStep, redo: 64 << 20, sortBuffer: 256 << 20, threads: 32}, sizesFor(large, 1), "little work")
	assert.Equal(t, innodbSizes{pool: 384 << 20, redo: 768 << 20, sortBuffer: 24 << 20, threads: 2},
		sizesFor(hostResources{memory: 1536 << 20, processors: 1}, 1<<40), "within the dump service's unit")
	assert.EqualValues(t, 100<<20, sizesFor(hostResources{memory: 8 << 30, disk: 1000 << 20}, 1<<30).redo, "a small disk")
}
