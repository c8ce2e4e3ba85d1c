package memo

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func newCache() *Cache[int32] {
	return &Cache[int32]{Every: 2 * time.Second, Retry: 30 * time.Second, Timeout: 3 * time.Second, Wait: time.Second}
}

func TestCacheSharesOneReadAmongCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCache()
		var reads atomic.Int32
		read := func(context.Context) (int32, error) {
			time.Sleep(100 * time.Millisecond)
			return reads.Add(1), nil
		}
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() { assert.EqualValues(t, 1, c.Get(t.Context(), "a", read).Value) })
		}
		all.Wait()
		time.Sleep(time.Minute)
		assert.EqualValues(t, 1, reads.Load(), "nobody asked")
		assert.EqualValues(t, 2, c.Get(t.Context(), "a", read).Value, "an old result is worth a wait")

		time.Sleep(2 * idleTimeout)
		c.Get(t.Context(), "b", read)
		assert.Zero(t, c.Last("a"))
	})
}

func TestHangingReadBlocksNoCallerAndIsRetriedAfterPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCache()
		first := c.Get(t.Context(), "a", func(context.Context) (int32, error) { return 7, nil })
		var reads atomic.Int32
		hang := func(ctx context.Context) (int32, error) {
			reads.Add(1)
			<-ctx.Done()
			return 0, ctx.Err()
		}
		for range 30 {
			time.Sleep(time.Second)
			c.Get(t.Context(), "a", hang)
		}
		assert.Equal(t, 30*time.Second, time.Since(first.At))
		assert.EqualValues(t, 1, reads.Load())
		assert.Equal(t, Reading[int32]{Value: 7, At: first.At, Err: context.DeadlineExceeded}, c.Last("a"))

		began := time.Now()
		assert.Zero(t, c.Get(t.Context(), "b", hang))
		assert.Equal(t, c.Wait, time.Since(began))
		time.Sleep(c.Timeout)
	})
}
