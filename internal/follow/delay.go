package follow

import (
	"cmp"
	"context"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// movesWriter reports whether next must be applied at once: since the config last, a product's writer or epoch has changed, or a product
// was added or removed.
func movesWriter(last, next *publish.Document) bool {
	return len(last.Products) != len(next.Products) || len(movedWriters(last, next)) > 0
}

// debounce waits until no new config has arrived for the target's delay, and returns the newest config, at least head. One reload then
// covers all reader changes of a repair. It returns at once if a writer changed since the last applied config, and never waits longer than
// maxDelay.
func (t *target) debounce(ctx context.Context, configs configSource, head *publish.Head) (*publish.Head, error) {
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

// nextWithin waits up to pause for a config that differs from the config "after". On timeout it returns "after" itself. A pause of 0 means
// no timeout. It fails only when ctx ends.
func nextWithin(ctx context.Context, configs configSource, after *publish.Head, pause time.Duration) (*publish.Head, error) {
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

// debounceDelay returns how long a config that changes no writer waits: Config.Quiet plus a fraction of Target.Splay. The fraction is fixed
// for each web server, so that web servers never reload together.
func debounceDelay(cfg Config, t Target) time.Duration {
	quiet := cmp.Or(cfg.Quiet, defaultQuiet)
	if t.Splay == 0 {
		return quiet
	}
	id, machine := followerID(cfg)
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(machine + id)) // never fails
	return quiet + time.Duration(rand.New(rand.NewPCG(hash.Sum64(), 0)).Int64N(int64(t.Splay)+1))
}
