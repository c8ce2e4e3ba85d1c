package backup

import (
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

const (
	// leastSample is how many bytes must be written to tell a store's bandwidth.
	leastSample = 1 << 20
	// A store has low bandwidth once writes have waited narrowWait, while it takes less than narrowRate bytes a second and
	// another store takes narrowFactor times as many.
	narrowWait   = 10 * time.Second
	narrowRate   = 10 << 20
	narrowFactor = 4
)

// bandwidths maps the name of a store to the write speed that its last snapshot or copy measured.
type bandwidths map[string]bandwidth

// bandwidth is the measured write speed of one store.
type bandwidth struct {
	rate float64 // bytes a second
	low  bool
}

// isNarrow reports whether a store is so much slower than another that a snapshot should go there first, and be copied.
func (b bandwidths) isNarrow(store string) bool {
	for _, other := range b {
		if b[store].low && other.rate >= narrowFactor*b[store].rate {
			return true
		}
	}
	return false
}

// noteBandwidth records the write speed that was observed at a store.
func (c *Runner) noteBandwidth(name string, store *object.Observed) {
	bytes, busy := store.Written()
	if bytes < leastSample || store.WriteFailed() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bandwidths == nil {
		c.bandwidths = bandwidths{}
	}
	rate := float64(bytes) / max(busy, time.Millisecond).Seconds()
	c.bandwidths[name] = bandwidth{rate: rate, low: rate < narrowRate && (busy >= narrowWait || c.bandwidths[name].low)}
}
