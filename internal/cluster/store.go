package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/failoverd/failoverd/internal/host/stall"
)

const (
	databaseName  = "raft.db"
	joiningName   = "joining"
	probeName     = "disk.probe"
	keepSnapshots = 2
	// logCacheSize is how many of the newest log entries are cached in memory. The leader reads each entry several times to replicate it, and
	// an entry with the config of 1,000 products has 1.5 MB.
	logCacheSize = 8

	// damagedStateAdvice is the advice for an unusable data directory. The other watchers hold the same state, so starting empty is always
	// safe.
	damagedStateAdvice = "stop this watcher, move its data directory away and start it without bootstrap: it is filled again by the others, " +
		"as long as two of them are up"
)

// store is a node's on-disk state: the Raft log and votes in a bbolt database that syncs every write, the snapshots, and the marker file of
// a node that is still catching up.
type store struct {
	dir, path string
	bolt      *raftboltdb.BoltStore // nil when a test keeps all in memory
	logs      raft.LogStore
	stable    raft.StableStore
	snapshots raft.SnapshotStore
	inMemory  bool
	refused   lastAppendError // the error of the latest log append
}

// openStore opens Raft's log, stable store and snapshots in cfg.Dir. stalls detects writes that hang.
func openStore(cfg Config, stalls *stall.Detector, log hclog.Logger) (*store, error) {
	s := &store{dir: cfg.Dir, path: inDir(cfg.Dir, databaseName), inMemory: cfg.testing.inMemory}
	if s.inMemory {
		memory := raft.NewInmemStore()
		s.logs, s.stable, s.snapshots = monitoredLogStore{memory, stalls, &s.refused}, monitoredStableStore{memory, stalls},
			raft.NewInmemSnapshotStore()
		return s, nil
	}
	if err := makeDir(cfg.Dir); err != nil {
		return nil, err
	}
	if err := catchCorruption(s.path, s.openDatabase); err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(cfg.Dir, keepSnapshots, log)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w; it must belong to the user that failoverd runs as", cfg.Dir, err), s.close())
	}
	var logs raft.LogStore = s.bolt
	if cfg.testing.logs != nil {
		logs = cfg.testing.logs(logs)
	}
	recent, err := raft.NewLogCache(logCacheSize, monitoredLogStore{logs, stalls, &s.refused})
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	s.logs, s.stable, s.snapshots = recent, monitoredStableStore{s.bolt, stalls}, snapshots
	return s, nil
}

func (s *store) openDatabase() error {
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path:   s.path,
		NoSync: false, // a vote or an entry that is not on disk was never given
		// The file lock of another process is waited for shortly: a restart overlaps a little.
		BoltOptions: &bbolt.Options{Timeout: time.Second},
	})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("%s is in use by another process: this watcher runs already. Stop it first", s.path)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; it must belong to the user that failoverd runs as", err)
	case err != nil:
		return fmt.Errorf("%s: %w; %s", s.path, err, damagedStateAdvice)
	}
	s.bolt = bolt
	return nil
}

func (s *store) close() error {
	if s.bolt == nil {
		return nil
	}
	return s.bolt.Close()
}

// isJoining reports whether this node started empty and has not caught up yet. A file records that, so that a restart does not restore its
// vote.
func (s *store) isJoining() bool {
	if s.inMemory {
		return false
	}
	_, err := os.Stat(inDir(s.dir, joiningName))
	return !errors.Is(err, fs.ErrNotExist) // in doubt, no vote
}

// setJoining durably creates or removes the marker file which says that this node is still joining the cluster.
func (s *store) setJoining(joining bool) error {
	if s.inMemory {
		return nil
	}
	path := inDir(s.dir, joiningName)
	if !joining {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return syncDir(s.dir)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	return syncDir(s.dir)
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// catchCorruption runs do, and turns the panics and memory faults of a damaged database into an error. The file is memory-mapped, so a
// truncated one faults.
func catchCorruption(path string, do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if cause, ok := p.(error); ok && errors.Is(cause, raft.ErrLogNotFound) {
			// Raft falls back to an older snapshot when the newest is damaged; the log may begin too late for it.
			err = fmt.Errorf("%s: entries are missing between the newest readable snapshot and the log; %s", path, damagedStateAdvice)
		} else if p != nil {
			err = fmt.Errorf("%s is damaged (%v); %s", path, p, damagedStateAdvice)
		}
	}()
	return do()
}

// monitoredLogStore lets the stall detector see every write to the log.
type monitoredLogStore struct {
	raft.LogStore
	stalls  *stall.Detector
	refused *lastAppendError // receives the result of each append
}

func (l monitoredLogStore) StoreLog(entry *raft.Log) error {
	defer l.stalls.Start("writing the log")()
	return l.refused.record(l.LogStore.StoreLog(entry))
}

func (l monitoredLogStore) StoreLogs(entries []*raft.Log) error {
	defer l.stalls.Start("writing the log")()
	return l.refused.record(l.LogStore.StoreLogs(entries))
}

func (l monitoredLogStore) DeleteRange(low, high uint64) error {
	defer l.stalls.Start("shortening the log")()
	return l.LogStore.DeleteRange(low, high)
}

// monitoredStableStore reports each write of a term or vote to the stall detector, and retries while the disk is full. Raft panics if it
// cannot store its term; waiting and reporting a hang is better than a restart loop. Other errors mean a broken disk, and reach Raft.
type monitoredStableStore struct {
	raft.StableStore
	stalls *stall.Detector
}

func (s monitoredStableStore) Set(key, value []byte) error {
	return s.retryWhileDiskFull("writing a vote", func() error { return s.StableStore.Set(key, value) })
}

func (s monitoredStableStore) SetUint64(key []byte, value uint64) error {
	return s.retryWhileDiskFull("writing the term", func() error { return s.StableStore.SetUint64(key, value) })
}

// fullDiskRetryDelay is the pause before a write to a full disk is tried again.
const fullDiskRetryDelay = 250 * time.Millisecond

// retryWhileDiskFull calls write until it no longer fails on a full disk. what names the write for the stall detector.
func (s monitoredStableStore) retryWhileDiskFull(what string, write func() error) error {
	full := func(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
	done := s.stalls.Start(what)
	err := write()
	done()
	if !full(err) {
		return err
	}
	defer s.stalls.Start(diskFull)()
	for full(err) {
		time.Sleep(fullDiskRetryDelay)
		err = write()
	}
	return err
}
