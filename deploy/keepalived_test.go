package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The client is a stand-in here. testenv/e2e/follow runs the check with keepalived and real servers.
func TestKeepalivedCheckStillSeesStalledCommitsAtMaxConnections(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "mysql"), []byte("#!/bin/sh\nprintf %s \"$ANSWER\"\n"), 0o700))
	passes := func(answer string) bool {
		check := exec.CommandContext(t.Context(), "sh", "./keepalived-check", "commits")
		check.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "RUNTIME_DIRECTORY="+dir, "ANSWER="+answer)
		return check.Run() == nil
	}
	const full = "ERROR 1040 (HY000): Too many connections"
	assert.True(t, passes(full), "no commit was seen to wait")
	assert.False(t, passes("waiting"))
	assert.False(t, passes(full))
	assert.False(t, passes(full))
	assert.True(t, passes(""))
	assert.True(t, passes(full), "the wait has ended")
}
