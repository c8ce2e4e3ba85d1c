package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestProgressTextShowsBytesRateAndTimeLeft(t *testing.T) {
	assert.Equal(t, "1 GB of 4 GB (25 %), 100 MB/s, 30 s left", ProgressText(1e9, 4e9, 10*time.Second))
	assert.Equal(t, "12.3 MB, 6.15 MB/s", ProgressText(12_300_000, 0, 2*time.Second))
	assert.Equal(t, "0 B of 5 B (0 %), 0 B/s", ProgressText(0, 5, time.Second))
	assert.Equal(t, "7 GB of 5 GB (100 %), 7 GB/s", ProgressText(7e9, 5e9, time.Second), "a forecast is one")
}
