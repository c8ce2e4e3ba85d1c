package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// expectHistory returns the choice with the binary log that would take it as far as newer, by a few headers. It cannot be played. gapless
// is true if the store seems to have all of it.
func (w *candidate) expectHistory(ctx context.Context, newer Choice) (c Choice, gapless bool) {
	c, h := w.choice, binlog.History{}
	if newer.History != nil {
		h = binlog.History{Last: newer.History.Last, Until: newer.History.Until, LeftOut: newer.History.LeftOut, Work: newer.History.Work}
	}
	// A store that cannot be listed is reported by the restore.
	log, _ := binlog.ReadExtent(ctx, w.choosing.repository, c.From, w.choosing.line, c.Manifest.GTIDs, newer.Manifest.GTIDs)
	between := slices.DeleteFunc(log.Marks, func(m binlog.Mark) bool { return !newer.Manifest.GTIDs.Contains(m.GTIDs) })
	h.GTIDs, h.Work = newer.Reaches().Minus(c.Manifest.GTIDs), h.Work.Plus(between.Since(c.Manifest.GTIDs))
	if h.Bytes = h.Work.Bytes; h.Last.IsZero() {
		h.Last = newer.Manifest.Point
	}
	c.History = &h
	c.newer = &newerSnapshot{checkedBytes: CheckedBytes(c.Manifest, slices.DeleteFunc(slices.Clone(w.choosing.snapshots),
		func(s snapshot.StoredSnapshot) bool { return !w.choosing.isCandidate(s.Manifest) }))}
	return c, newer.History != nil && !h.GTIDs.Empty() && slices.ContainsFunc(log.Spans, func(s binlog.Span) bool {
		return c.Manifest.GTIDs.Contains(s.From) && s.To.Contains(newer.Reaches())
	})
}

// pendingHistory is a reading of the binary log after a base.
type pendingHistory struct {
	cancel context.CancelFunc
	done   chan struct{}
	read   candidate
}

// loadHistoryAside makes expected the choice, and reads the binary log in the background. It reports whether it does.
func (w *candidate) loadHistoryAside(ctx context.Context, expected Choice) bool {
	s := *w.choosing
	if expected.newer = nil; s.hasPreparedXA(ctx, expected.From, expected.Manifest) || s.findNewer(ctx, &expected) != nil {
		return false
	}
	p := &pendingHistory{done: make(chan struct{}), read: candidate{choosing: &s, choice: w.choice}}
	p.read.choice.lease = nil // it stays with the choice
	ctx, p.cancel = context.WithCancel(ctx)
	expected.pending, expected.Earlier = p, s.fallbackSnapshot(expected.Manifest)
	w.choice = expected
	go func() {
		defer close(p.done)
		_ = object.Persist(ctx, outageLimit, func() error { // p.read has the error
			p.read.err, p.read.historyLoaded = nil, false
			p.read.loadHistory(ctx)
			return p.read.err
		})
	}()
	return true
}

// ErrBaseLog means that the binary log after a physical base turned out not to take it as far as a logical snapshot.
var ErrBaseLog = errors.New("the binary log after it cannot be replayed")

// withHistory waits for the reading of the binary log, and returns the choice that can be replayed.
func (c Choice) withHistory(ctx context.Context) (Choice, error) {
	p := c.pending
	if p == nil {
		return c, nil
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		return c, context.Cause(ctx)
	}
	if p.read.err != nil {
		return c, fmt.Errorf("%w: %w", ErrBaseLog, p.read.err)
	} else if lacks := c.Reaches().Minus(p.read.choice.Reaches()); !lacks.Empty() {
		return c, fmt.Errorf("%w: it lacks %s", ErrBaseLog, lacks)
	}
	for _, skipped := range p.read.choice.History.Skipped {
		p.read.choosing.repository.Tell(skipped)
	}
	c.History, c.newer, c.pending = p.read.choice.History, p.read.choice.newer, nil
	return c, nil
}
