package soak

import (
	"context"
	"database/sql/driver"
	"errors"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// The clients commit about 24 transactions a second.
const (
	slowSQL = "SET GLOBAL replica_parallel_workers = 1, GLOBAL binlog_group_commit_sync_delay = 140000"
	fastSQL = "SET GLOBAL replica_parallel_workers = 16, GLOBAL binlog_group_commit_sync_delay = 0"
)

var errNoDisk = errors.New("only a compact seed has disks that can fill up")

// byCommand runs one command of failoverd now, and the other one afterwards.
func byCommand(now, afterwards string) func(*round, context.Context, *testenv.Server) error {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		r.afterwards(func(ctx context.Context) error { return r.command(ctx, wordsOf(afterwards)...) })
		return r.command(ctx, wordsOf(now)...)
	}
}

// holding takes a lock in a session that lasts until the mending, unless failoverd ends it.
func holding(lock string) func(*round, context.Context, *testenv.Server) error {
	return func(r *round, ctx context.Context, s *testenv.Server) error {
		conn, err := s.DB().Conn(ctx)
		if err != nil {
			return err
		}
		r.afterwards(func(context.Context) error {
			_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // it ends the session, and returns that error
			return nil
		})
		_, err = conn.ExecContext(ctx, lock)
		return err
	}
}

func (r *round) holdDown(ctx context.Context, s *testenv.Server) error {
	const long = "holdDown: 5m1s"
	replace := func(ctx context.Context, from, to string) error {
		return r.edit(ctx, func(text string) string { return strings.ReplaceAll(text, from, to) })
	}
	r.afterwards(func(ctx context.Context) error { return replace(ctx, long, shortHoldDown) })
	if err := replace(ctx, shortHoldDown, long); err != nil {
		return err
	}
	s.Kill()
	return nil
}

// slowLine cuts the line again and again, too briefly for any timeout. TCP sends again what was dropped.
func (r *round) slowLine(ctx context.Context, s *testenv.Server) error {
	source := r.inSeat(master)
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = r.stage.Chain.Cut(s.Name, source.Name)
			_ = testenv.Pause(ctx, 400*time.Millisecond) // the loop sees the end of ctx
			err = errors.Join(err, r.stage.Chain.Heal(s.Name, source.Name))
			_ = testenv.Pause(ctx, 200*time.Millisecond)
		}
		ended <- err
		close(ended)
	}()
	r.afterwards(func(context.Context) error { stop(); return <-ended })
	return nil
}

func (r *round) fillDisk(_ context.Context, s *testenv.Server) error {
	r.diskFull = true
	return r.fill(s.Disk)
}

func (r *round) fillWatcherDisk(context.Context, *testenv.Server) error {
	w := oneOf(r.chance, r.stage.Watchers...)
	if w.Disk != nil && !r.stage.storesNothing.CompareAndSwap(nil, w) {
		return errors.New("the disk of a watcher is full already")
	}
	r.afterwards(func(context.Context) error { r.stage.storesNothing.Store(nil); return nil })
	return r.fill(w.Disk)
}

func (r *round) fill(disk *testenv.Disk) error {
	if disk == nil {
		return errNoDisk
	}
	r.afterwards(func(context.Context) error { return disk.Free() })
	return disk.Fill()
}

func (r *round) killWatcher(context.Context, *testenv.Server) error {
	oneOf(r.chance, r.stage.Watchers...).Kill()
	return nil
}
