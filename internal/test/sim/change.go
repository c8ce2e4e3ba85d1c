package sim

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Change implements reach.Server.
func (c *control) Change(ctx context.Context, set gtidset.Set) (what string, err error) {
	err = c.call(ctx, "read errant transactions", controlTimeout, func(r *request) {
		what = c.s.change(set)
		r.reply(nil)
	})
	return what, err
}

// change names the first transaction of the set that has content, or is not in the log.
func (s *server) change(set gtidset.Set) string {
	if gone := set.Minus(s.logged.gtids(s.purged)); !gone.Empty() {
		return fmt.Sprintf("%s is not in its binary log any more", gone)
	}
	for _, t := range s.binlog {
		if gtid := gtidset.Span(uuids[t.origin], int64(t.n), int64(t.n)); t.write != noContent && set.Contains(gtid) {
			return gtid.String()
		}
	}
	return ""
}
