package restore

import (
	"context"
	"fmt"
	"time"
)

// Disk is the file system of a drill's temporary server. The replica that backups are taken from may keep its data there too.
type Disk interface {
	// Free returns the directory, and how many bytes are free there.
	Free() (dir string, bytes int64, err error)
}

// minDiskBytes estimates the least disk space that a drill needs: the rows and their keys, or the files, plus twice the replayed log.
func (r DrillRequest) minDiskBytes() int64 {
	bytes := r.Manifest.Totals.Bytes
	if r.Manifest.Logical() {
		bytes += bytes / 4
	}
	if r.History != nil {
		bytes += 2 * r.History.Bytes
	}
	return bytes
}

// runWithDiskGuard runs do if the disk has room for needed bytes. It cancels do before the last tenth of the free space is used, because
// indexes may take much more than the rows.
func runWithDiskGuard(ctx context.Context, disk Disk, needed int64, do func(context.Context) error) error {
	const remedy = "make room, or name another directory in drill.dir or with --dir"
	dir, free, err := disk.Free()
	if err != nil {
		return err
	}
	reserve := free / 10
	if needed > free-reserve {
		return fmt.Errorf("%s has %d MB free, and the drill needs at least %d MB there: %s", dir, free/1e6, (needed+reserve)/1e6, remedy)
	}
	full := fmt.Errorf("the drill was stopped, so that it does not fill the disk of %s: %s", dir, remedy)
	watched, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-watched.Done():
				return
			case <-tick:
			}
			if _, free, err := disk.Free(); err == nil && free < reserve {
				cancel(full)
			}
		}
	}()
	if err = do(watched); err != nil && ctx.Err() == nil && watched.Err() != nil {
		return full
	}
	return err
}
