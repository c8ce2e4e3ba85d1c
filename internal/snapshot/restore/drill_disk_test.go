package restore

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
)

type shrinkingDisk struct{ free atomic.Int64 }

func (d *shrinkingDisk) Free() (string, int64, error) { return "/drills", d.free.Load(), nil }

func TestRestoreDrillStopsBeforeDiskIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var disk shrinkingDisk
		disk.free.Store(100e6)
		fills := func(ctx context.Context) error {
			disk.free.Store(9e6)
			<-ctx.Done()
			return ctx.Err()
		}
		assert.NoError(t, runWithDiskGuard(t.Context(), &disk, 80e6, func(context.Context) error { return nil }))
		assert.ErrorContains(t, runWithDiskGuard(t.Context(), &disk, 95e6, fills), "/drills has 100 MB free")
		assert.ErrorContains(t, runWithDiskGuard(t.Context(), &disk, 80e6, fills), "was stopped")
	})
}
