package binlog

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// maxDetectionDelay is how long the watchers may take to notice that a server is missing rows.
const maxDetectionDelay = 5 * time.Second

// forkForDoubt returns a new timeline for a server that may lack rows. It branches off t where the server was last trusted. indexes has
// each store's listing of binary log segments.
func forkForDoubt(ctx context.Context, t snapshot.Timeline, indexes []*segmentIndex, manifests []snapshot.StoredSnapshot,
	chain Chain) (snapshot.Timeline, error) {
	child := snapshot.Timeline{Parent: t.Number, Fork: t.Fork, Epoch: chain.Epoch, Doubt: chain.Doubt,
		Why: "the server's data is doubted: " + chain.Doubt}
	until := chain.DoubtSince.Add(-maxDetectionDelay)
	for _, m := range manifests {
		if m.Timeline == t.Number && m.Diverged.Empty() && m.Started.Before(until) {
			child.Fork, child.Trusted = child.Fork.Union(m.GTIDs), Later(child.Trusted, m.Point)
		}
	}
	for _, s := range indexes {
		ids := s.segmentsOf(t.Number)
		at, err := s.search(ctx, ids, func(header Segment) bool { return header.Closed.After(until) })
		if err != nil {
			return child, storeError(s.Name, err)
		}
		last, _, err := s.lastHeader(ctx, ids[:at])
		if err != nil {
			return child, storeError(s.Name, err)
		}
		child.Fork, child.Trusted = child.Fork.Union(last.gtidsAtEnd()), Later(child.Trusted, last.Tip.Committed)
	}
	return child, nil
}

// trustedHeads returns the timeline summaries in heads, without what was backed up while the server was suspected of lacking rows.
func trustedHeads(timelines snapshot.Timelines, heads []timelineHead) []timelineHead {
	heads = slices.DeleteFunc(slices.Clone(heads), func(h timelineHead) bool { return h.Doubt != "" })
	for i, h := range heads {
		if line, err := timelines.Lineage(h.Number); err == nil {
			heads[i].gtids = line.Inherited(len(line)-1, h.gtids)
		}
	}
	return heads
}
