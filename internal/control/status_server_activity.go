package control

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/memo"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// ActivityFunc reads a server's statements and transactions that have been running for at least the given duration (long).
type ActivityFunc func(ctx context.Context, server topology.Server, long time.Duration) (topology.Activity, error)

// longSessionThreshold is how long a statement or transaction must have run to be listed in a server's details.
const longSessionThreshold = 2 * time.Second

// newActivityCache returns the cache of servers' long-running sessions, shared by all API callers. After a read times out, the cache
// retries only much later, because that read may have left its connection open at the server.
func newActivityCache() *memo.Cache[topology.Activity] {
	return &memo.Cache[topology.Activity]{Every: 2 * time.Second, Retry: 30 * time.Second, Timeout: 3 * time.Second, Wait: time.Second}
}

// whyNotReadActivity returns why failoverd must not open another connection now to list the server's long sessions, or "" if it may. facts
// is the server's latest probe result, and open the plan in progress or nil.
func whyNotReadActivity(d api.ServerDetails, facts *topology.Facts, open *promote.Progress) string {
	switch {
	case !d.Server.Up:
		return "the server does not answer"
	case d.Probe == nil || !d.Probe.Current:
		return "the server has not answered a status probe lately"
	case open != nil && open.Plan.Kind.Promotes():
		return "the master is being changed"
	case facts.LoginsHeldBy != "":
		return "logins wait for " + facts.LoginsHeldBy
	case facts.ConnectionsFull:
		return "max_connections is used up"
	}
	return ""
}

// longSessions returns a server's long-running statements and transactions. If whyNot, a reason not to connect, is set, it returns the
// cached ones without a query.
func (s *Service) longSessions(ctx context.Context, server topology.Server, whyNot string) api.ActivityReading {
	if s.readActivity == nil {
		whyNot = "this watcher has no connection for that"
	}
	var reading memo.Reading[topology.Activity]
	if whyNot != "" {
		reading = s.activity.Last(server.Addr())
	} else {
		reading = s.activity.Get(ctx, server.Addr(), func(ctx context.Context) (topology.Activity, error) {
			return s.readActivity(ctx, server, longSessionThreshold)
		})
	}
	out := api.ActivityReading{Activity: reading.Value, LongMs: longSessionThreshold.Milliseconds(), Problem: whyNot}
	if out.Sessions == nil {
		out.Sessions = []topology.LongSession{}
	}
	if !reading.At.IsZero() {
		out.AgeMs = new(time.Since(reading.At).Milliseconds())
	}
	if whyNot == "" && reading.Err != nil {
		out.Problem = reading.Err.Error()
	}
	return out
}
