package retry

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	b := Backoff{First: time.Second, Max: 5 * time.Second}
	for failures, seconds := range map[int]time.Duration{0: 0, 1: 1, 2: 2, 3: 4, 4: 5, math.MaxInt: 5} {
		assert.Equal(t, seconds*time.Second, b.After(failures), failures)
	}
	assert.Equal(t, time.Second, Backoff{First: time.Minute, Max: time.Second}.After(1), "the limit wins")
}

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		assert.True(t, Sleep(ctx, time.Second))
		assert.Equal(t, time.Second, time.Since(began))
		assert.False(t, Sleep(ctx, time.Hour))
		assert.Equal(t, time.Minute, time.Since(began))
	})
}

func TestJitterStaysWithinTwentyPercent(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 100 {
		d := Jitter(time.Second)
		assert.InDelta(t, time.Second, d, float64(time.Second/5))
		seen[d] = true
	}
	assert.Greater(t, len(seen), 1)
	assert.Zero(t, Jitter(0))
}
