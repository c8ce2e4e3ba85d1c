package probe

import (
	"context"
	"sync"
	"time"
)

// sharedTimers lets callers with nearly equal deadlines share one timer. Otherwise thousands of servers would each set two for every ping.
type sharedTimers struct {
	mu      sync.Mutex
	first   time.Time                         // when the first timer was requested
	pending map[time.Duration]context.Context // the pending timers, by deadline as an offset from first
}

// after returns a shared context that ends d from now, or up to timerGranularity later.
func (m *sharedTimers) after(d time.Duration) context.Context {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pending == nil {
		m.first, m.pending = time.Now(), map[time.Duration]context.Context{}
	}
	at := (time.Since(m.first) + d + timerGranularity - 1).Truncate(timerGranularity)
	if shared := m.pending[at]; shared != nil {
		return shared
	}
	shared, cancel := context.WithDeadline(context.Background(), m.first.Add(at))
	m.pending[at] = shared
	context.AfterFunc(shared, func() {
		cancel()
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.pending, at)
	})
	return shared
}
