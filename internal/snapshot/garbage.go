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
	// expired has the keys of the manifests to remove. marked has the keys of the objects that kept snapshots refer to.
	expired []string
	marked  map[string]bool
	// logFrom is the time from which the binary log is kept, however old it is, because point-in-time restores start there.
	logFrom time.Time
	grace   time.Duration // how long an unfinished snapshot may write nothing before its data is garbage
	binlog  time.Duration // how long the binary log is kept
}

const (
	// drillRetention is how long drill reports are kept. The newest minDrillsKept stay regardless.
	drillRetention = 400 * 24 * time.Hour
	minDrillsKept  = 20
	// deadLeaseRetention is how long expired leases are kept, so that an operator can see them.
	deadLeaseRetention = 24 * time.Hour
	// clockSlack is the difference that is allowed between the clocks of the store and of the dump machine.
	clockSlack = 6 * time.Hour
)

// keepDataOf marks the objects that kept snapshot m refers to, so that they stay. If these are not known, it marks all that m wrote. If m
// is also incremental, it marks all earlier data since its full snapshot too. Data stays if its name or the store's clock speaks for it.
func (v sweepView) keepDataOf(m Manifest, objects []usedObject) {
	for _, o := range objects {
		v.marked[o.key] = true
	}
	if objects != nil {
		return
	}
	var written time.Time
	if at := slices.IndexFunc(v.entries, func(e object.Entry) bool { return e.Key == ManifestKey(v.product, m.ID) }); at >= 0 {
		written = v.entries[at].Modified
	}
	since := m.FullAt.Add(-clockSlack) // before all data if m does not say
	for _, e := range v.entries {
		area, rest := v.splitKey(e)
		if area != "data" {
			continue
		}
		id, _, _ := strings.Cut(rest, "/")
		earlier := id < m.ID || !e.Modified.After(written)
		beforeFull := id < since.UTC().Format(idTimeLayout) && e.Modified.Before(since)
		if id == m.ID || !m.Full && earlier && !beforeFull {
			v.marked[e.Key] = true
		}
	}
}

// expiredManifests returns the listing entries of the manifests that expire.
func (v sweepView) expiredManifests() []object.Entry {
	return slices.DeleteFunc(slices.Clone(v.entries), func(e object.Entry) bool { return !slices.Contains(v.expired, e.Key) })
}

// garbage returns the objects to remove besides manifests. These are unreferenced data (unless its snapshot wrote something within the
// grace period), old reports and leases, and old binary log segments. The last segment stays, because the next one continues it. Objects
// that this program did not write stay too.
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
