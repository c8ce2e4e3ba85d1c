package dump

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// productPolicy holds the product's failover policy as received from the leader, and tracks its writing to the backup stores.
type productPolicy struct {
	// received is the latest policy from the leader, or nil if none has arrived.
	received atomic.Pointer[inventoryEntry]
	// tried is the policy of the latest write. retryAt is when to write it again, or zero if every store accepted it.
	tried   *inventoryEntry
	retryAt time.Time
}

// inventoryEntry is what a recovery needs of the product's entry in the inventory.
type inventoryEntry struct {
	policy   topology.Policy
	settings map[string]string
}

// storeProductPolicy writes the product's policy to the stores when it is new. A recovery from total loss reads it there.
func (s *Setup) storeProductPolicy(ctx context.Context) {
	p := &s.failoverPolicy
	told := p.received.Load()
	due := !reflect.DeepEqual(told, p.tried) || !p.retryAt.IsZero() && time.Now().After(p.retryAt)
	if told == nil || !due || s.policy.Halt != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, policyWriteTimeout)
	defer cancel()
	var writes sync.WaitGroup
	var failed atomic.Bool
	for _, store := range s.stores {
		writes.Go(func() {
			if err := snapshot.WriteProductPolicy(ctx, store.Store, s.cfg.Product, told.policy, told.settings); err != nil {
				failed.Store(true)
				if p.retryAt.IsZero() {
					s.Log.Warn("a store does not have the product's policy yet", "store", store.Name, "error", err)
				}
			}
		})
	}
	writes.Wait()
	if p.tried, p.retryAt = told, (time.Time{}); failed.Load() {
		p.retryAt = time.Now().Add(incompletePollEvery)
	}
}
