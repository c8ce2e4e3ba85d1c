package dump

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// autoRestore restores the newest backup into the empty server that request names, or continues an unfinished restore there. The leading
// watcher requests this when it has no donor to clone from. progress receives the phase, the bytes loaded and the total bytes.
func (s *Setup) autoRestore(ctx context.Context, repository *snapshot.Repository, request wire.Refill,
	progress func(phase string, bytes, total int64)) (backup.RestoreResult, error) {
	server, err := s.restoreLogin(request)
	if err != nil {
		return backup.RestoreResult{}, err
	}
	choice, err := restore.Choose(ctx, repository,
		restore.Wanted{LeasePurpose: "restore", CatchesUp: true, Unfinished: func(ctx context.Context) (string, error) {
			id, err := load.Unfinished(ctx, server)
			if err == nil && id == "" && request.Resume {
				err = backup.ErrNothingToResume
			}
			return id, err
		}})
	defer choice.Release()
	if damaged, is := errors.AsType[*restore.DamagedError](err); is && damaged.Resumed {
		err = fmt.Errorf("%w. Its restore is unfinished: start the server on an empty data directory", err)
	}
	if err != nil {
		return backup.RestoreResult{}, err
	}
	workers := s.cfg.Restore.Workers
	result, err := RestoreInto(ctx, server, load.Options{Workers: workers, UUID: request.UUID, TemporaryLogin: true}, choice,
		restore.Options{Workers: workers, Progress: func(p restore.Progress) { progress(p.Phase, p.Bytes, p.Total) }})
	if err != nil {
		return backup.RestoreResult{}, err
	}
	for _, n := range result.Report.Notes {
		s.Log.Warn("restored server differs from the backup", "server", request.Server, "note", n.Text)
	}
	what := "snapshot " + choice.Manifest.ID
	if result.Replayed > 0 {
		what += fmt.Sprintf(" and the binary log up to %s UTC (transactions: %d)", result.Last.UTC().Format(time.DateTime), result.Replayed)
	}
	if around := choice.SkippedDamage(); around != "" {
		what += "; " + around
	}
	return backup.RestoreResult{Snapshot: choice.Manifest.ID, What: what, Doubt: result.Report.Doubt()}, nil
}

// restoreLogin returns the connection settings for the server to restore. It fails if no restore account is configured.
func (s *Setup) restoreLogin(request wire.Refill) (mysql.Config, error) {
	switch {
	case s.cfg.Restore.User == "" && request.Resume:
		return mysql.Config{}, backup.ErrNothingToResume
	case s.cfg.Restore.User == "":
		return mysql.Config{}, fmt.Errorf("dump.yaml has no account for restores: set restore: {user: …, password: …}, "+
			"or restore %s by hand: see \"failoverd server rebuild --help\"", request.Server)
	}
	password, err := s.cfg.Restore.Password.Read()
	if err != nil {
		return mysql.Config{}, fmt.Errorf("restore.password: %w", err)
	}
	return s.mysqlConfig(request.Addr, mysql.Account{User: s.cfg.Restore.User, Password: password})
}
