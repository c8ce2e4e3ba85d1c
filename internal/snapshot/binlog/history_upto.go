package binlog

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Upto returns a copy of the history that plays only the transactions in held. Its times and sizes remain those of the whole history.
func (h *History) Upto(held gtidset.Set) *History {
	part := *h
	part.GTIDs, part.steps = h.GTIDs.Common(held), slices.Clone(h.steps)
	for i, s := range part.steps {
		part.steps[i].begins, part.steps[i].continues = s.begins.Common(held), s.continues.Common(held)
	}
	return &part
}

// StoredBetween returns the bytes of the segments that a store received between two times. It reads none of them.
func StoredBetween(ctx context.Context, store object.Store, product string, from, to time.Time) (bytes int64, err error) {
	entries, err := store.List(ctx, SegmentPrefix(product))
	for _, e := range entries {
		if e.Modified.After(from) && e.Modified.Before(to) {
			bytes += e.Size
		}
	}
	return bytes, err
}
