package dir_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/dir"
	"github.com/failoverd/failoverd/internal/test/objecttest"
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

func openDir(t *testing.T, path string) object.Store {
	t.Helper()
	store, err := dir.Open(path, time.Minute)
	require.NoError(t, err)
	return store
}

func TestDirStorePassesConformanceSuite(t *testing.T) {
	objecttest.Conform(t, func(t *testing.T) object.Store { return openDir(t, t.TempDir()) })
}

// Several processes, not only goroutines, must not lose an update.
func TestDirStoreIsSafeForConcurrentProcesses(t *testing.T) {
	const processes, each = 3, 20
	if path := os.Getenv("FAILOVERD_TEST_COUNTER"); path != "" {
		store := openDir(t, path)
		for range each {
			require.NoError(t, increment(t.Context(), store))
		}
		return
	}
	path := t.TempDir()
	store := openDir(t, path)
	_, err := store.Put(t.Context(), "counter", []byte("0"), object.IfAbsent)
	require.NoError(t, err)
	var wg sync.WaitGroup
	for range processes {
		wg.Go(func() {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestDirStoreIsSafeForConcurrentProcesses$")
			cmd.Env = append(os.Environ(), "FAILOVERD_TEST_COUNTER="+path)
			out, err := cmd.CombinedOutput()
			assert.NoError(t, err, "%s", out)
		})
	}
	wg.Wait()
	o, err := store.Get(t.Context(), "counter")
	require.NoError(t, err)
	assert.Equal(t, strconv.Itoa(processes*each), string(o.Body))
}

func increment(ctx context.Context, store object.Store) error {
	for {
		o, err := store.Get(ctx, "counter")
		if err != nil {
			return err
		}
		n, err := strconv.Atoi(string(o.Body))
		if err != nil {
			return err
		}
		_, err = store.Put(ctx, "counter", []byte(strconv.Itoa(n+1)), object.IfMatch(o.ETag))
		if !errors.Is(err, object.ErrConflict) {
			return err
		}
	}
}
