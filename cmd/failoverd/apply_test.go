package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestApplyOfInventoryFromBeforePromotionChangesNothing(t *testing.T) {
	s := newShell(t)
	s.backend.Runs, s.backend.Settles = true, true
	_, s.in, _ = s.run("inventory")
	for range 3 { // after the third, each server has its first seat again
		code, _, errs := s.run("switchover shop --yes")
		require.Equal(t, cli.ExitDone, code, errs)
		code, out, errs := s.run("apply --detailed-exitcode --dry-run -f -")
		assert.Equal(t, cli.ExitDone, code, errs)
		assert.True(t, strings.HasPrefix(out, "nothing changes\n"), out)
	}
	s.run("switchover shop --yes")
	s.in = strings.Replace(s.in, "10.0.0.4", "10.0.9.4", 1)
	_, out, _ := s.run("apply --yes -f -")
	assert.Equal(t, 1, strings.Count(out, "\n+ "), "only the line that changes: %s", out)
	assert.Contains(t, out, "applied")
}

func TestApplySuggestsSwitchoverOnlyWhenItIsPossible(t *testing.T) {
	s := newShell(t)
	_, inventory, _ := s.run("inventory")
	s.in = strings.NewReplacer("seat: master", "seat: candidate", "seat: candidate", "seat: master", "10.0.0.4", "10.0.9.4").Replace(inventory)
	assert.Contains(t, s.words("apply --dry-run -f -"), `run "failoverd switchover shop --to db2"`)
	s.backend.See("shop", apitest.LostViews("shop", "db2")...)
	out := s.words("apply --dry-run -f -")
	assert.Contains(t, out, "that is not possible now: db2 does not answer")
	assert.NotContains(t, out, "failoverd switchover")
}

func TestApplyWithCurrentServerRolesReordersSlaves(t *testing.T) {
	s := newShell(t)
	_, present, _ := s.run("inventory")
	const db5 = "      - {name: db5, host: 10.0.0.5, port: 3306, seat: slave}\n"
	s.in = present + db5
	code, _, errs := s.run("apply --yes -f -")
	require.Equal(t, cli.ExitDone, code, errs)
	s.in = strings.Replace(present, "      - {name: db3", db5+"      - {name: db3", 1)
	s.run("apply --yes -f -")
	_, now, _ := s.run("inventory")
	assert.Equal(t, s.in, now)
}
