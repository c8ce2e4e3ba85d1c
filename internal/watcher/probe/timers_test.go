package probe

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestTimersAreSharedAndNeverFireEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m sharedTimers
		var all sync.WaitGroup
		timers := map[context.Context]bool{}
		for range 1000 {
			time.Sleep(timerGranularity / 100)
			due, ctx := time.Now().Add(PingDeadline), m.after(PingDeadline)
			timers[ctx] = true
			all.Go(func() {
				<-ctx.Done()
				assert.WithinRange(t, time.Now(), due, due.Add(timerGranularity))
				assert.ErrorIs(t, ctx.Err(), context.DeadlineExceeded, "which is how a probe tells silence")
			})
		}
		all.Wait()
		synctest.Wait()
		assert.Len(t, timers, 11)
		assert.Empty(t, m.pending)
	})
}
