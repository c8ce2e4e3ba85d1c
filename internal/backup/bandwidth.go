package backup

import (
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

const (
	// minSampleBytes is how many bytes must be written to measure a store's bandwidth.
	minSampleBytes = 1 << 20
	// A store has low bandwidth once writes have waited lowBandwidthWait, while it takes less than lowBandwidthRate bytes a second and
	// another store takes lowBandwidthFactor times as many.
	lowBandwidthWait   = 10 * time.Second
	lowBandwidthRate   = 10 << 20
	lowBandwidthFactor = 4
)

// bandwidths maps the name of a store to the write speed that its last snapshot or copy measured.
type bandwidths map[string]bandwidth

// bandwidth is the measured write speed of one store.
type bandwidth struct {
	rate float64 // bytes a second
	low  bool    // writes waited long, at a rate below lowBandwidthRate
}

// isMuchSlower reports whether a store is so much slower than another that a snapshot should go there first, and be copied.
func (b bandwidths) isMuchSlower(store string) bool {
	for _, other := range b {
		if b[store].low && other.rate >= lowBandwidthFactor*b[store].rate {
			return true
		}
	}
	return false
}

// recordBandwidth records the write speed that was observed at a store.
func (c *Runner) recordBandwidth(name string, store *object.Observed) {
	bytes, busy := store.Written()
	if bytes < minSampleBytes || store.WriteFailed() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bandwidths == nil {
		c.bandwidths = bandwidths{}
	}
	rate := float64(bytes) / max(busy, time.Millisecond).Seconds()
	c.bandwidths[name] = bandwidth{rate: rate, low: rate < lowBandwidthRate && (busy >= lowBandwidthWait || c.bandwidths[name].low)}
}
