package probe

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// skippedAfter is how long no applier thread may have had a transaction before it counts as skipped.
const skippedAfter = 5 * time.Second

// skipDetector finds the transactions of a relay log that its applier has skipped, as it does with those of its own server_id. MySQL
// still lists them as received.
//
// A gap in gtid_executed is no proof: workers may commit out of order, and a DBA may commit a later GTID by hand. But a running applier
// always works on the oldest part of its relay log. So a part is skipped if no thread has any of it, and later arrivals were executed.
type skipDetector struct {
	held  gtidset.Set // what the server had executed or received when the gap was first seen
	left  gtidset.Set // the part of held that is not executed
	since time.Time   // when the applier last worked on held
}

// update records a probe, and returns its link with Skipped set and Applying cleared.
func (d *skipDetector) update(f *topology.Facts, at time.Time) *topology.Link {
	overtaken := f.Overtaken()
	if overtaken.Empty() {
		*d = skipDetector{}
		return f.Link
	}
	if overtaken.Common(d.held).Empty() {
		*d = skipDetector{held: f.Held()}
	}
	link := *f.Link
	if left := d.held.Minus(f.Executed); !left.Equal(d.left) || !link.Applying.Common(d.held).Empty() {
		d.left, d.since = left, at
	}
	if at.Sub(d.since) >= skippedAfter && !d.held.Contains(f.Executed.Common(link.Received)) {
		link.Skipped = overtaken.Common(d.left)
	}
	link.Applying = gtidset.Set{}
	return &link
}
