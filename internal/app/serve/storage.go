package serve

import (
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// storageTooOld is the age at which another watcher's disk report is ignored. The leader asks several times a second.
const storageTooOld = 5 * time.Second

// storageReports holds the latest disk status that each of the other watchers has reported.
type storageReports struct {
	mu sync.Mutex
	by map[string]storageReport
}

type storageReport struct {
	api.Storage
	at time.Time
}

func (r *storageReports) note(id string, s api.Storage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = map[string]storageReport{}
	}
	s.CannotStore = printable.Reason(s.CannotStore)
	r.by[id] = storageReport{s, time.Now()}
}

// of returns a watcher's recent report, or the zero value.
func (r *storageReports) of(id string) api.Storage {
	r.mu.Lock()
	defer r.mu.Unlock()
	if report := r.by[id]; time.Since(report.at) < storageTooOld {
		return report.Storage
	}
	return api.Storage{}
}

func (r *storageReports) cannotStore(id string) bool { return r.of(id).CannotStore != "" }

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
	s := b.peers.storage.of(p.ID)
	if p.Refuses && s.CannotStore == "" {
		s.CannotStore = "it refuses the leader's entries"
	}
	return s
}
