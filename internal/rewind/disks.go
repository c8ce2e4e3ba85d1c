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
	// measuredTooOld is the age from which a measurement is not reported: the next one hangs.
	measuredTooOld = 30 * time.Second
)

// DiskReport wraps a Leader and adds the server's free disk space to each poll of a guard. It measures in the background, because a hung
// file system must not delay a kill.
type DiskReport struct {
	Leader

	latest atomic.Pointer[measurement]
}

type measurement struct {
	disks api.Disks
	at    time.Time
}

// Guard adds the latest disk measurement to the poll, and forwards it. It implements Leader.
func (d *DiskReport) Guard(ctx context.Context, ask api.GuardRequest) (api.GuardReply, error) {
	if m := d.latest.Load(); m != nil && time.Since(m.at) < measuredTooOld {
		ask.Disks = m.disks
	}
	return d.Leader.Guard(ctx, ask)
}

// Run measures the file systems of the server in a data directory until ctx ends.
func (d *DiskReport) Run(ctx context.Context, dataDir string) {
	for ctx.Err() == nil {
		d.latest.Store(&measurement{proc.disksOf(dataDir), time.Now()})
		retry.Sleep(ctx, measureEvery)
	}
}

// disksOf returns the free space of the file systems with the data directory and with the logs that its mysqld is writing. What cannot
// be measured is left out.
func (p processes) disksOf(dataDir string) (disks api.Disks) {
	paths := map[api.Files]string{api.DataFiles: dataDir}
	if pid, _ := p.serverIn(dataDir); pid != 0 {
		logs, _ := p.logsOf(pid)
		for _, log := range logs {
			paths[log.kind] = log.link
		}
	}
	for _, holds := range []api.Files{api.DataFiles, api.BinaryLog, api.RelayLog} {
		if space, err := capacity.SpaceOf(paths[holds]); err == nil && space.Size > 0 {
			disks = append(disks, api.Disk{Holds: holds, Space: api.Space{FreeBytes: space.Free, SizeBytes: space.Size}})
		}
	}
	return disks
}

// openLog is a binary log or relay log that a process writes to.
type openLog struct {
	kind api.Files
	// link is the process's descriptor of it, in /proc. name is its path as the process knows it.
	link, name string
}

// logsOf returns the binary logs and relay logs that a process has open for writing. It needs neither my.cnf nor an account.
func (p processes) logsOf(pid int) (logs []openLog, err error) {
	descriptors, err := os.ReadDir(p.path(pid, "fd"))
	if vanished(err) {
		return nil, nil
	}
	for _, d := range descriptors {
		link := p.path(pid, "fd/"+d.Name())
		target, err := os.Readlink(link)
		if err != nil || !logFileName.MatchString(target) || !p.writes(pid, d.Name()) {
			continue
		}
		if kind, ok := kindOfLog(link, target); ok {
			logs = append(logs, openLog{kind, link, target})
		}
	}
	return logs, err
}
