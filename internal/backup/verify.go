package backup

import (
	"context"
	"errors"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// VerifySnapshot reads a snapshot from store p alone, beginning with its manifest; deep also decodes the rows. Damage is in the report. The
// error says why not all could be read: object.ErrNotFound if the store lacks the snapshot. "backup verify" and the periodic check both use
// it. It marks a damaged snapshot in the store, so that the snapshot is shown as damaged and nothing builds on it.
func VerifySnapshot(ctx context.Context, repository *snapshot.Repository, p snapshot.NamedStore, id string,
	deep bool) (report snapshot.VerifyReport, err error) {
	defer func() {
		if err != nil && len(report.Damages) == 0 {
			return
		}
		if failed := snapshot.MarkDamage(ctx, p.Store, repository.Product, report); failed != nil && len(report.Damages) > 0 {
			report.Damages = append(report.Damages, snapshot.Damage{What: "it could not be marked as damaged in the store, so the next " +
				"snapshot may build on it: " + failed.Error()})
		}
	}()
	m, err := snapshot.LoadManifest(ctx, p.Store, repository.Codec, repository.Product, id)
	if errors.Is(err, snapshot.ErrDamaged) {
		return snapshot.VerifyReport{ID: id, Deep: deep, Damages: []snapshot.Damage{{What: err.Error()}}}, nil
	}
	if err != nil {
		return snapshot.VerifyReport{}, err
	}
	report, err = snapshot.Verify(ctx, p.Store, repository.Codec, m, deep)
	if errors.Is(err, snapshot.ErrDamaged) {
		err = nil
	}
	return report, err
}

// LogReport is the result of verifying the binary log in one store.
type LogReport struct {
	binlog.Scrubbed
	// Refusal is the error that a restore from this store alone would fail with, or nil.
	Refusal error
}

// VerifyLog verifies a store's binary log: first the segments that due selects, then those that a restore of the newest snapshot needs.
func VerifyLog(ctx context.Context, repository *snapshot.Repository, p snapshot.NamedStore,
	due func(binlog.SegmentID) bool) (report LogReport, err error) {
	if report.Scrubbed, err = binlog.Scrub(ctx, p.Store, repository.Codec, repository.Product, due); err == nil {
		report.Refusal, err = restore.CheckLog(ctx, repository, p)
	}
	return report, err
}
