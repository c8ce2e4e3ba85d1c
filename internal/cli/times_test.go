package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTimeFlagsNeedAZoneOrMeanTodayInUTC(t *testing.T) {
	now := time.Date(2026, 11, 28, 19, 7, 0, 0, time.FixedZone("x", 3*3600))
	for text, want := range map[string]time.Time{
		"2026-11-28T19:04:59Z":      time.Date(2026, 11, 28, 19, 4, 59, 0, time.UTC),
		"2026-11-28T21:04:59+02:00": time.Date(2026, 11, 28, 19, 4, 59, 0, time.UTC),
		"2026-11-28 19:04:59Z":      time.Date(2026, 11, 28, 19, 4, 59, 0, time.UTC), // as 0.3.0 printed it
		"2026-11-28 19:04:59 UTC":   time.Date(2026, 11, 28, 19, 4, 59, 0, time.UTC), // as status and history print it
		"15:04:05":                  time.Date(2026, 11, 28, 15, 4, 5, 0, time.UTC),
		"15:04:05.25":               time.Date(2026, 11, 28, 15, 4, 5, 250_000_000, time.UTC),
	} {
		got, err := ParsePastTime(text, now)
		require.NoError(t, err, text)
		assert.True(t, want.Equal(got), "%s is %s", text, got)
	}
	for _, text := range []string{"", "yesterday", "2026-11-28 19:04:59", "25:00"} {
		_, err := ParsePastTime(text, now)
		assert.Error(t, err, "%q", text)
	}
}

func TestFutureTimeFlagParsesClockTimesAndDurations(t *testing.T) {
	berlin := time.FixedZone("CET", 3600)
	now := time.Date(2026, 11, 22, 20, 51, 0, 0, berlin)
	for text, want := range map[string]time.Time{
		"2h":                        now.Add(2 * time.Hour),
		"23:00":                     time.Date(2026, 11, 22, 23, 0, 0, 0, berlin),
		"20:51":                     time.Date(2026, 11, 23, 20, 51, 0, 0, berlin),
		"02:30":                     time.Date(2026, 11, 23, 2, 30, 0, 0, berlin),
		"2026-12-01 02:30":          time.Date(2026, 12, 1, 2, 30, 0, 0, berlin),
		"2026-12-01 02:30 UTC":      time.Date(2026, 12, 1, 2, 30, 0, 0, time.UTC),
		"2026-12-01T02:30:00Z":      time.Date(2026, 12, 1, 2, 30, 0, 0, time.UTC),
		"2026-12-01T02:30:00+05:00": time.Date(2026, 11, 30, 21, 30, 0, 0, time.UTC),
	} {
		got, err := ParseFutureTime(text, now)
		require.NoError(t, err, text)
		assert.True(t, want.Equal(got), "%s: %s", text, got)
	}
	for _, text := range []string{"", "soon", "-2h", "25:00", "2026-12-01"} {
		_, err := ParseFutureTime(text, now)
		assert.Error(t, err, text)
	}
}
