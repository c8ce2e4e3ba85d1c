package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/test/released"
)

func TestBackupExportPrintsHowToLoadTheFiles(t *testing.T) {
	stored := t.TempDir()
	require.NoError(t, released.Third.Unpack(stored))
	for only, says := range map[string]string{
		"":                `exported .* rows, and \d+ transactions? up to 2026-12-26 13:11:\d\d UTC Load it into an empty server`,
		"--database=shop": `exported .* rows, as of 2026-12-26 13:1\d:\d\d UTC Load it into a server without these tables`,
	} {
		dir := filepath.Join(t.TempDir(), "export")
		code, out, errs := alone(t, append(strings.Fields("backup export shop "+only), "--to", dir,
			"--store=file://"+filepath.Join(stored, "copies", "store"))...)
		require.Zero(t, code, errs)
		assert.Regexp(t, says, strings.Join(strings.Fields(out), " "))
		_, commands, _ := strings.Cut(out, "  cd "+cli.ShellArg(dir)+"\n")
		require.Contains(t, commands, "mysql")
		readme, err := os.ReadFile(filepath.Join(dir, "README.txt"))
		require.NoError(t, err)
		for command := range strings.Lines(commands) {
			assert.Contains(t, string(readme), strings.TrimSpace(command))
		}
	}
}
