package watcher

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// TestHighWaterMarksAreBatchedOnlyIfAllWatchersSupportIt: one that is set back to an earlier release then gets them all again.
func TestHighWaterMarksAreBatchedOnlyIfAllWatchersSupportIt(t *testing.T) {
	const chains = 3*maxResentMarks + 1
	upTo := func(n int64) gtidset.Set { return gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, n) }
	synctest.Test(t, func(t *testing.T) {
		present, earlier := newMachine(nil, func(journal.Command) {}), newMachine(nil, func(journal.Command) {})
		for i := range chains {
			for _, machine := range []*Machine{present, earlier} {
				machine.state.Products[fmt.Sprint("shop", i)] = &journal.Product{}
			}
		}
		var together atomic.Bool
		var entries atomic.Int32
		m := highWaterBatcher{machine: present, together: together.Load, propose: func(_ context.Context, c journal.Command) (uint64, error) {
			entries.Add(1)
			present.Apply(0, c.Encode())
			c.HighWater.More = nil
			earlier.Apply(0, c.Encode())
			return 0, nil
		}}
		raise := func(n int64) {
			for _, name := range present.productNames() {
				assert.True(t, m.enqueue(journal.Command{HighWater: &journal.RaiseHighWater{Product: name, Set: upTo(n)}}))
			}
		}
		expect := func(wanted int, of *Machine, n int64) {
			t.Helper()
			time.Sleep(time.Minute + time.Millisecond)
			assert.EqualValues(t, wanted, entries.Swap(0), "entries")
			for name, p := range of.stateCopy().Products {
				require.Equal(t, upTo(n), p.Chain.HighWater, name)
			}
		}
		together.Store(true)
		go m.run(t.Context())
		assert.False(t, m.enqueue(journal.Command{Actor: "somebody"}), "others cannot wait")
		raise(5)
		raise(7)
		expect(1, present, 7)

		together.Store(false)
		expect(chains, earlier, 7)
		raise(9)
		expect(chains, earlier, 9)
	})
}
