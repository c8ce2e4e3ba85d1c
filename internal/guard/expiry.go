package guard

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// expiryPause is the time between two looks at the persisted settings. It is shorter than a stop of mysqld.
const expiryPause = 250 * time.Millisecond

// KeepExpiry sees to it that mysqld's next start purges binary logs by the persisted expiry, and not by my.cnf's, until ctx ends.
func KeepExpiry(ctx context.Context, dataDir string, logger hclog.Logger) {
	for failed := false; retry.Sleep(ctx, expiryPause); {
		err := advanceExpiry(dataDir)
		if err != nil && !failed {
			logger.Warn("the next start may purge binary logs by the expiry in my.cnf", "error", err)
		}
		failed = err != nil
		if failed {
			retry.Sleep(ctx, guardPause)
		}
	}
}

var advancing sync.Mutex

// advanceExpiry writes in the data directory as mysqld sees it, for the guard's own view is read-only.
func advanceExpiry(dataDir string) error {
	advancing.Lock()
	defer advancing.Unlock()
	if !datadir.ExpiryIsLate(dataDir) {
		return nil
	}
	pid, _ := proc.findMysqld(dataDir) // without it, the guard's own view is tried
	if pid != 0 {
		dataDir = proc.path(pid, "cwd")
	}
	return datadir.AdvanceExpiry(dataDir)
}
