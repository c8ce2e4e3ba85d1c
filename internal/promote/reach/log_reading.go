package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// logReadings combines what several binary logs show of the same transactions. One log may show what a filter has emptied in another.
type logReadings []logReading

// logReading is what one server's binary log shows.
type logReading struct {
	server   topology.Server
	facts    topology.Facts
	shown    gtidset.Set
	filtered topology.FilteredLogError // the rest of what was read
}

// read describes the first data change that the server's log shows in set, or returns "". info and facts are of that server.
func (all *logReadings) read(ctx context.Context, server Server, info topology.Server, facts topology.Facts,
	set gtidset.Set) (string, error) {
	r := logReading{server: info, facts: facts, shown: set}
	what, err := server.Change(ctx, set)
	if filtered, is := errors.AsType[*topology.FilteredLogError](err); is {
		r.filtered, r.shown, err = *filtered, set.Minus(filtered.Set), nil
	}
	*all = append(*all, r)
	return what, err
}

// hidden describes transactions whose content no log has shown, or returns "". A retired GTID stays hidden: it may have been used twice.
func (all logReadings) hidden(retired gtidset.Set) string {
	for _, r := range all {
		for _, other := range all {
			r.filtered.Set = r.filtered.Set.Minus(other.provesFor(r.server).Minus(retired))
		}
		if !r.filtered.Set.Empty() {
			return fmt.Sprintf("%s has %v", r.server.Name, &r.filtered)
		}
	}
	return ""
}

// provesFor returns the transactions that this log proves harmless at a filtered server. A replica of that server got them emptied, and so
// did a former replica, which is doubted for it. Those prove only their own.
func (r logReading) provesFor(filtered topology.Server) gtidset.Set {
	if r.server.Doubt != nil || r.facts.Link != nil && r.facts.Link.SourceAddr == filtered.Addr() {
		return r.shown.OfServer(r.facts.UUID)
	}
	return r.shown
}

// changeAt describes the first transaction of set that this server's log does not prove harmless, or returns "".
func changeAt(ctx context.Context, server Server, set gtidset.Set) (string, error) {
	what, err := server.Change(ctx, set)
	if filtered, is := errors.AsType[*topology.FilteredLogError](err); is {
		return cmp.Or(what, filtered.Error()), nil
	}
	return what, err
}
