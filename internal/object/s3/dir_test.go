package s3_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
)

// A drill or a check that root runs writes to the store of the dump service.
func TestDirStoreFilesWrittenByRootBelongToServiceUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	const service = 12345
	root := t.TempDir()
	require.NoError(t, os.Chown(root, service, service))
	store := openDir(t, filepath.Join(root, "copies"))
	_, err := store.Put(t.Context(), "shop/drills/one.json", []byte("passed"), object.IfAbsent)
	require.NoError(t, err)
	require.NoError(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := entry.Info()
		require.NoError(t, err)
		assert.EqualValues(t, service, info.Sys().(*syscall.Stat_t).Uid, path)
		return nil
	}))
}
