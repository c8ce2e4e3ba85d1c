package owned_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/owned"
)

const service = 12345

func belongsToTheService(t *testing.T, dir string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := entry.Info()
		require.NoError(t, err)
		assert.EqualValues(t, service, info.Sys().(*syscall.Stat_t).Uid, path)
		return nil
	}))
}

func TestFilesCreatedByRootGetDirectoryOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	dir := t.TempDir()
	require.NoError(t, os.Chown(dir, service, service))
	require.NoError(t, owned.MkdirAll(filepath.Join(dir, "a", "b"), 0o700))
	require.NoError(t, owned.MkdirAll(filepath.Join(dir, "a", "b", "c"), 0o700))
	file := filepath.Join(dir, "a", "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	owned.Adopt(file)
	belongsToTheService(t, dir)

	require.NoError(t, os.MkdirAll(filepath.Join(dir, "d", "e"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "d", "e", "file"), nil, 0o600))
	owned.AdoptAll(dir)
	belongsToTheService(t, dir)
}
