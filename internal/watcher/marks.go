package watcher

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// marks are high-water marks on their way to the journal. Hundreds of chains have one every few seconds, and nobody waits
// for them: they share one entry.
type marks struct {
	// together says whether all watchers read an entry with several marks. While one does not, each has its own.
	together func() bool
	machine  *Machine
	propose  func(context.Context, journal.Command) (plan uint64, err error)

	mu      sync.Mutex
	waiting map[string]journal.HighWater // by product
}

const (
	// marksEvery is how long a mark waits for others.
	marksEvery = 250 * time.Millisecond
	// repeatedAtOnce is how many marks are repeated in that time: as many as 1,000 chains make.
	repeatedAtOnce = 50
)

// take keeps a command that is nothing but a high-water mark, and says whether it is.
func (m *marks) take(c journal.Command) bool {
	if c.HighWater == nil {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.waiting == nil {
		m.waiting = map[string]journal.HighWater{}
	}
	m.waiting[c.HighWater.Product] = *c.HighWater
	return true
}

// run proposes them until ctx ends. One that fails is made again by its controller in a few seconds.
//
// A watcher that was set back to an earlier release has passed over shared entries, also an earlier leader's. So all marks
// are repeated for it: a chain without writes would have no new one.
func (m *marks) run(ctx context.Context) {
	ticker := time.NewTicker(marksEvery)
	defer ticker.Stop()
	var repeat []string
	for shared := true; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		due, together := m.due(), m.together()
		if shared && !together {
			repeat = m.machine.names()
		}
		if shared = together; shared && len(due) > 1 {
			due[0].More = due[1:]
			due = due[:1]
		}
		n := min(len(repeat), repeatedAtOnce)
		var all sync.WaitGroup // what is proposed at the same moment is one write to each watcher's disk
		for _, mark := range slices.Concat(due, m.of(repeat[:n])) {
			all.Go(func() { _, _ = m.propose(ctx, journal.Command{At: time.Now(), HighWater: &mark}) })
		}
		all.Wait()
		repeat = repeat[n:]
	}
}

func (m *marks) due() []journal.HighWater {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer clear(m.waiting)
	return slices.Collect(maps.Values(m.waiting))
}

// of are the marks that the journal has.
func (m *marks) of(products []string) (all []journal.HighWater) {
	for _, name := range products {
		if p, _ := m.machine.product(name); !p.Chain.HighWater.Empty() {
			all = append(all, journal.HighWater{Product: name, Epoch: p.Chain.Epoch, Set: p.Chain.HighWater})
		}
	}
	return all
}
