package restore

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// avoidPreparedXA switches c to an earlier snapshot if XA transactions were prepared when the chosen one was taken. That snapshot lacks
// their rows, so a replay would stop at their commit. It picks the newest earlier snapshot without any. If there is none, or the binary log
// does not reach back to it, c is unchanged.
func (s *chooser) avoidPreparedXA(ctx context.Context, c *Choice) {
	if !s.hasPreparedXA(ctx, c.From, c.Manifest) {
		return
	}
	for _, h := range slices.Backward(s.snapshots) {
		if !h.Point.Before(c.Manifest.Point) || !s.isCandidate(h.Manifest) || !s.Fits(h.Manifest) {
			continue
		}
		from, m, err := s.repository.Find(ctx, h.ID, time.Time{})
		if err != nil || s.hasPreparedXA(ctx, from, m) {
			continue
		}
		if history, err := s.findHistory(ctx, m); err == nil {
			c.From, c.Manifest, c.History = from, m, history
			c.takeLease(ctx, s.LeasePurpose)
		}
		return
	}
}

// hasPreparedXA reports whether XA transactions were prepared when a snapshot was taken. Such a snapshot has a warning.
func (s *chooser) hasPreparedXA(ctx context.Context, from snapshot.NamedStore, m snapshot.Manifest) bool {
	if len(m.Warnings) == 0 {
		return false
	}
	schema, err := snapshot.LoadSchema(ctx, from.Store, s.repository.Codec, m)
	return err == nil && len(schema.Prepared) > 0 // the restore reports a schema that cannot be read
}
