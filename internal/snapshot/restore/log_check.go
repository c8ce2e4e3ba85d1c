package restore

import (
	"context"
	"errors"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// CheckLog reads the binary log after the newest snapshot in store p, as a restore from that store alone would. broken is the reason why
// such a restore would be refused. It is nil if the log is fine, or if the store has no snapshot that can be read here.
func CheckLog(ctx context.Context, repository *snapshot.Repository, p snapshot.NamedStore) (broken, err error) {
	c, err := Choose(ctx, repository.Only(p), Wanted{})
	switch {
	case errors.Is(err, snapshot.ErrNoIdentity), errors.Is(err, snapshot.ErrNoSnapshot):
		return nil, nil
	case c.Manifest.ID == "":
	case errors.Is(err, binlog.ErrHistory), snapshot.IsDamage(err):
		return err, nil
	case errors.As(err, new(*IncompleteError)): // the log that there is was read, and the diverged snapshot is reported by itself
		return nil, nil
	}
	return nil, err
}
