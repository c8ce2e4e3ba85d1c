package reach

import (
	"cmp"
	"context"
	"errors"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// logReading combines what several binary logs show of the same transactions. If a filter may have emptied a transaction, only the log of
// the server that wrote it can clear it: the replicas of a filtered server have it empty too.
type logReading struct {
	filtered []topology.FilteredLogError
	atOrigin gtidset.Set // the transactions that were read at the server that wrote them
}

// read describes the first data change that the log of the server with this UUID shows in set, or returns "".
func (r *logReading) read(ctx context.Context, server Server, uuid string, set gtidset.Set) (string, error) {
	what, err := server.Change(ctx, set)
	if filtered, is := errors.AsType[*topology.FilteredLogError](err); is {
		r.filtered, err = append(r.filtered, *filtered), nil
	}
	r.atOrigin = r.atOrigin.Union(set.OfServer(uuid))
	return what, err
}

// hidden describes transactions whose content no log has shown, or returns "". A retired GTID stays hidden: it may have been used twice.
func (r *logReading) hidden(retired gtidset.Set) string {
	for _, f := range r.filtered {
		if f.Set = f.Set.Minus(r.atOrigin.Minus(retired)); !f.Set.Empty() {
			return f.Error()
		}
	}
	return ""
}

// changeAt describes the first transaction of set that this server's log does not prove harmless, or returns "".
func changeAt(ctx context.Context, server Server, set gtidset.Set) (string, error) {
	var r logReading
	what, err := r.read(ctx, server, "", set)
	return cmp.Or(what, r.hidden(gtidset.Set{})), err
}
