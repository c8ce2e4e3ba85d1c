package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
)

// SweepRequest holds the arguments of Sweep: the store to prune, and what to keep in it.
type SweepRequest struct {
	Store   object.Store
	Codec   *Codec
	Product string
	// Retention is DefaultRetention when it is zero.
	Retention Retention
	// Explicit is true if an operator gave the retention. Repository.Sweep then applies it even if the stored retention is longer.
	Explicit bool
	// Drilled and Gaps are the passed drills and the binary log gaps. Drilled has the time by snapshot ID.
	Drilled map[string]time.Time
	Gaps    []LogGap
	// Grace is how long a snapshot must have written nothing before its unreferenced data counts as garbage. Zero means DefaultGrace.
	Grace time.Duration
	// DryRun makes the sweep only report, and write or remove nothing.
	DryRun bool
	// Marks caches, from one sweep to the next, which objects each snapshot refers to. It may be nil.
	Marks *RefCache

	maxBases  int
	summaries *summaryCache
}

// DefaultGrace is how long an unfinished snapshot may write nothing before a sweep treats its data as garbage.
const DefaultGrace = 24 * time.Hour

// SweepReport says what a sweep did, or, in a dry run, what it would do.
type SweepReport struct {
	Kept    []Kept
	Expired []string
	// Removed and RemovedBytes count the removed objects, including manifests. Discarded counts the aborted unfinished uploads.
	Removed      int
	RemovedBytes int64
	Discarded    int
	// Left and LeftBytes count the product's remaining objects.
	Left      int
	LeftBytes int64
	// Held is the reason why nothing, or only manifests, were removed. It is empty if the sweep was complete.
	Held string
	// Warnings describe what an operator should look at.
	Warnings []string
	// Garbage lists, in a dry run, the keys that would be removed.
	Garbage []string
}

// parallelDeletes is how many objects are removed at once.
const parallelDeletes = 8

// Sweep removes expired snapshots and unreferenced data from a store, except what a lease protects. It removes manifests first, so that no
// listed snapshot lacks data. It marks each snapshot that it would keep but that lacks an object, and keeps another in its place. It
// removes nothing if the store does not answer clearly, or if no snapshot is known to have all its objects (see SweepReport.Held). It
// returns ErrBusy if another sweep is running. In a store that accepts no lease, such as a full one, it removes one object at a time until
// the lease can be written.
func Sweep(ctx context.Context, r SweepRequest) (SweepReport, error) {
	r.Retention = cmp.Or(r.Retention, DefaultRetention)
	r.Grace = cmp.Or(r.Grace, DefaultGrace)
	if r.Marks == nil {
		r.Marks = &RefCache{}
	}
	s := sweeper{SweepRequest: r, key: leaseKey(r.Product, leaseSweep)}
	if !r.DryRun {
		s.tryLease(ctx)
		defer func() { s.lease.End() }()
	}
	err := s.run(ctx)
	return s.report, err
}

// sweeper holds the state of one call of Sweep, which removes expired snapshots and unreferenced data from a store.
type sweeper struct {
	SweepRequest
	key    string   // the key of the sweep's lease
	lease  *Lease   // nil in a dry run, and while the store rejects writes
	listed []string // the snapshots that the sweep has seen
	report SweepReport
}

// run lists the store, decides what is kept, and removes everything else.
func (s *sweeper) run(ctx context.Context) error {
	entries, now, err := s.listAll(ctx)
	if err != nil {
		return err
	}
	live := liveLeasesIn(entries, s.Product, s.key, now)
	if len(live[leaseSweep]) > 0 {
		return fmt.Errorf("another clean-up of the store is running: %w", ErrBusy)
	}
	ids, bad := snapshotIDsIn(entries, s.Product)
	manifests, unread := cmp.Or(s.summaries, &summaryCache{}).load(ctx, s.Store, s.Codec, s.Product, entries)
	if err := ctx.Err(); err != nil {
		return err
	}
	s.listed = ids
	holdings, err := s.readContents(ctx, entries, manifests)
	if err != nil {
		bad = append(bad, err)
	}
	view := sweepView{product: s.Product, entries: entries, now: now, grace: s.Grace, binlog: s.Retention.logRetention(),
		marked: map[string]bool{}}
	bad = append(bad, s.chooseKept(ctx, holdings, leasedSnapshots(live), &view)...)
	bad = append(bad, s.keepUnreadable(unread, view)...)
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, err := range bad {
		s.warn(err)
	}
	_, checked := holdings.newest(canBeChecked)
	s.blockIf(len(bad) > 0, "not all of what is kept can be read")
	s.blockIf(view.logFrom.IsZero(), "there is no whole snapshot")
	s.blockIf(!checked, "no snapshot is known to be whole: take a full one, or prune with the identity")
	if s.report.Held != "" {
		for _, id := range s.report.Expired {
			s.report.Kept = append(s.report.Kept, Kept{ID: id, Why: "expired, but " + s.report.Held})
		}
		view.expired, s.report.Expired = nil, nil
	}
	s.blockIf(len(live[leaseWriter]) > 0, "a snapshot that is being written may refer to it")
	if !view.logFrom.IsZero() { // points are of this machine's clock, objects of the store's
		view.logFrom = now.Add(-time.Since(view.logFrom))
	}
	return s.sweep(ctx, view)
}

// readContents reads the timelines, and combines them with the manifests into the input of the retention decision.
func (s *sweeper) readContents(ctx context.Context, entries []object.Entry, manifests []Manifest) (h StoreContents, err error) {
	below := func(prefix string) []object.Entry {
		return slices.DeleteFunc(slices.Clone(entries), func(e object.Entry) bool { return !strings.HasPrefix(e.Key, prefix) })
	}
	h = StoreContents{Manifests: slices.Clone(manifests), Drilled: s.Drilled, Gaps: s.Gaps, MaxBases: s.maxBases,
		Logged: len(below(Prefix(s.Product)+"binlog/")) > 0}
	h.Timelines, err = readTimelines(ctx, s.Store, s.Product, below(cutPrefix(s.Product)))
	marks := damageMarksIn(entries, s.Product)
	for i, m := range h.Manifests {
		h.Manifests[i] = m.withFindings(marks, h.Timelines)
	}
	return h, err
}

// applyRetention fills in the report's kept and expired snapshots. The snapshots whose IDs are in read are being restored, and stay. It
// returns the keys of the expired manifests, and the time from which the binary log must be kept.
func (s *sweeper) applyRetention(h StoreContents, read map[string]bool) (expired []string, logFrom time.Time) {
	retained := ApplyRetention(s.Retention, h, time.Now())
	s.report.Kept, s.report.Expired = retained.Kept, nil
	for _, id := range retained.Expired {
		if read[id] {
			s.report.Kept = append(s.report.Kept, Kept{ID: id, Why: "a restore reads it"})
			continue
		}
		s.report.Expired = append(s.report.Expired, id)
		expired = append(expired, ManifestKey(s.Product, id))
	}
	return expired, retained.LogFrom
}

func (s *sweeper) warn(err error) { s.report.Warnings = append(s.report.Warnings, err.Error()) }

// blockIf stops the sweep from removing data if holds is true. The report keeps the first reason (why).
func (s *sweeper) blockIf(holds bool, why string) {
	if holds && s.report.Held == "" {
		s.report.Held = why
	}
}

// listAll lists all objects of the product, and returns the store's current time.
func (s *sweeper) listAll(ctx context.Context) (entries []object.Entry, now time.Time, err error) {
	if entries, err = s.Store.List(ctx, Prefix(s.Product)); err != nil {
		return nil, time.Time{}, err
	}
	now, err = s.storeTime(entries)
	return entries, now, err
}

// storeTime returns the store's current time, which is the timestamp in entries of the lease that the sweep just wrote. Without a lease it
// uses this machine's clock.
func (s *sweeper) storeTime(entries []object.Entry) (time.Time, error) {
	if s.lease == nil {
		return time.Now(), nil
	}
	return modifiedAt(entries, s.key)
}

// otherLeases returns the valid leases of other processes, by kind.
func (s *sweeper) otherLeases(ctx context.Context) (map[string][]string, error) {
	entries, err := s.Store.List(ctx, Prefix(s.Product)+"leases/")
	if err != nil {
		return nil, err
	}
	now, err := s.storeTime(entries)
	return liveLeasesIn(entries, s.Product, s.key, now), err
}

// tryLease tries to write the sweep's lease, which makes writers wait for it, and ignores a failure.
func (s *sweeper) tryLease(ctx context.Context) {
	s.lease, _ = takeLease(ctx, s.Store, s.key, "sweep") // a store that is away fails the next call too
}

// makeRoom deletes objects until a full store accepts the sweep's lease, and returns the remaining ones. Without the lease no writer
// waits for the sweep, so it checks for writers before each deletion.
func (s *sweeper) makeRoom(ctx context.Context, entries []object.Entry) ([]object.Entry, error) {
	for ; s.lease == nil && len(entries) > 0; entries = entries[1:] {
		if n := s.report.Removed; n > 0 && n&(n-1) == 0 { // after 1, 2, 4, … objects: a refusal may take seconds
			s.tryLease(ctx)
		}
		live, err := s.otherLeases(ctx)
		if err != nil {
			return nil, err
		}
		ids, _, err := listIDs(ctx, s.Store, s.Product)
		if err != nil {
			return nil, err
		}
		isNew := func(id string) bool { return !slices.Contains(s.listed, id) }
		if len(live[leaseWriter])+len(live[leaseSweep]) > 0 || slices.ContainsFunc(ids, isNew) {
			return nil, fmt.Errorf("the store takes no lease, and another process works in it: %w", ErrBusy)
		}
		if err := s.Store.Delete(ctx, entries[0].Key); err != nil {
			return nil, err
		}
		s.report.Removed++
		s.report.RemovedBytes += entries[0].Size
	}
	return entries, nil
}

// sweep removes the manifests first, checks whether anything came into use meanwhile, and then removes the rest.
func (s *sweeper) sweep(ctx context.Context, view sweepView) error {
	garbage := view.garbage()
	if err := s.remove(ctx, view.expiredManifests()); err != nil {
		return err
	}
	if !s.DryRun {
		live, err := s.otherLeases(ctx)
		if err != nil {
			return err
		}
		// Writers wait for the end of this sweep. But a reader may have begun with a snapshot just before its manifest
		// was removed, now or in an earlier sweep.
		read := leasedSnapshots(live)
		for _, kept := range s.report.Kept {
			delete(read, kept.ID)
		}
		s.blockIf(len(read) > 0, "a restore reads a snapshot that has expired")
	}
	if s.report.Held == "" {
		if err := s.checkNoHiddenManifest(ctx, garbage, view); err != nil {
			s.warn(err)
			s.blockIf(true, "a snapshot may be there that the store does not list")
		}
	}
	if s.report.Held == "" {
		if err := s.remove(ctx, garbage); err != nil {
			return err
		}
		if err := s.discardStaleUploads(ctx, view.now); err != nil {
			s.warn(err)
		}
	}
	for _, e := range view.entries {
		s.report.Left++
		s.report.LeftBytes += e.Size
	}
	s.report.Left -= s.report.Removed
	s.report.LeftBytes -= s.report.RemovedBytes
	return nil
}

// checkNoHiddenManifest verifies that data without a listed manifest really has none. The error names a manifest that exists, or may exist.
func (s *sweeper) checkNoHiddenManifest(ctx context.Context, garbage []object.Entry, view sweepView) error {
	asked := map[string]bool{}
	for _, e := range view.entries {
		asked[e.Key] = true
	}
	for _, e := range garbage {
		area, rest := view.splitKey(e)
		id, _, _ := strings.Cut(rest, "/")
		key := ManifestKey(s.Product, id)
		if area != "data" || asked[key] {
			continue
		}
		asked[key] = true
		if _, err := s.Store.GetRange(ctx, key, 0, 1); err == nil {
			return fmt.Errorf("%s is there, and the store does not list it", key)
		} else if !errors.Is(err, object.ErrNotFound) {
			return err
		}
	}
	return nil
}

// remove removes objects while this sweep's own lease is valid.
func (s *sweeper) remove(ctx context.Context, entries []object.Entry) (err error) {
	if !s.DryRun {
		if entries, err = s.makeRoom(ctx, entries); err != nil {
			return err
		}
	}
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelDeletes)
	for _, e := range entries {
		group.Go(func() error {
			if !s.DryRun {
				if !s.lease.isValid() {
					return errors.New("the sweep was held up for too long, and ends")
				}
				if err := s.Store.Delete(ctx, e.Key); err != nil {
					return err
				}
			}
			mu.Lock()
			defer mu.Unlock()
			s.report.Removed++
			s.report.RemovedBytes += e.Size
			if s.DryRun {
				s.report.Garbage = append(s.report.Garbage, e.Key)
			}
			return nil
		})
	}
	err = group.Wait()
	slices.Sort(s.report.Garbage)
	return err
}

// discardStaleUploads aborts the unfinished uploads that killed processes left behind.
func (s *sweeper) discardStaleUploads(ctx context.Context, now time.Time) error {
	unfinished, err := s.Store.Unfinished(ctx, Prefix(s.Product))
	if err != nil {
		return err
	}
	for _, u := range unfinished {
		if now.Sub(u.Begun) < s.Grace {
			continue
		}
		if !s.DryRun {
			if err := s.Store.Discard(ctx, u); err != nil {
				return err
			}
		}
		s.report.Discarded++
	}
	return nil
}
