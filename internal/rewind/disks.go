package rewind

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	// measureEvery is the time between two measurements of the free space.
	measureEvery = 3 * time.Second
	// maxMeasurementAge is the age at which a measurement is no longer reported, because the next one evidently hangs.
	maxMeasurementAge = 30 * time.Second
)

// DiskReporter wraps the client of the leading watcher, and adds the server's free disk space to each poll of the guard. It measures in the
// background, because a hung file system must not delay a requested kill of mysqld.
type DiskReporter struct {
	Leader

	latest atomic.Pointer[diskMeasurement]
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
	return d.Leader.Guard(ctx, ask)
}

// Run measures the file systems of the server in a data directory until ctx ends.
func (d *DiskReporter) Run(ctx context.Context, dataDir string) {
	for ctx.Err() == nil {
		d.latest.Store(&diskMeasurement{proc.measureDisks(dataDir), time.Now()})
		retry.Sleep(ctx, measureEvery)
	}
}

// measureDisks returns the free space of the file systems with the data directory and with the logs that its mysqld is writing. What cannot
// be measured is left out.
func (p procFS) measureDisks(dataDir string) (disks api.Disks) {
	paths := map[api.FileKind]string{api.DataFiles: dataDir}
	if pid, _ := p.findMysqld(dataDir); pid != 0 {
		logs, _ := p.openLogs(pid)
		for _, log := range logs {
			paths[log.kind] = log.link
		}
	}
	for _, holds := range []api.FileKind{api.DataFiles, api.BinaryLog, api.RelayLog} {
		if space, err := capacity.SpaceOf(paths[holds]); err == nil && space.Size > 0 {
			disks = append(disks, api.Disk{Holds: holds, Space: api.Space{FreeBytes: space.Free, SizeBytes: space.Size}})
		}
	}
	return disks
}

// openLog is a binary log or relay log that a process writes to.
type openLog struct {
	kind api.FileKind
	// link is the path of the process's file descriptor in /proc. name is the log's path as the process knows it.
	link, name string
}

// openLogs returns the binary logs and relay logs that a process has open for writing. It needs neither my.cnf nor an account.
func (p procFS) openLogs(pid int) (logs []openLog, err error) {
	descriptors, err := os.ReadDir(p.path(pid, "fd"))
	if isProcessGone(err) {
		return nil, nil
	}
	for _, d := range descriptors {
		link := p.path(pid, "fd/"+d.Name())
		target, err := os.Readlink(link)
		if err != nil || !logFileName.MatchString(target) || !p.isOpenForWriting(pid, d.Name()) {
			continue
		}
		if kind, ok := detectLogKind(link, target); ok {
			logs = append(logs, openLog{kind, link, target})
		}
	}
	return logs, err
}
