package watcher

import (
	"context"
	"sync"
	"time"
)

// sharedTimers lets callers with nearly equal deadlines share one timer. Otherwise thousands of servers would each set two for every ping.
type sharedTimers struct {
	mu     sync.Mutex
	first  time.Time                         // when the first timer was requested
	coming map[time.Duration]context.Context // the pending timers, by deadline as an offset from first
}

// after returns a shared context that ends d from now, or up to timerGranularity later.
func (m *sharedTimers) after(d time.Duration) context.Context {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.coming == nil {
		m.first, m.coming = time.Now(), map[time.Duration]context.Context{}
	}
	at := (time.Since(m.first) + d + timerGranularity - 1).Truncate(timerGranularity)
	if shared := m.coming[at]; shared != nil {
		return shared
	}
	shared, cancel := context.WithDeadline(context.Background(), m.first.Add(at))
	m.coming[at] = shared
	context.AfterFunc(shared, func() {
		cancel()
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.coming, at)
	})
	return shared
}
