package snapshot

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// Sweep removes from a place what has expired, and what nothing refers to any more. It fills in the request's Store, Codec, Product and
// Drilled. Unless the retention is Explicit, the store also keeps what its own copy of the policy keeps.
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
	r.Store, r.Codec, r.Product = p.Store, d.Codec, d.Product
	if r.Drilled, err = d.drilled(ctx, p); err != nil {
		return report, err
	}
	report, err = Sweep(ctx, r)
	report.Warnings = append(report.Warnings, warnings...)
	return report, err
}

// drilled says when a drill that passed last restored a snapshot, by its ID.
func (d *Repository) drilled(ctx context.Context, p NamedStore) (map[string]time.Time, error) {
	drills, err := d.Drills(ctx, p)
	passed := map[string]time.Time{}
	for _, r := range drills {
		if r.Passed {
			passed[r.Snapshot] = r.Finished
		}
	}
	return passed, err
}

// sweepDelay is how long after its expiry a dump service has removed a snapshot, as a rule.
const sweepDelay = 3 * time.Hour

// Outlived reports whether a place has snapshots that DefaultRetention would have removed before the newest was taken. That is the only
// trace of a longer retention in a store without a policy. A snapshot that cannot be read may be such a one.
func (d *Repository) Outlived(ctx context.Context, p NamedStore) (bool, error) {
	ids, _, err := listIDs(ctx, p.Store, d.Product)
	if err != nil || len(ids) == 0 {
		return false, err
	}
	var h Holdings
	if h.Drilled, err = d.drilled(ctx, p); err != nil {
		return false, err
	}
	var unread []error
	h.Manifests, unread = loadAll(ids, func(id string) (Manifest, error) { return readSummary(ctx, p.Store, d.Codec, d.Product, id, false) })
	if at := slices.IndexFunc(unread, func(err error) bool { return !IsDamage(err) }); at >= 0 {
		return false, unread[at]
	}
	newest, _ := TimeOfID(ids[len(ids)-1]) // listIDs has checked it
	return len(unread) > 0 || len(Keep(DefaultRetention, h, newest.Add(-sweepDelay)).Expired) > 0, nil
}
