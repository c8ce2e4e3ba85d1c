package snapshot

import (
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// Usage is what a product's backups take in one store, in bytes. Noncurrent versions of objects are not counted.
type Usage struct {
	Snapshots, Bases, Log int64
	// LastDay and LastWeek are the parts of all that which were written in those periods.
	LastDay, LastWeek int64
}

// Total returns the size of all objects.
func (u Usage) Total() int64 { return u.Snapshots + u.Bases + u.Log }

// UsageOf adds up the listing of a product's prefix.
func UsageOf(product string, entries []object.Entry, now time.Time) (u Usage) {
	const day = 24 * time.Hour
	for _, e := range entries {
		switch {
		case strings.HasPrefix(e.Key, Prefix(product)+"binlog/"):
			u.Log += e.Size
		case strings.HasPrefix(e.Key, Prefix(product)+"data/") && !IsShareable(e.Key):
			u.Bases += e.Size
		default:
			u.Snapshots += e.Size
		}
		if now.Sub(e.Modified) < day {
			u.LastDay += e.Size
		}
		if now.Sub(e.Modified) < 7*day {
			u.LastWeek += e.Size
		}
	}
	return u
}
