package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestHistorySinceFlagFiltersByTime(t *testing.T) {
	s := newShell(t)
	s.run("pause shop --reason early")
	s.backend.Clock = s.backend.Clock.Add(24 * time.Hour) // 2026-11-23 20:51
	for range 25 {
		s.run("pause shop --reason late")
	}
	s.backend.Clock = s.backend.Clock.Add(time.Hour)
	for since, want := range map[string][2]int{"2h": {0, 25}, "2d": {1, 25}, "20:00": {0, 25}, "2026-11-23": {0, 25}, "2h -n 3": {0, 3},
		"2026-11-22T20:51:00Z": {1, 25}, "30m": {0, 0}} {
		code, out, errs := s.run("history --since " + since)
		assert.Equal(t, cli.ExitDone, code, errs)
		assert.Equal(t, want, [2]int{strings.Count(out, "early"), strings.Count(out, "late")}, since)
	}
	_, _, errs := s.run("history --since 20:00")
	assert.Equal(t, "the history since 2026-11-23 20:00:00 UTC:\n", errs)
	for since, want := range map[string]string{"yesterday": "is not a time such as", "23:00": "is in the future"} {
		code, _, errs := s.run("history --since " + since)
		assert.Equal(t, cli.ExitUsage, code)
		assert.Contains(t, errs, want)
	}
}
