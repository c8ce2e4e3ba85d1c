package snapshot

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// Sweep removes expired snapshots and unreferenced data from store p. It fills in the request's Store, Codec, Product and Drilled. Unless
// r.Explicit is set, it also keeps what the retention policy stored in p keeps.
func (d *Repository) Sweep(ctx context.Context, p NamedStore, r SweepRequest) (report SweepReport, err error) {
	var warnings []string
	if !r.Explicit {
		switch policy, err := ReadPolicy(ctx, p.Store, d.Product); {
		case errors.Is(err, ErrDamaged):
			r.Retention, warnings = UnknownRetention, []string{"no backup expires: " + err.Error()}
		case err != nil && !errors.Is(err, object.ErrNotFound):
			return report, err
		case policy.Retention != nil:
			r.Retention = r.Retention.Longer(*policy.Retention)
		}
	}
	r.Store, r.Codec, r.Product, r.maxBases, r.summaries = p.Store, d.Codec, d.Product, d.MaxBases, d.summariesIn(p)
	if r.Drilled, err = d.passedDrills(ctx, p); err != nil {
		return report, err
	}
	report, err = Sweep(ctx, r)
	report.Warnings = append(report.Warnings, warnings...)
	return report, err
}

// passedDrills returns the time of the last successful drill of each snapshot, by ID.
func (d *Repository) passedDrills(ctx context.Context, p NamedStore) (map[string]time.Time, error) {
	drills, err := d.Drills(ctx, p)
	passed := map[string]time.Time{}
	for _, r := range drills {
		if r.Passed {
			passed[r.Snapshot] = r.Finished
		}
	}
	return passed, err
}

// sweepDelay is the usual longest time between the expiry of a snapshot and its removal.
const sweepDelay = 3 * time.Hour

// Outlived reports whether a store has snapshots that DefaultRetention would have removed before the newest was taken. In a store without a
// stored backup policy, that is the only sign of a longer retention. An unreadable snapshot counts as such a sign.
func (d *Repository) Outlived(ctx context.Context, p NamedStore) (bool, error) {
	ids, _, err := listIDs(ctx, p.Store, d.Product)
	if err != nil || len(ids) == 0 {
		return false, err
	}
	var h StoreContents
	if h.Drilled, err = d.passedDrills(ctx, p); err != nil {
		return false, err
	}
	var unread []error
	h.Manifests, unread = loadManifests(ids, func(id string) (Manifest,
		error) {
		return readSummary(ctx, p.Store, d.Codec, d.Product, id, false)
	})
	if at := slices.IndexFunc(unread, func(err error) bool { return !IsDamage(err) }); at >= 0 {
		return false, unread[at]
	}
	newest, _ := TimeOfID(ids[len(ids)-1]) // listIDs has checked it
	return len(unread) > 0 || len(ApplyRetention(DefaultRetention, h, newest.Add(-sweepDelay)).Expired) > 0, nil
}
