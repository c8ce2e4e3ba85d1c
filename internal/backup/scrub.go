package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// scrub looks for what was damaged in the stores.
func (s *Service) scrub(ctx context.Context) {
	s.config.Logger.Info("scrub begun")
	if err := s.config.Work.Scrub(ctx); err != nil && ctx.Err() == nil {
		s.config.Logger.Error("scrub found damage", "error", err)
		s.note(wire.Event{What: "snapshot", Outcome: "failed: the scrub found damage: " + err.Error(),
			Why: "what is stored is not what was written"})
	}
}

// Scrub implements Operations.
func (c *Runner) Scrub(ctx context.Context) error {
	var failures []string
	for _, p := range c.Repository.Places {
		for _, err := range slices.Concat(c.scrubSnapshot(ctx, p), c.scrubBase(ctx, p), c.scrubLog(ctx, p)) {
			failures = append(failures, fmt.Sprintf("store %s: %v", p.Name, err))
		}
	}
	if len(failures) > 0 {
		return errors.New(strings.Join(failures, "; "))
	}
	return nil
}

// scrubSnapshot reads the newest snapshot of a store. If that is damaged, a full one is taken at once.
func (c *Runner) scrubSnapshot(ctx context.Context, p snapshot.NamedStore) []error {
	manifests, errs := c.Repository.ListIn(ctx, p)
	if manifests = slices.DeleteFunc(manifests, func(m snapshot.Manifest) bool { return m.Physical }); len(manifests) == 0 {
		return errs
	}
	newest := manifests[len(manifests)-1]
	if newest.Sealed() {
		c.Logger.Warn("the scrub cannot read the snapshot without the identity, and only compares its size", "store", p.Name, "id", newest.ID)
	}
	damages, err := snapshot.ScrubListed(ctx, p.Store, c.Repository.Codec, newest)
	if err != nil {
		errs = append(errs, err)
	}
	if len(damages) == 0 {
		return errs
	}
	c.mu.Lock()
	if c.damaged == nil {
		c.damaged = map[string]bool{}
	}
	c.damaged[newest.ID] = true
	c.mu.Unlock()
	damage := fmt.Errorf("snapshot %s: %s", newest.ID, damages[0])
	c.noteLogDamage(p.Name, damage)
	return append(errs, damage)
}

// logScrubs is how far the scrubs of a store's binary log are.
type logScrubs struct {
	rounds uint64
	last   map[uint64]uint64 // the number of the newest segment that was read, by timeline
}

// scrubRounds is the number of scrubs in which every older segment is read again.
const scrubRounds = 7

// due reports whether the next scrub reads a segment: each new one, and the older ones in turn.
func (l logScrubs) due(id binlog.SegmentID) bool {
	return id.Seq > l.last[id.Timeline] || id.Seq%scrubRounds == l.rounds%scrubRounds
}

// scrubLog reads the segments that are due, and then the log that a restore of the newest snapshot needs.
func (c *Runner) scrubLog(ctx context.Context, p snapshot.NamedStore) (errs []error) {
	c.mu.Lock()
	before := c.scrubs[p.Name]
	c.mu.Unlock()
	found, err := binlog.Scrub(ctx, p.Store, c.Repository.Codec, c.Repository.Product, before.due)
	if err != nil {
		return []error{err}
	}
	c.mu.Lock()
	if c.scrubs == nil {
		c.scrubs = map[string]logScrubs{}
	}
	c.scrubs[p.Name] = logScrubs{rounds: before.rounds + 1, last: found.Last}
	c.mu.Unlock()
	if found.Sealed > 0 {
		c.Logger.Warn("the scrub cannot read segments of an earlier release without the identity", "store", p.Name, "segments", found.Sealed)
	}
	if len(found.Damages) > 0 {
		errs = append(errs, fmt.Errorf("%w (faults in the binary log: %d)", found.Damages[0], len(found.Damages)))
	}
	broken, err := restore.CheckLog(ctx, c.Repository, p)
	if err != nil {
		return append(errs, err)
	}
	if broken == nil && len(found.Damages) > 0 && c.Repository.Codec.OnlyEncrypts() {
		c.noteLogDamage(p.Name, found.Damages[0]) // it is not known here whether a restore needs that segment
	}
	if broken != nil {
		c.noteLogDamage(p.Name, broken)
		errs = append(errs, fmt.Errorf("a restore from it is refused: %w", broken))
	}
	return errs
}
