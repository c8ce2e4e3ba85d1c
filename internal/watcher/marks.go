package watcher

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// highWaterBatcher batches the chains' high-water marks into shared journal entries. Hundreds of chains raise their mark every few seconds,
// and nothing waits for the commit.
type highWaterBatcher struct {
	// together reports whether all watchers can read an entry with several marks. If not, each mark gets its own entry.
	together func() bool
	machine  *Machine
	propose  func(context.Context, journal.Command) (plan uint64, err error)

	mu      sync.Mutex
	waiting map[string]journal.RaiseHighWater // by product
}

const (
	// highWaterFlushInterval is how long high-water marks are collected before they go to the journal together.
	highWaterFlushInterval = 250 * time.Millisecond
	// maxResentMarks limits how many marks one flush resends for a downgraded watcher. It matches the normal load of 1,000 chains.
	maxResentMarks = 50
)

// enqueue queues the command if it raises a high-water mark, and reports whether it did.
func (m *highWaterBatcher) enqueue(c journal.Command) bool {
	if c.HighWater == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.waiting == nil {
		m.waiting = map[string]journal.RaiseHighWater{}
	}
	m.waiting[c.HighWater.Product] = *c.HighWater
	return true
}

// run commits the queued high-water marks until ctx ends. After a failure, controllers queue them again within seconds.
//
// A downgraded watcher has skipped batched entries, including an earlier leader's. So all marks are then sent again, because a chain
// without writes would never send a new mark.
func (m *highWaterBatcher) run(ctx context.Context) {
	ticker := time.NewTicker(highWaterFlushInterval)
	defer ticker.Stop()
	var repeat []string
	for shared := true; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		due, together := m.takeQueued(), m.together()
		if shared && !together {
			repeat = m.machine.productNames()
		}
		if shared = together; shared && len(due) > 1 {
			due[0].More = due[1:]
			due = due[:1]
		}
		n := min(len(repeat), maxResentMarks)
		var all sync.WaitGroup // what is proposed at the same moment is one write to each watcher's disk
		for _, mark := range slices.Concat(due, m.storedMarks(repeat[:n])) {
			all.Go(func() { _, _ = m.propose(ctx, journal.Command{At: time.Now(), HighWater: &mark}) })
		}
		all.Wait()
		repeat = repeat[n:]
	}
}

// takeQueued returns the queued high-water marks and empties the queue.
func (m *highWaterBatcher) takeQueued() []journal.RaiseHighWater {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer clear(m.waiting)
	return slices.Collect(maps.Values(m.waiting))
}

// storedMarks returns the high-water marks that the journal has for the products.
func (m *highWaterBatcher) storedMarks(products []string) (all []journal.RaiseHighWater) {
	for _, name := range products {
		if p, _ := m.machine.product(name); !p.Chain.HighWater.Empty() {
			all = append(all, journal.RaiseHighWater{Product: name, Epoch: p.Chain.Epoch, Set: p.Chain.HighWater})
		}
	}
	return all
}
