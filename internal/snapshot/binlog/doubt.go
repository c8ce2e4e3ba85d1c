package binlog

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// noticedWithin is how long the watchers may take to notice that a server leaves rows out.
const noticedWithin = 5 * time.Second

// inDoubt returns a new timeline for the backups of a server that may lack rows. It forks from t where the server was last trusted.
func inDoubt(ctx context.Context, t snapshot.Timeline, shelves []*shelf, manifests []snapshot.StoredSnapshot,
	chain Chain) (snapshot.Timeline, error) {
	child := snapshot.Timeline{Parent: t.Number, Fork: t.Fork, Epoch: chain.Epoch, Doubt: chain.Doubt,
		Why: "the server's data is doubted: " + chain.Doubt}
	until := chain.DoubtSince.Add(-noticedWithin)
	for _, m := range manifests {
		if m.Timeline == t.Number && m.Diverged.Empty() && m.Started.Before(until) {
			child.Fork, child.Trusted = child.Fork.Union(m.GTIDs), Later(child.Trusted, m.Point)
		}
	}
	for _, s := range shelves {
		ids := s.of(t.Number)
		at, err := s.search(ctx, ids, func(header Segment) bool { return header.Closed.After(until) })
		if err != nil {
			return child, inStore(s.Name, err)
		}
		last, _, err := s.headerUpTo(ctx, ids[:at])
		if err != nil {
			return child, inStore(s.Name, err)
		}
		child.Fork, child.Trusted = child.Fork.Union(last.whole()), Later(child.Trusted, last.Tip.Committed)
	}
	return child, nil
}

// trusted returns the timeline heads without what was backed up while the server was suspected of lacking rows.
func trusted(timelines snapshot.Timelines, heads []head) []head {
	heads = slices.DeleteFunc(slices.Clone(heads), func(h head) bool { return h.Doubt != "" })
	for i, h := range heads {
		if line, err := timelines.Lineage(h.Number); err == nil {
			heads[i].gtids = line.Inherited(len(line)-1, h.gtids)
		}
	}
	return heads
}
