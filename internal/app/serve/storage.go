package serve

import (
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// maxDiskReportAge is the age at which another watcher's disk report is ignored. The leader asks several times a second.
const maxDiskReportAge = 5 * time.Second

// diskReports holds the latest disk status that each of the other watchers has reported.
type diskReports struct {
	mu sync.Mutex
	by map[string]diskReport
}

// diskReport is a watcher's disk status, and when it was received.
type diskReport struct {
	api.Storage
	at time.Time
}

// record stores s as the latest disk status of the watcher id.
func (r *diskReports) record(id string, s api.Storage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = map[string]diskReport{}
	}
	s.CannotStore = printable.Reason(s.CannotStore)
	r.by[id] = diskReport{s, time.Now()}
}

// latest returns a watcher's recent report, or the zero value.
func (r *diskReports) latest(id string) api.Storage {
	r.mu.Lock()
	defer r.mu.Unlock()
	if report := r.by[id]; time.Since(report.at) < maxDiskReportAge {
		return report.Storage
	}
	return api.Storage{}
}

// cannotStore reports whether watcher id has recently said that it cannot write Raft log entries to its disk.
func (r *diskReports) cannotStore(id string) bool { return r.latest(id).CannotStore != "" }

// ownStorage returns the state of this watcher's disk. It does not wait for the disk.
func (b *backend) ownStorage() (s api.Storage) {
	if space := b.node.Space(); space.Size > 0 {
		s.Disk = &api.Space{FreeBytes: space.Free, SizeBytes: space.Size}
	}
	if err := b.node.Healthy(); err != nil {
		s.CannotStore = err.Error()
	}
	return s
}

// storageOf returns the disk status of a Raft member, as far as this watcher knows it.
func (b *backend) storageOf(p cluster.PeerStatus) api.Storage {
	if p.ID == b.cfg.ID {
		return b.ownStorage()
	}
	s := b.peers.storage.latest(p.ID)
	if p.Refuses && s.CannotStore == "" {
		s.CannotStore = "it refuses the leader's entries"
	}
	return s
}

// reserveSlice is how much of its reserve a watcher gives up at a time. A MySQL on the same disk would soon have taken all.
const reserveSlice = 256 << 10

// keepReserve holds space in the data directory, and releases it while that disk is full: a purge needs a leader.
func keepReserve(ctx context.Context, dir string) {
	var reserve capacity.Reserve
	defer func() { reserve.Release(reserve.Held()) }()
	for retry.Sleep(ctx, time.Second) {
		if space, err := capacity.SpaceOf(dir); err == nil && space.Free < reserveSlice/2 {
			reserve.Release(reserveSlice)
		} else {
			_ = reserve.Fill(dir) // the disk probe reports what is wrong with the directory
		}
	}
}
