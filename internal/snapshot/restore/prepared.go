package restore

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// beforePrepared replaces a snapshot that was taken while XA transactions were prepared. It lacks their rows, so that
// a replay on it stops where one of them is committed. The newest earlier snapshot without any gets them from the binary
// log. If there is none, or the log does not reach back to it, the choice stays.
func (s *choosing) beforePrepared(ctx context.Context, c *Choice) {
	if !s.lacksPrepared(ctx, c.From, c.Manifest) {
		return
	}
	for _, h := range slices.Backward(s.held) {
		if !h.Point.Before(c.Manifest.Point) || !s.precedes(h.Manifest) || !s.Fits(h.Manifest) {
			continue
		}
		from, m, err := s.repository.Find(ctx, h.ID, time.Time{})
		if err != nil || s.lacksPrepared(ctx, from, m) {
			continue
		}
		if history, err := s.history(ctx, m); err == nil {
			c.From, c.Manifest, c.History = from, m, history
			c.hold(ctx, s.LeasePurpose)
		}
		return
	}
}

// lacksPrepared reports whether XA transactions were prepared when a snapshot was taken. Such a snapshot has a warning.
func (s *choosing) lacksPrepared(ctx context.Context, from snapshot.NamedStore, m snapshot.Manifest) bool {
	if len(m.Warnings) == 0 {
		return false
	}
	schema, err := snapshot.LoadSchema(ctx, from.Store, s.repository.Codec, m)
	return err == nil && len(schema.Prepared) > 0 // the restore reports a schema that cannot be read
}
