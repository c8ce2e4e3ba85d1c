package backup

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Survey implements Operations. What cannot be read is in the report of its store.
func (c *Runner) Survey(ctx context.Context) Survey {
	now := time.Now()
	s := Survey{At: now, Bases: map[string]*Base{}}
	line, unknown := c.prompt().Lineage(ctx, 0) // the report of each store has the reason
	newestIDs := map[string]string{}
	var all []string // in any place
	days := calendar{}
	for _, p := range c.prompt().Places {
		report := wire.StoreReport{Name: p.Name, AgeMs: -1, ShippedMs: -1}
		manifests, errs := c.prompt().ListIn(ctx, p)
		for _, err := range errs {
			report.Error = err.Error()
		}
		if drills, err := c.prompt().Drills(ctx, p); err == nil && len(drills) > 0 {
			days.drills(drills)
			if last := NoteOfDrill(drills[len(drills)-1]); s.Drill == nil || last.At.After(s.Drill.At) {
				s.Drill = &last
			}
		}
		for _, m := range manifests {
			if m.Physical {
				if (unknown != nil || line.Holds(m)) && m.Diverged.Empty() && m.Started.After(s.PhysicalBegan) {
					s.PhysicalBegan = m.Started
				}
				continue
			}
			if !slices.Contains(all, m.ID) {
				all = append(all, m.ID)
				days.of(m.Point).Snapshots++
			}
			base := s.Bases[p.Name]
			restorable := unknown == nil && m.Diverged.Empty() && line.Holds(m) && (line.Last().Doubt == "" || m.Timeline != line.Last().Number)
			if restorable && (base == nil || m.Point.After(base.Point)) {
				s.Bases[p.Name] = c.baseOf(p.Name, m)
				report.Newest, report.AgeMs = m.ID, max(0, now.Sub(m.Point).Milliseconds())
			}
			newestIDs[p.Name] = max(newestIDs[p.Name], m.ID)
			if s.Newest == nil || m.Started.After(s.Newest.Started) {
				s.Newest = &m
			}
		}
		s.Stores = append(s.Stores, report)
	}
	for i, p := range c.prompt().Places {
		for _, id := range all {
			if id > newestIDs[p.Name] {
				s.Stores[i].Behind++
			}
		}
	}
	s.Days = days.since(now.Add(-calendarLength))
	return s
}

// Summarize returns the summary of a snapshot that the watchers and the CLI show.
func Summarize(m snapshot.Manifest, now time.Time) wire.Copy {
	return wire.Copy{ID: m.ID, Point: m.Point, AgeMs: now.Sub(m.Point).Milliseconds(), Epoch: m.Epoch, Full: m.Full, Rows: m.Totals.Rows,
		Bytes:     m.Totals.Bytes,
		ReadBytes: m.Totals.ReadBytes, StoredBytes: m.Totals.StoredBytes, TookMs: m.Finished.Sub(m.Started).Milliseconds(), StallMs: m.StallMs,
		Diverged: !m.Diverged.Empty()}
}
