package guard

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	// measureEvery is the time between two measurements of the free space.
	measureEvery = time.Second
	// maxMeasurementAge is the age at which a measurement is no longer reported, because the next one evidently hangs.
	maxMeasurementAge = 30 * time.Second
)

// DiskReporter wraps the client of the leading watcher, and adds the server's free disk space to each poll of the guard. It measures in the
// background, because a hung file system must not delay a requested kill of mysqld.
type DiskReporter struct {
	Leader

	latest atomic.Pointer[diskMeasurement]
	// asked is true if the leader wants the reserve for a purge.
	asked atomic.Bool
}

type diskMeasurement struct {
	disks api.Disks
	at    time.Time
}

// Guard adds the latest disk measurement to ask, the guard's poll, and forwards it to the leading watcher. It implements Leader.
func (d *DiskReporter) Guard(ctx context.Context, ask api.GuardRequest) (api.GuardReply, error) {
	if m := d.latest.Load(); m != nil && time.Since(m.at) < maxMeasurementAge {
		ask.Disks = m.disks
	}
	reply, err := d.Leader.Guard(ctx, ask)
	if reply.FreeReserve {
		d.asked.Store(true)
	}
	return reply, err
}

// Run measures the file systems of the server in a data directory, and keeps a reserve on that of its binary log, until ctx ends.
// It also keeps the names of logs that a person removes.
func (d *DiskReporter) Run(ctx context.Context, dataDir string, logger hclog.Logger) {
	var reserve logReserve
	var found foundLogs
	defer func() { reserve.Release(reserve.Held()) }()
	rates := map[api.FileKind]*fillRate{api.DataFiles: {}, api.BinaryLog: {}, api.RelayLog: {}}
	for ctx.Err() == nil {
		found = proc.findLogs(dataDir, found)
		proc.keepNames(dataDir, found, logger)
		disks, logDir := proc.measureDisks(dataDir, found)
		now := time.Now()
		for i, disk := range disks {
			disk.FreeBytes += reserve.Held() // taking it is no growth
			disks[i].FillRate = rates[disk.Holds].observe(disk.Space, now)
		}
		d.latest.Store(&diskMeasurement{disks, now})
		full, step := slices.ContainsFunc(disks, api.Disk.Full), measureEvery
		if reserve.follow(logDir, full); full {
			step = 50 * time.Millisecond
		}
		for time.Since(now) < measureEvery && retry.Sleep(ctx, step) {
			if d.asked.Swap(false) {
				reserve.Release(reserve.Held() / 2) // the next purge needs some too
			}
		}
	}
}

// logReserve is the space that lets MySQL purge at a full disk: it writes a new index before it removes a file.
type logReserve struct {
	capacity.Reserve
	running bool
}

// follow keeps the reserve in logDir, which is "" while MySQL does not run. If a full disk has stopped it, it needs room to start.
// Otherwise the reserve would keep a person from unmounting the disk.
func (r *logReserve) follow(logDir string, full bool) {
	switch {
	case logDir != "":
		_ = r.Fill(logDir) // without it, a purge tells the person to make room
	case !full && r.running:
		r.Release(r.Held())
	case r.running:
		r.Release(r.Held() / 2)
	}
	r.running = logDir != ""
}

// rateWindow is the time over which a disk's growth is measured.
const rateWindow = time.Minute

// fillRate measures how fast a file system fills.
type fillRate struct {
	free []int64
	at   []time.Time
	rate int64
}

// observe returns the bytes a second. When files were removed it begins anew, and keeps the last rate until it has another.
func (r *fillRate) observe(space api.Space, now time.Time) int64 {
	for len(r.at) > 0 && (now.Sub(r.at[0]) > rateWindow || space.FreeBytes > r.free[len(r.free)-1]+space.SizeBytes/1000) {
		r.free, r.at = r.free[1:], r.at[1:]
	}
	if r.free, r.at = append(r.free, space.FreeBytes), append(r.at, now); now.After(r.at[0]) {
		r.rate = max(0, int64(float64(r.free[0]-space.FreeBytes)/now.Sub(r.at[0]).Seconds()))
	}
	return r.rate
}

// measureDisks returns the free space of the file systems with the data directory and with the logs that its mysqld is writing. What cannot
// be measured is left out. logDir is the directory of the binary log as mysqld sees it, or "".
func (p procFS) measureDisks(dataDir string, found foundLogs) (disks api.Disks, logDir string) {
	paths, sizes := map[api.FileKind]string{api.DataFiles: dataDir}, map[api.FileKind]int64{}
	recent := map[api.FileKind]int{}
	removed := map[api.FileKind]api.Removal{}
	for _, log := range found.logs {
		name := p.path(found.pid, "root"+log.name)
		bytes, recentFrom, kept := measureLogs(name, time.Now())
		removed[log.kind] = max(removed[log.kind], found.removal(log, kept))
		if paths[log.kind], sizes[log.kind] = log.link, sizes[log.kind]+bytes; log.kind == api.BinaryLog {
			logDir, recent[log.kind] = filepath.Dir(name), recentFrom
		}
	}
	for _, holds := range []api.FileKind{api.DataFiles, api.BinaryLog, api.RelayLog} {
		if space, err := capacity.SpaceOf(paths[holds]); err == nil && space.Size > 0 {
			disks = append(disks, api.Disk{Holds: holds, FreeBytes: space.Free, SizeBytes: space.Size, RecentFrom: recent[holds],
				LogBytes: sizes[holds], Removed: removed[holds]})
		}
	}
	return disks, logDir
}

// measureLogs returns the bytes of all files whose names differ from this one's only in the number, and their api.Disk.RecentFrom. kept
// has the names of those that are not empty.
func measureLogs(name string, now time.Time) (bytes int64, recentFrom int, kept map[string]bool) {
	kept = map[string]bool{}
	entries, _ := os.ReadDir(filepath.Dir(name))
	recentFrom = api.LogNumber(name)
	oldest := recentFrom
	for _, entry := range entries {
		if baseOf(entry.Name()) == baseOf(name) {
			if info, err := entry.Info(); err == nil {
				kept[entry.Name()] = info.Size() > 0
				number := api.LogNumber(entry.Name())
				if bytes, oldest = bytes+info.Size(), min(oldest, number); now.Sub(info.ModTime()) < api.RecentLogs {
					recentFrom = min(recentFrom, number)
				}
			}
		}
	}
	if recentFrom == oldest {
		return bytes, 0, kept
	}
	return bytes, recentFrom, kept
}
