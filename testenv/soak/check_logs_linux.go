package soak

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

const (
	day = 24 * time.Hour
	// roundStandsFor is more than my.cnf keeps the binary logs, and less than the DBA keeps them by "failoverd settings".
	roundStandsFor = 10 * day
	dataDir        = "/var/lib/mysql/"
)

// keptLog is a binary log of one data directory. It is zero while no log must stay.
type keptLog struct{ data, name string }

// ageLogs begins a new binary log at each server, and makes the earlier ones old. It spares those that a reader may just be working on.
func (r *round) ageLogs(ctx context.Context) error {
	defer r.noteLogs(ctx, r.hosts.machines...)
	return each(r.hosts.machines, func(m *machine) error {
		if err := asRoot(ctx, m.mysql, "FLUSH LOCAL BINARY LOGS"); err != nil {
			return err
		}
		then := time.Now().Add(-roundStandsFor)
		for _, path := range logsOf(m) {
			if info, err := os.Stat(path); err == nil && time.Since(info.ModTime()) > time.Minute {
				if err := os.Chtimes(path, then, then); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// logsOf returns where this machine finds a host's binary logs, the oldest first. It leaves out the empty file that a guard puts in the
// place of a removed one.
func logsOf(m *machine) []string {
	dir, err := m.Path(dataDir)
	if err != nil {
		return nil
	}
	paths, _ := filepath.Glob(dir + "/binlog.0*") // the pattern is right
	return slices.DeleteFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || info.Size() == 0
	})
}

// oldestLog is zero if the server cannot be asked.
func oldestLog(ctx context.Context, m *machine) keptLog {
	ctx, cancel := context.WithTimeout(ctx, hasty)
	defer cancel()
	data, err := column(ctx, m.mysql, "SELECT CONCAT_WS(' ', @@server_uuid, "+
		"(SELECT UNIX_TIMESTAMP(BEGIN_TIME) FROM performance_schema.clone_status))")
	logs := logsOf(m)
	if err != nil || len(logs) == 0 {
		return keptLog{}
	}
	return keptLog{data[0], filepath.Base(logs[0])}
}

// noteLogs says that the hosts' present logs are to stay, once the DBA has asked for a long expiry. A reader that is away counts on them.
func (r *round) noteLogs(ctx context.Context, machines ...*machine) {
	g := r.hosts
	for _, m := range machines {
		oldest := oldestLog(ctx, m)
		g.mu.Lock()
		if _, long := g.want.settings[expiry]; long {
			m.oldest = oldest
		}
		g.mu.Unlock()
	}
}

// checkLogsKept finds the logs that are gone before their time. A clone takes them by right.
func (r *round) checkLogsKept(ctx context.Context) {
	for _, m := range r.hosts.machines {
		r.hosts.mu.Lock()
		kept := m.oldest
		r.hosts.mu.Unlock()
		if now := oldestLog(ctx, m); now.data == kept.data && now.name > kept.name {
			r.findf(logsKept, "%s has lost its binary logs from %s to before %s, which were to be kept for 30 days", m.Name, kept.name, now.name)
		}
	}
}

func (r *round) removeLogs(ctx context.Context, m *machine) error {
	r.checkLogsKept(ctx)
	defer r.noteLogs(ctx, m)
	if err := r.typeAt(ctx, m.Host, "rm "+dataDir+"binlog.0*"); err != nil {
		return err
	}
	return errors.Join(testenv.Pause(ctx, visible), asRoot(ctx, m.mysql, "FLUSH LOCAL BINARY LOGS"))
}

func (r *round) purgeLogs(ctx context.Context, _ *testenv.Server) error {
	r.checkLogsKept(ctx)
	defer r.noteLogs(ctx, r.hosts.machines...)
	return r.command(ctx, "purge-logs", product)
}
