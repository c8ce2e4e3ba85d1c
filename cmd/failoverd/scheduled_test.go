package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestSwitchoverCanBeScheduledAndCancelled(t *testing.T) {
	s := newShell(t)
	code, out, errs := s.run("switchover shop --at 02:30 --reason kernel --yes")
	require.Zero(t, code, errs)
	golden(t, "switchover-at", out)
	_, out, _ = s.run("status")
	assert.Contains(t, out, "shop: db2 becomes the master at 2026-11-23 02:30:00 UTC, in 5 h")
	code, _, errs = s.run("switchover shop --at 2h --yes")
	assert.Equal(t, cli.ExitRefused, code)
	assert.Contains(t, errs, `"failoverd switchover shop --cancel" cancels that one`)
	code, out, _ = s.run("switchover shop --cancel")
	assert.Zero(t, code)
	assert.Contains(t, out, "is cancelled")
	_, out, _ = s.run("history shop")
	assert.Contains(t, out, "switchover scheduled db2  for 2026-11-23 02:30:00 UTC")
	assert.Contains(t, out, "switchover cancelled  for 2026-11-23 02:30:00 UTC")
	code, _, errs = s.run("switchover shop --at yesterday --yes")
	assert.Equal(t, cli.ExitUsage, code)
	assert.Contains(t, errs, "is not a time such as 02:30")
}
