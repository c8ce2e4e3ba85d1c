package guard

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/event"
)

// RelayLogSyncer fsyncs mysqld's relay log in the background, so that a power loss loses only the most recently acknowledged transactions.
// No commit waits for it. It wraps the guard's client of the leading watcher, to learn whether the server is an acker.
type RelayLogSyncer struct {
	Leader
	// Every is the sync interval at an acker, and at any server while no leader answers.
	Every time.Duration

	noAcker atomic.Bool // the leader's last reply said that the server is not an acker
}

// nonAckerSyncInterval is the sync interval at a server that is not an acker. It may become one seconds before its guard learns of that.
const nonAckerSyncInterval = 500 * time.Millisecond

// Guard forwards the guard's poll to the leading watcher, and records whether the server is an acker. It implements Leader.
func (r *RelayLogSyncer) Guard(ctx context.Context, ask api.GuardRequest) (api.GuardReply, error) {
	reply, err := r.Leader.Guard(ctx, ask)
	r.noAcker.Store(err == nil && reply.NoAcker)
	return reply, err
}

// interval returns the time between two syncs of the relay log. It depends on whether the server is an acker.
func (r *RelayLogSyncer) interval() time.Duration {
	if r.noAcker.Load() {
		return max(r.Every, nonAckerSyncInterval)
	}
	return r.Every
}

// Run syncs the relay log of the server in a data directory until ctx ends.
func (r *RelayLogSyncer) Run(ctx context.Context, dataDir string, logger hclog.Logger) {
	pid, failed := 0, ""
	for ctx.Err() == nil {
		log, err := proc.openRelayLog(pid)
		if log == nil { // the process may be another by now
			if pid, err = proc.findMysqld(dataDir); err == nil {
				log, err = proc.openRelayLog(pid)
			}
		}
		if log != nil {
			err = log.syncUntilClosed(ctx, r.interval)
		}
		if err != nil && err.Error() != failed {
			logger.Warn("the relay log is not synced", "error", err)
			failed = err.Error()
		}
		if log == nil || err != nil { // a master has none
			retry.Sleep(ctx, guardPause)
		}
	}
}

// relayLog is the file that a server's receiver writes to.
type relayLog struct {
	file *os.File
	// procFDPath is the path of mysqld's descriptor for the file, in /proc. It points elsewhere once mysqld has begun the next file.
	procFDPath string
}

// syncUntilClosed fsyncs the file whenever it has grown, until mysqld moves on to the next file or ctx ends.
func (l *relayLog) syncUntilClosed(ctx context.Context, interval func() time.Duration) error {
	defer l.file.Close()
	own, err := l.file.Stat()
	if err != nil {
		return err
	}
	for synced := int64(0); ctx.Err() == nil; retry.Sleep(ctx, interval()) {
		now, err := os.Stat(l.procFDPath)
		if err != nil || !os.SameFile(own, now) {
			return l.file.Sync()
		}
		if now.Size() == synced {
			continue
		}
		if err := l.file.Sync(); err != nil {
			return err
		}
		synced = now.Size()
	}
	return nil
}

var logFileName = regexp.MustCompile(`\.\d{6,}$`)

// openRelayLog opens the relay log that a process writes to, nil when there is none. Of several channels it takes the unnamed
// one, whose files have the shortest name.
func (p procFS) openRelayLog(pid int) (*relayLog, error) {
	if pid == 0 {
		return nil, nil
	}
	open, err := p.openLogs(pid)
	var found, name string
	for _, log := range open.logs {
		if log.kind == api.RelayLog && (found == "" || len(log.name) < len(name)) {
			found, name = log.link, log.name
		}
	}
	if found == "" {
		return nil, err
	}
	file, err := os.Open(found)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return &relayLog{file, found}, nil
}

// isOpenForWriting reports whether a process has a file descriptor open for writing. mysqld has earlier relay logs open too, but only for
// reading.
func (p procFS) isOpenForWriting(pid int, descriptor string) bool {
	info, _ := os.ReadFile(p.path(pid, "fdinfo/"+descriptor))
	_, flags, _ := strings.Cut(string(info), "flags:\t")
	flags, _, _ = strings.Cut(flags, "\n")
	mode, err := strconv.ParseInt(flags, 8, 64)
	return err == nil && int(mode)&(os.O_WRONLY|os.O_RDWR) != 0
}

// detectLogKind tells a relay log from a binary log by the flags of the file's first event, and by the name where the file is encrypted.
// path is where to open the file, and name is its path as mysqld knows it.
func detectLogKind(path, name string) (kind api.FileKind, isLog bool) {
	file, err := os.Open(path)
	if err != nil {
		return "", false
	}
	defer file.Close()
	const magic, flagsAt = 4, 4 + 17
	head := make([]byte, flagsAt+2)
	if _, err := file.ReadAt(head, 0); err != nil {
		return "", false
	}
	encrypted, plain := bytes.Equal(head[:magic], event.EncryptedMagic), bytes.Equal(head[:magic], replication.BinLogFileHeader)
	if encrypted && strings.Contains(filepath.Base(name), "relay") ||
		plain && binary.LittleEndian.Uint16(head[flagsAt:])&replication.LOG_EVENT_RELAY_LOG_F != 0 {
		return api.RelayLog, true
	}
	return api.BinaryLog, encrypted || plain
}
