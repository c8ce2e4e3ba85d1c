package requests

import (
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

// A patrol visits each product every patrolEvery, and at a large fleet one every minPatrolGap.
const (
	patrolEvery  = 5 * time.Second
	minPatrolGap = 50 * time.Millisecond
)

// PatrolInterval returns the time between two visits of one product, in a fleet of so many.
func PatrolInterval(fleet int) time.Duration {
	return max(patrolEvery, time.Duration(fleet)*minPatrolGap)
}

// Patrol calls visit again and again with what the watchers see of each product, until term ends. Visits run side by side.
func (r Runner) Patrol(term context.Context, visit func(*topology.Assessment)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for due := time.Now(); retry.Sleep(term, time.Until(due.Add(patrolEvery))); {
		due = time.Now()
		for _, product := range r.Watcher.State().Names() {
			wg.Go(func() {
				if live, err := r.Watcher.Live(term, product, false); err == nil {
					visit(live.Case.Assess())
				}
			})
			if !retry.Sleep(term, minPatrolGap) {
				return
			}
		}
	}
}
