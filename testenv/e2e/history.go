package e2e

import (
	"context"
	"slices"
	"testing"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/testenv/stage"
)

// HistoryFromNow returns a function that gives the entries which the product's history has got since this call, the oldest first.
func HistoryFromNow(t *testing.T, s *stage.Stage) func() []journal.Entry {
	t.Helper()
	var last uint64
	for _, e := range On(t, s).history() {
		last = max(last, e.ID)
	}
	return func() []journal.Entry {
		return slices.DeleteFunc(On(t, s).history(), func(e journal.Entry) bool { return e.ID <= last })
	}
}

func (b *Bed) history() (entries []journal.Entry) {
	b.T.Helper()
	b.Eventually("a watcher gives the history", func(ctx context.Context) (err error) {
		entries, err = b.Client.History(ctx, b.Product, 200)
		return err
	})
	return entries
}
