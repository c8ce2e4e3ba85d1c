package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/host/retry"
)

const (
	// bootstrapFile is the marker file in the data directory that lets a watcher without state bootstrap the Raft cluster.
	bootstrapFile = "bootstrap"
	// bootstrapPollEvery is how often a watcher without state checks for bootstrapFile, and remindEvery how often it logs that it waits.
	bootstrapPollEvery = 200 * time.Millisecond
	remindEvery        = time.Minute
)

// MarkFirstStart writes a marker file that lets the watcher of dataDir bootstrap the Raft cluster, as --bootstrap does: at once if it runs,
// else at its next start. The watcher removes the file as soon as it has state. The file belongs to the owner of dataDir. A missing dataDir
// is created, and systemd gives both to the unit's user.
func MarkFirstStart(dataDir string) error {
	if err := owned.MkdirAll(dataDir, 0o700); err != nil {
		return fmt.Errorf("mark the first start: %w", err)
	}
	path := filepath.Join(dataDir, bootstrapFile)
	mark, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // root follows no link of the service's user
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("mark the first start: %w", err)
	}
	owned.Adopt(path)
	return mark.Close()
}

// bootstrapper is the part of a Raft node that is needed to bootstrap a new cluster.
type bootstrapper interface {
	Peers() []cluster.Peer
	Found() error
}

// watchBootstrapFile bootstraps the Raft cluster when the marker file appears, and logs advice while the watcher is in no cluster. A member
// removes the file, even one written later, because it must not outlive the Raft state. It runs until ctx is done.
func watchBootstrapFile(ctx context.Context, node bootstrapper, dataDir string, log hclog.Logger) {
	path := filepath.Join(dataDir, bootstrapFile)
	var reminded time.Time
	for {
		_, err := os.Lstat(path)
		marked, member := err == nil, len(node.Peers()) > 0
		pause, due := bootstrapPollEvery, time.Since(reminded) >= remindEvery
		switch {
		case member && marked:
			if err := os.Remove(path); err != nil && due {
				reminded = time.Now()
				log.Warn("mark of the first start not removed", "error", err)
			}
		case member:
			pause = 10 * bootstrapPollEvery
		case marked:
			if err := node.Found(); err != nil && due {
				reminded = time.Now()
				log.Error("cluster not founded", "error", err)
			}
		case due:
			reminded = time.Now()
			log.Warn("this watcher is a member of no cluster and waits", "help", api.HelpNoCluster)
		}
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}
