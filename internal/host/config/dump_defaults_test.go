package config

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// dumpWith reads a dump.yaml whose only lines about drills and bases are these.
func dumpWith(t *testing.T, lines string) (Dump, error) {
	c := defaultDump()
	err := parse(t, []byte(strings.Replace(goodDump, "drill: {every: 168h, dir: drill}", lines, 1)), "/etc/failoverd", &c)
	return c, err
}

func TestDumpServiceHasDrillsAndBasesInItsStateDirectoryByDefault(t *testing.T) {
	state := t.TempDir()
	t.Setenv("STATE_DIRECTORY", state)
	for _, lines := range []string{"", "drill:\nbase:", "drill: {}\nbase: {}"} {
		c, err := dumpWith(t, lines)
		require.NoError(t, err)
		assert.Equal(t, Drill{Every: 168 * time.Hour, Dir: filepath.Join(state, "drill"), Optional: true}, c.Drill, "%q", lines)
		assert.Equal(t, Base{Every: 24 * time.Hour, Soonest: 2 * time.Hour, Dir: filepath.Join(state, "base"), FromBytes: 5e9, Optional: true},
			c.Base, "%q", lines)
	}
}

func TestWrittenScheduleOfDrillsAndBasesHolds(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	c, err := dumpWith(t, "drill: {every: 0s}\nbase: {every: 0s}")
	require.NoError(t, err)
	assert.Zero(t, c.Drill.Every)
	assert.Zero(t, c.Base.Every)
	assert.NotZero(t, c.Base.FromBytes, "or --check would demand what bases need")

	c, err = dumpWith(t, "drill: {every: 24h}\nbase: {every: 12h}")
	require.NoError(t, err)
	assert.False(t, c.Drill.Optional)
	assert.Zero(t, c.Base.FromBytes, "whoever has scheduled bases gets them at any size")
}

func TestDumpConfigIsValidWithoutAStateDirectory(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", filepath.Join(t.TempDir(), "missing"))
	c, err := dumpWith(t, "retention: {all: 1h, hourly: 2h, daily: 3h}\nbase: {fromBytes: 0}")
	require.NoError(t, err)
	assert.Empty(t, c.Drill.Dir+c.Base.Dir)

	_, err = dumpWith(t, "drill: {every: 24h}")
	assert.ErrorContains(t, err, "drill.dir: missing")
}
