package api

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// examinedAtOnce is how many chains are examined at the same time: a site has hundreds.
	examinedAtOnce = 32
	// examinedWithin is how long more of them are begun. Servers that a firewall hides take seconds each.
	examinedWithin = 12 * time.Second
	// examinedFor is how long a person may think about what a dry run found.
	examinedFor = time.Minute
)

// dryRun is what the latest dry run found at the servers. The request that follows it does not examine them again.
type dryRun struct {
	mu        sync.Mutex
	inventory string
	at        time.Time
	found     []Finding
}

func (e *dryRun) keep(inventory string, at time.Time, found []Finding) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.inventory, e.at, e.found = inventory, at, found
}

// take returns it once, if it is for this inventory and recent.
func (e *dryRun) take(inventory string, now time.Time) (found []Finding, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if inventory == e.inventory && now.Sub(e.at) < examinedFor {
		found, ok = e.found, true
	}
	e.inventory, e.at, e.found = "", time.Time{}, nil
	return found, ok
}

// problems are those at the servers of products that are new or change. They do not stop the change, because a new
// product is only observed at first. They are reported before anything depends on the product.
func (h *handler) problems(ctx context.Context, state *journal.State, wanted []topology.Chain) []Finding {
	found := make([][]Finding, len(wanted))
	began, left := h.now(), atomic.Int32{}
	var all errgroup.Group
	all.SetLimit(examinedAtOnce)
	for i, want := range wanted {
		chain, err := state.Merge(want)
		if err != nil {
			continue // compare has refused the request
		}
		if p, known := state.Products[want.Product]; known && inventory.Diff([]topology.Chain{p.Chain}, []topology.Chain{chain}) == "" {
			continue
		}
		all.Go(func() error {
			if h.now().Sub(began) > examinedWithin {
				left.Add(1)
				return nil
			}
			wrong := slices.DeleteFunc(h.backend.Examine(ctx, chain), func(f Finding) bool { return f.Level == LevelOK })
			found[i] = slices.Clone(wrong) // few of a hundred
			return nil
		})
	}
	_ = all.Wait() // it has no error
	out := slices.Concat(found...)
	if n := left.Load(); n > 0 {
		out = append(out, Finding{Level: LevelWarn, Check: "examined", Text: fmt.Sprintf("products that were not examined, because the servers of others answered too slowly: %d. \"failoverd doctor PRODUCT\" examines one", n)})
	}
	return out
}
