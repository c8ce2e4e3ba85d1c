package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSwitchoverCanBeScheduledAndCancelled(t *testing.T) {
	s := newShell(t)
	code, out, errs := s.run("switchover shop --at 02:30 --reason kernel --yes")
	require.Zero(t, code, errs)
	golden(t, "switchover-at", out)
	_, out, _ = s.run("status")
	assert.Contains(t, out, "shop: db2 becomes the master at 2026-11-23 02:30:00 UTC, in 5 h")
	code, _, errs = s.run("switchover shop --at 2h --yes")
	assert.Equal(t, exitRefused, code)
	assert.Contains(t, errs, `"failoverd switchover shop --cancel" cancels that one`)
	code, out, _ = s.run("switchover shop --cancel")
	assert.Zero(t, code)
	assert.Contains(t, out, "is cancelled")
	_, out, _ = s.run("history shop")
	assert.Contains(t, out, "switchover scheduled db2  for 2026-11-23 02:30:00 UTC")
	assert.Contains(t, out, "switchover cancelled  for 2026-11-23 02:30:00 UTC")
	code, _, errs = s.run("switchover shop --at yesterday --yes")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, errs, "is not a time such as 02:30")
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
		got, err := parseFutureTime(text, now)
		require.NoError(t, err, text)
		assert.True(t, want.Equal(got), "%s: %s", text, got)
	}
	for _, text := range []string{"", "soon", "-2h", "25:00", "2026-12-01"} {
		_, err := parseFutureTime(text, now)
		assert.Error(t, err, text)
	}
}
