package apitest

import "time"

// Pass lets time go by on the Clock.
func (b *Backend) Pass(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.Clock = b.Clock.Add(d)
}
