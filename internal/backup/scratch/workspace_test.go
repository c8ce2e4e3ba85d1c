package scratch

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestGuardStopsAServerBeforeTheDiskIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Int64
		free.Store(100e6)
		disk := func() (int64, error) { return free.Load(), nil }
		w := &workspace{dir: "/drills/one"}
		w.full, w.unguard = context.WithCancelCause(t.Context())
		assert.ErrorContains(t, w.guard(95e6, disk), "/drills has 100 MB free")
		require.NoError(t, w.guard(80e6, disk))
		free.Store(11e6)
		time.Sleep(time.Minute)
		require.NoError(t, w.full.Err())
		free.Store(9e6)
		time.Sleep(time.Second)
		assert.ErrorContains(t, context.Cause(w.full), "was stopped")
	})
}

func TestTidyRemovesOnlyAbandonedWorkspaces(t *testing.T) {
	c := Cloner{Dir: t.TempDir(), Product: "shop"}
	w, err := c.claim()
	require.NoError(t, err)
	other, abandoned := filepath.Join(c.Dir, temporaryPrefix+"db2"), filepath.Join(c.Dir, temporaryPrefix+"1")
	require.NoError(t, os.Mkdir(other, 0o700))
	require.NoError(t, os.MkdirAll(filepath.Join(abandoned, "data"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(abandoned, workspaceMark), nil, 0o600))
	_, err = c.claim()
	require.ErrorIs(t, err, errWorkspaceInUse)
	assert.NoDirExists(t, abandoned)
	assert.DirExists(t, other)
	assert.DirExists(t, w.dir)
	require.NoError(t, w.release())
	assert.NoDirExists(t, w.dir)
}

func TestJanitorRemovesTheWorkspaceOfAKilledProgram(t *testing.T) {
	w, err := claimWorkspace(filepath.Join(t.TempDir(), "a $name"), temporaryPrefix+"1", 0)
	require.NoError(t, err)
	defer w.release()
	require.NoError(t, w.dismiss.Close()) // as the kernel does
	require.NoError(t, w.janitor.Wait())
	assert.NoDirExists(t, w.dir)
}
