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
	process   string      // the run of mysqld that the rest is about
	held      gtidset.Set // what the server had executed or received when the gap was first seen
	left      gtidset.Set // the part of held that is not executed
	since     time.Time   // the first of the latest probes at which the applier did not work on held, or zero
	heldSince gtidset.Set // what the server had executed or received at that probe
}

// update records a probe, and returns its link with Skipped set and Applying cleared.
func (d *skipDetector) update(f *topology.Facts, at time.Time) *topology.Link {
	overtaken := f.Overtaken()
	if overtaken.Empty() {
		*d = skipDetector{}
		return f.Link
	}
	if f.Process != d.process || overtaken.Common(d.held).Empty() {
		*d = skipDetector{process: f.Process, held: f.Held()}
	}
	link := *f.Link
	switch left := d.held.Minus(f.Executed); {
	case !link.Applying.Common(d.held).Empty():
		d.since = time.Time{}
	case d.since.IsZero() || !left.Equal(d.left):
		d.left, d.since, d.heldSince = left, at, f.Held()
	case at.Sub(d.since) >= skippedAfter && !d.heldSince.Contains(f.Executed.Common(link.Received)):
		link.Skipped = overtaken.Common(left)
	}
	link.Applying = gtidset.Set{}
	return &link
}
