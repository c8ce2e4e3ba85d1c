package follow

import (
	"cmp"
	"context"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// movesWriter says whether a web server must have the next document at once: some product's writer or epoch is
// another, or a product came or went.
func movesWriter(last, next *publish.Document) bool {
	return len(last.Products) != len(next.Products) || len(movedWriters(last, next)) > 0
}

// settled waits until nothing has changed for the target's delay, and returns the newest document. While a chain is
// repaired, readers come and go: one reload is enough for all of that. It waits for nothing when a writer moved
// since the last document that was applied, and never longer than maxDelay.
func (t *target) settled(ctx context.Context, configs feed, head *publish.Head) (*publish.Head, error) {
	end := time.Now().Add(maxDelay)
	for t.applied != nil && t.applied != head && !movesWriter(t.applied.Document, head.Document) {
		next, err := nextWithin(ctx, configs, head, min(t.delay, time.Until(end)))
		if err != nil || next == head {
			return head, err
		}
		head = next
	}
	return head, nil
}

// nextWithin waits for a document other than after, and returns after itself when there is none in time. A pause of 0
// has no end. The error is the context's.
func nextWithin(ctx context.Context, configs feed, after *publish.Head, pause time.Duration) (*publish.Head, error) {
	wait, cancel := ctx, context.CancelFunc(func() {})
	if pause != 0 {
		wait, cancel = context.WithTimeout(ctx, pause)
	}
	defer cancel()
	head, err := configs.Next(wait, after)
	if err != nil {
		return after, ctx.Err()
	}
	return head, nil
}

// delay is the target's quiet time, and this web server's part of the splay: always the same one, so that
// web servers keep their distance from each other.
func delay(cfg Config, t Target) time.Duration {
	quiet := cmp.Or(cfg.Quiet, defaultQuiet)
	if t.Splay == 0 {
		return quiet
	}
	id, machine := identity(cfg)
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(machine + id)) // never fails
	return quiet + time.Duration(rand.New(rand.NewPCG(hash.Sum64(), 0)).Int64N(int64(t.Splay)+1))
}
