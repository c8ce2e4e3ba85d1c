package console

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSizesAndAgesAreFormattedWithUnits(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 999: "999 B", 1000: "1 kB", 999_999: "1 MB", 5_300_000_000: "5.3 GB",
		123_456_789: "123 MB", 99_600_000: "100 MB"} {
		assert.Equal(t, want, Size(n))
	}
	for ms, want := range map[int64]string{-1: "?", 400: "0.4 s", 61_000: "61 s", 360_000: "6 min", 9_000_000: "2 h",
		1_000_000_000: "11 days"} {
		assert.Equal(t, want, Age(ms))
	}
}
