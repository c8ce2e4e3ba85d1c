package backup

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Survey lists the backups in all stores. A read error goes into the report of its store.
func (c *Runner) Survey(ctx context.Context) Survey {
	now := time.Now()
	s := Survey{At: now, Bases: map[string]*RestoreStart{}, Speed: restore.Speed{Processors: runtime.GOMAXPROCS(0)},
		Away: map[string]time.Time{}}
	noteOutage := func(store string, err error) {
		if errors.Is(err, object.ErrUnavailable) {
			s.Away[store] = now
		}
	}
	var line snapshot.Lineage
	timelines, unknown := c.failFastRepository().Timelines(ctx) // the report of each store has the reason
	if unknown == nil {
		line, unknown = timelines.Lineage(0)
	}
	var held []snapshot.StoredSnapshot
	var unread []error
	newestIDs := map[string]string{}
	var all []string           // in any store
	var last snapshot.Manifest // sound or not
	var sound []snapshot.Manifest
	days := calendar{}
	for _, p := range c.failFastRepository().Stores {
		report := wire.StoreReport{Name: p.Name, AgeMs: -1, ShippedMs: -1}
		manifests, errs := c.failFastRepository().ListIn(ctx, p)
		held, unread = snapshot.MergeListing(held, p.Name, manifests), append(unread, errs...)
		if len(errs) == 0 && unknown != nil { // it has come back meanwhile
			errs = append(errs, unknown)
		}
		for _, err := range errs {
			report.Error = err.Error()
			noteOutage(p.Name, err)
		}
		drills, err := c.failFastRepository().Drills(ctx, p)
		noteOutage(p.Name, err)
		if len(drills) > 0 {
			days.addDrills(drills)
			s.Speed.Add(drills)
			if last := SummarizeDrill(drills[len(drills)-1]); s.Drill == nil || last.At.After(s.Drill.At) {
				s.Drill = &last
			}
		}
		for _, m := range manifests {
			if m.Logical() && m.Started.After(last.Started) {
				last = m
			}
			if m.Damage != "" {
				continue
			}
			if m.Physical {
				if (unknown != nil || line.Holds(m)) && m.Diverged.Empty() && m.Started.After(s.PhysicalBegan) && !c.isOfLostKey(m) {
					s.PhysicalBegan = m.Started
				}
				continue
			}
			if !slices.Contains(all, m.ID) {
				all, sound = append(all, m.ID), append(sound, c.withCounters(m))
				days.day(m.Point).Snapshots++
			}
			base := s.Bases[p.Name]
			restorable := unknown == nil && m.Diverged.Empty() && line.Holds(m) && (line.Last().Doubt == "" || m.Timeline != line.Last().Number)
			if restorable && (base == nil || m.Point.After(base.Point)) {
				s.Bases[p.Name] = c.restoreStartOf(p.Name, m)
				report.Newest, report.AgeMs = m.ID, max(0, now.Sub(m.Point).Milliseconds())
			}
			newestIDs[p.Name] = max(newestIDs[p.Name], m.ID)
			if s.Newest == nil || m.Started.After(s.Newest.Started) {
				s.Newest = &m
			}
		}
		s.Stores = append(s.Stores, report)
	}
	for i, p := range c.failFastRepository().Stores {
		for _, id := range all {
			if id > newestIDs[p.Name] {
				s.Stores[i].Behind++
			}
		}
	}
	s.Rekeyed = s.Newest != nil && c.isOfLostKey(*s.Newest)
	if last.Damage != "" {
		s.Damaged = "snapshot " + last.ID + " is damaged"
	}
	s.Holdings = readHoldings(ctx, c.failFastRepository(), timelines, held, unread,
		func(ctx context.Context, r *snapshot.Repository, p snapshot.NamedStore, line snapshot.Lineage, starts ...gtidset.Set) (binlog.Extent,
			error) {
			extent, err := c.extentIn(ctx, r, p, line, starts...)
			noteOutage(p.Name, err)
			return extent, err
		})
	s.Days = days.since(now.Add(-calendarPeriod))
	s.EndingKeys = endingKeys(sound)
	return s
}

// isOfLostKey reports whether the host opens what it encrypts now, but not this backup.
func (c *Runner) isOfLostKey(m snapshot.Manifest) bool {
	return m.Sealed() && c.Repository.Codec.Encrypts() && !c.Repository.Codec.OnlyEncrypts()
}

// withCounters gives the last snapshot that was taken its Counters back, which a service without the identity cannot read from a store.
func (c *Runner) withCounters(m snapshot.Manifest) snapshot.Manifest {
	taken := c.lastTaken.Load()
	if taken != nil && taken.ID == m.ID {
		m.Counters = taken.Counters
	}
	return m
}

// extentCache caches the listing of each store's binary log, which takes hundreds of requests. What is added after a listing is known from
// the progress reports of binary log shipping.
type extentCache struct {
	mu     sync.Mutex
	listed map[string]cachedExtent // by store
}

// cachedExtent is a cached listing of one store's binary log.
type cachedExtent struct {
	binlog.Extent
	at time.Time
	// timeline is the number of the backup timeline that was listed, and known is how many timelines existed then.
	timeline uint64
	known    int
}

// extentIn lists a store's binary log, with a cache. It lists again after the store was pruned, and when a new backup timeline has begun.
func (c *Runner) extentIn(ctx context.Context, r *snapshot.Repository, p snapshot.NamedStore,
	line snapshot.Lineage, starts ...gtidset.Set) (binlog.Extent, error) {
	timelines := r.LastTimelinesIn(p.Name)
	if timelines == nil {
		return binlog.Extent{}, errors.New("its timelines are not known")
	}
	c.mu.Lock()
	swept, damage := c.swept[p.Name], c.logDamage[p.Name]
	c.mu.Unlock()
	c.extents.mu.Lock()
	defer c.extents.mu.Unlock()
	e := c.extents.listed[p.Name]
	if e.timeline != line.Last().Number || e.known != len(timelines) || e.at.Before(swept) || time.Since(e.at) > sweepEvery {
		e = cachedExtent{at: time.Now(), timeline: line.Last().Number, known: len(timelines)}
		var err error
		if e.Extent, err = binlog.ReadExtent(ctx, r, p, line, starts...); err != nil {
			return binlog.Extent{}, err
		}
		if c.extents.listed == nil {
			c.extents.listed = map[string]cachedExtent{}
		}
		c.extents.listed[p.Name] = e
	}
	e.Damaged = damage.at
	return e.Extent, nil
}

// Summarize returns the summary of a snapshot that the watchers and the CLI show.
func Summarize(m snapshot.Manifest, now time.Time) wire.Copy {
	return wire.Copy{ID: m.ID, Point: m.Point, AgeMs: now.Sub(m.Point).Milliseconds(), Epoch: m.Epoch, Full: m.Full, Rows: m.Totals.Rows,
		Bytes:     m.Totals.Bytes,
		ReadBytes: m.Totals.ReadBytes, StoredBytes: m.Totals.StoredBytes, TookMs: m.Finished.Sub(m.Started).Milliseconds(), StallMs: m.StallMs,
		Diverged: !m.Diverged.Empty()}
}
