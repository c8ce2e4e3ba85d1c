package main

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestInitFromBackupValidatesFlagsBeforeChangingHost(t *testing.T) {
	s := newShell(t)
	for flags, says := range map[string]string{
		"--from-backup":                               "needs --product",
		"--product shop --to-time 10:00":              "need --from-backup",
		"--product shop --from-backup --to-time noon": "is not a time",
	} {
		code, _, errs := s.run("init --dry-run --store file://" + t.TempDir() + " " + flags)
		assert.Equal(t, cli.ExitUsage, code, flags)
		assert.Contains(t, errs, says, flags)
	}
}
