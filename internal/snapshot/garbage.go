package snapshot

import (
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// sweepView holds all inputs for deciding which objects of a store are garbage. All times are by the store's clock.
type sweepView struct {
	product string
	entries []object.Entry
	now     time.Time
	// expired are the keys of manifests that go, marked those of objects that what is
	// kept refers to.
	expired []string
	marked  map[string]bool
	// logFrom is as in Retained: the binary log from then on stays, however old it is.
	logFrom time.Time
	grace   time.Duration
	binlog  time.Duration
}

const (
	// drillRetention is how long drill reports are kept. The newest minDrillsKept stay regardless.
	drillRetention = 400 * 24 * time.Hour
	minDrillsKept  = 20
	// deadLeaseRetention is how long dead leases are left for persons to see.
	deadLeaseRetention = 24 * time.Hour
	// clockSlack is the difference that is allowed between the clocks of the store and of the dump machine.
	clockSlack = 6 * time.Hour
)

// expiredManifests returns the listing entries of the manifests that expire.
func (v sweepView) expiredManifests() []object.Entry {
	return slices.DeleteFunc(slices.Clone(v.entries), func(e object.Entry) bool { return !slices.Contains(v.expired, e.Key) })
}

// garbage returns the objects to remove besides manifests: data that no kept snapshot refers to, unless its snapshot wrote something
// within the grace period; old binary log segments, but never the last, which the next continues; and old reports and leases. Other
// objects were not made by this program, and stay.
func (v sweepView) garbage() []object.Entry {
	latest := map[string]time.Time{} // that anything of a snapshot was written
	drills, last := 0, ""            // the last segment
	for _, e := range v.entries {
		area, rest := v.splitKey(e)
		switch area {
		case "data":
			id, _, _ := strings.Cut(rest, "/")
			if e.Modified.After(latest[id]) {
				latest[id] = e.Modified
			}
		case "binlog":
			last = e.Key
		case "drills":
			drills++
		}
	}
	var garbage []object.Entry
	needed := false // this segment of the binary log, and so all after it
	for _, e := range v.entries {
		area, rest := v.splitKey(e)
		age := v.now.Sub(e.Modified)
		goes := false
		switch area {
		case "data":
			id, _, _ := strings.Cut(rest, "/")
			goes = !v.marked[e.Key] && v.now.Sub(latest[id]) >= v.grace
		case "binlog":
			needed = needed || age < v.binlog || !e.Modified.Before(v.logFrom.Add(-clockSlack)) || e.Key == last
			goes = !needed
		case "drills": // their names sort by time
			if goes = age >= drillRetention && drills > minDrillsKept; goes {
				drills--
			}
		case "damaged":
			goes = !slices.ContainsFunc(v.entries, func(m object.Entry) bool { return m.Key == ManifestKey(v.product, rest) })
		case "leases":
			goes = age >= deadLeaseRetention
		}
		if goes {
			garbage = append(garbage, e)
		}
	}
	return garbage
}

// splitKey splits an object's key, after the product's prefix, into its first directory and the remainder.
func (v sweepView) splitKey(e object.Entry) (area, rest string) {
	area, rest, _ = strings.Cut(strings.TrimPrefix(e.Key, Prefix(v.product)), "/")
	return area, rest
}
