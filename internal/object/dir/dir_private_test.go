package dir_test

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

func modeOf(t *testing.T, root, name string) fs.FileMode {
	t.Helper()
	info, err := os.Stat(filepath.Join(root, name))
	require.NoError(t, err)
	return info.Mode().Perm()
}

// makeDirs makes directories with this mode, whatever the umask is.
func makeDirs(t *testing.T, root string, mode fs.FileMode, names ...string) {
	t.Helper()
	for _, name := range names {
		require.NoError(t, os.Mkdir(filepath.Join(root, name), mode))
		require.NoError(t, os.Chmod(filepath.Join(root, name), mode))
	}
}

func TestDirStoreKeepsRowsFromOtherUsersButNotThePublishedConfig(t *testing.T) {
	root, usual := filepath.Join(t.TempDir(), "store"), t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(usual, "dir"), 0o755)) // the umask applies
	require.NoError(t, os.WriteFile(filepath.Join(usual, "file"), nil, 0o644))
	store := openDir(t, root)
	private, public := []string{"copies/shop/data/1/rows", "errant/shop/db1/1"}, []string{"config.json", "products/copies.json"}
	for _, key := range append(private, public...) {
		_, err := store.Put(t.Context(), key, []byte("x"), object.Always)
		require.NoError(t, err)
	}
	for _, key := range private {
		assert.EqualValues(t, 0o600, modeOf(t, root, key), key)
		for dir := filepath.Dir(key); dir != "."; dir = filepath.Dir(dir) {
			assert.EqualValues(t, 0o700, modeOf(t, root, dir), dir)
		}
	}
	for _, key := range public {
		assert.Equal(t, modeOf(t, usual, "file"), modeOf(t, root, key), key)
		assert.Equal(t, modeOf(t, usual, "dir"), modeOf(t, root, filepath.Dir(key)), key)
	}
}

func TestDirStoreClosesDirectoriesOfEarlierReleasesAtItsFirstWrite(t *testing.T) {
	root := t.TempDir()
	makeDirs(t, root, 0o755, "copies", "copies/shop", "products")
	makeDirs(t, root, 0o750, "errant")
	store := openDir(t, root)
	_, err := store.List(t.Context(), "")
	require.NoError(t, err)
	assert.EqualValues(t, 0o755, modeOf(t, root, "copies"), "a reader changes nothing")
	_, err = store.Put(t.Context(), "config.json", []byte("x"), object.Always)
	require.NoError(t, err)
	for name, mode := range map[string]fs.FileMode{"copies": 0o700, "copies/shop": 0o700, "products": 0o755, "errant": 0o750} {
		assert.Equal(t, mode, modeOf(t, root, name), name)
	}
}

func TestDirStoreLocksNoServiceOutOfADirectoryThatRootMadeForIt(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	const service = 12345
	root := t.TempDir()
	makeDirs(t, root, 0o755, "copies", "copies/shop")
	require.NoError(t, os.Chown(filepath.Join(root, "copies/shop"), service, service))
	_, err := openDir(t, root).Put(t.Context(), "copies/shop/drills/1.json", []byte("x"), object.Always)
	require.NoError(t, err)
	assert.EqualValues(t, 0o755, modeOf(t, root, "copies"))
	assert.EqualValues(t, 0o700, modeOf(t, root, "copies/shop"))
	info, err := os.Stat(filepath.Join(root, "copies/shop/drills/1.json"))
	require.NoError(t, err)
	assert.EqualValues(t, service, info.Sys().(*syscall.Stat_t).Uid)
}
