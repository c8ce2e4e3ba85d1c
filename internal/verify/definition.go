package verify

import (
	"cmp"
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
)

// definitionProbes and probeInterval limit how often a table definition that differs is read again, because a missing table cannot be
// locked. A difference counts if the master committed nothing meanwhile, or if neither side changes for over a second, the resolution of
// MySQL's table creation time.
const (
	definitionProbes = 15
	probeInterval    = 100 * time.Millisecond
)

// compareDefinition returns how the replica's definition differs, nil when it does not.
func (c *Comparison) compareDefinition(ctx context.Context, r *Replica, t Table) (*journal.TableFinding, error) {
	var first Table
	for look := 1; ; look++ {
		before, err := c.Master.Position(ctx)
		if err = cmp.Or(err, c.catchUp(ctx, r)); err != nil {
			return nil, err
		}
		has, err := c.describe(ctx, r.server, t.Name)
		f := t.diff(has)
		if err != nil || f == nil {
			return nil, err
		}
		if look == 1 {
			first = has
		}
		master, err := c.describe(ctx, c.Master, t.Name)
		if err != nil || !t.unchanged(master) || !first.unchanged(has) {
			return nil, cmp.Or(err, errAltered)
		}
		after, err := c.Master.Position(ctx)
		if err != nil {
			return nil, err
		}
		// The second look leaves time for a statement that has its GTID and waits for an acknowledgement.
		if look == definitionProbes || look > 1 && after.Equal(before) {
			return f, nil
		}
		retry.Sleep(ctx, probeInterval)
	}
}
