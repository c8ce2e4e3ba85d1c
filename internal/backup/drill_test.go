package backup

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// withoutDisk ends a drill before it starts a server.
type withoutDisk struct{ restore.Scratch }

func (withoutDisk) Start(context.Context, map[string]string, restore.Size) (restore.DrillServer, error) {
	return nil, errors.New("the disk is gone")
}

func TestFailedDrillMarksBinlogAsDamagedOnlyIfBinlogFailed(t *testing.T) {
	d, near, _ := twoStores(t)
	m := storeEmpty(t, d, near, time.Now().Add(-time.Hour))
	runner := &Runner{Repository: d, Scratch: withoutDisk{}}
	note, err := runner.Drill(t.Context())
	require.NoError(t, err)
	assert.False(t, note.Passed)
	assert.Equal(t, m.ID, note.Snapshot)
	assert.Equal(t, "start a server: the disk is gone", note.Why)
	assert.Empty(t, runner.restoreStartOf("near", m).Damage)

	for _, p := range d.Stores {
		_, err = p.Store.Put(t.Context(), binlog.SegmentID{Timeline: 1, Epoch: 1, Seq: 1}.Key(d.Product), []byte("cut off"), object.Always)
		require.NoError(t, err)
	}
	note, err = runner.Drill(t.Context())
	require.NoError(t, err)
	assert.Contains(t, note.Why, "a restore is refused")
	for _, p := range d.Stores {
		assert.Contains(t, runner.restoreStartOf(p.Name, m).Damage, "could not replay the binary log", p.Name)
	}
}

// withoutRoom has a disk that is too small for a drill.
type withoutRoom struct{ restore.Scratch }

func (withoutRoom) Start(context.Context, map[string]string, restore.Size) (restore.DrillServer, error) {
	return nil, restore.ErrNoRoom
}

func TestDrillWithoutRoomFailsOnlyIfAPersonHasScheduledIt(t *testing.T) {
	d, near, _ := twoStores(t)
	m := storeEmpty(t, d, near, time.Now().Add(-time.Hour))
	runner := &Runner{Repository: d, Scratch: withoutRoom{}, DrillIfRoom: true}
	_, err := runner.Drill(t.Context())
	require.ErrorIs(t, err, restore.ErrNoRoom)
	_, err = d.Stores[0].Store.Get(t.Context(), snapshot.DrillKey(d.Product, m.ID))
	assert.ErrorIs(t, err, object.ErrNotFound, "a report")

	runner.DrillIfRoom = false
	note, err := runner.Drill(t.Context())
	require.NoError(t, err)
	assert.Contains(t, note.Why, "make room")
}
