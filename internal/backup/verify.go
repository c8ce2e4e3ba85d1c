package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// VerifySnapshot reads a snapshot from store p alone, beginning with its manifest; deep also decodes the rows. Damage is in the report. The
// error says why not all could be read: object.ErrNotFound if the store lacks the snapshot. "backup verify" and the periodic check both use
// it. It marks a damaged snapshot in the store, and those that share the damage, so that they are shown as damaged and nothing builds on
// them.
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
		report.Damages = append(report.Damages, markSharedDamage(ctx, repository, p, report)...)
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

// markSharedDamage marks the other snapshots in store p that use the damaged pieces of a report, and returns what to add to that report.
func markSharedDamage(ctx context.Context, repository *snapshot.Repository, p snapshot.NamedStore,
	report snapshot.VerifyReport) (added []snapshot.Damage) {
	marked, err := snapshot.MarkSharedDamage(ctx, p.Store, repository.Codec, repository.Product, report)
	if len(marked) > 0 {
		added = append(added, snapshot.Damage{What: fmt.Sprintf(`other snapshots use the same bytes, and are marked as damaged too (%d): `+
			`"failoverd backup ls %s" shows them`, len(marked), repository.Product)})
	}
	if err != nil {
		added = append(added, snapshot.Damage{What: "other snapshots may use the same bytes, and could not be marked: " + err.Error()})
	}
	return added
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
