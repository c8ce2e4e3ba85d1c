package dump

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFailedExportRemovesOnlyWhatItCreated(t *testing.T) {
	fail := func(path string, meanwhile func()) {
		dir, err := openExportDir(path, func(int64) {})
		require.NoError(t, err)
		for _, name := range []string{beginFile, snapshotFile} {
			_, err := dir.nextFile(name)
			require.NoError(t, err)
		}
		meanwhile()
		dir.discard()
	}
	given := t.TempDir()
	made := filepath.Join(given, "export")
	fail(made, func() {})
	assert.NoDirExists(t, made)

	fail(given, func() {})
	assertEmptyDir(t, given)

	foreign := filepath.Join(made, "notes.txt")
	fail(made, func() { require.NoError(t, os.WriteFile(foreign, nil, 0o600)) })
	assert.FileExists(t, foreign)
}

// assertEmptyDir asserts that dir exists and holds nothing.
func assertEmptyDir(t *testing.T, dir string) {
	t.Helper()
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Empty(t, left)
}
