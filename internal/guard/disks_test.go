package guard

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLogsAreRecentFromTheOldestThatWasWrittenWithinADay(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	for name, hours := range map[string]time.Duration{"binlog.999998": 30, "binlog.999999": 23, "binlog.1000000": 1, "binlog.index": 1} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("12345"), 0o600))
		require.NoError(t, os.Chtimes(filepath.Join(dir, name), now, now.Add(-hours*time.Hour)))
	}
	recentFrom := func(later time.Duration) int {
		bytes, number, _ := measureLogs(filepath.Join(dir, "binlog.1000000"), now.Add(later))
		assert.EqualValues(t, 15, bytes)
		return number
	}
	assert.Equal(t, 999999, recentFrom(0))
	assert.Equal(t, 1000000, recentFrom(48*time.Hour), "the one that is being written")
	assert.Zero(t, recentFrom(-10*time.Hour), "none is old")
}
