package sessions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/memo"
	"github.com/failoverd/failoverd/internal/topology"
)

// ReadFunc reads a server's statements and transactions that have been running for at least the duration long.
type ReadFunc func(ctx context.Context, server topology.Server, long time.Duration) (topology.Activity, error)

const (
	// longSession is how long a statement or transaction must have run to be listed.
	longSession = 2 * time.Second
	// maxFactsAge is the age of a server's latest status probe above which its session is left to the probes.
	maxFactsAge = 5 * time.Second
)

// Service has the latest readings, which all callers share. It is safe for concurrent use.
type Service struct {
	runner requests.Runner
	read   ReadFunc
	open   func(topology.Server) (Ender, error)
	cache  memo.Cache[topology.Activity]
}

// New returns the service. open returns the leader's sessions at a server. Without read, nothing is known.
func New(runner requests.Runner, read ReadFunc, open func(topology.Server) (Ender, error)) *Service {
	return &Service{runner: runner, read: read, open: open,
		cache: memo.Cache[topology.Activity]{Every: 2 * time.Second, Retry: 10 * time.Second, Timeout: 3 * time.Second, Wait: time.Second}}
}

// Of returns the sessions of one server. If it is not to be asked now, that is the last reading, with the reason.
func (s *Service) Of(ctx context.Context, seen *topology.Assessment, server topology.Server) api.ActivityReading {
	out := api.ActivityReading{LongMs: longSession.Milliseconds()}
	reading := s.cache.Last(server.Addr())
	switch facts, age := seen.LastFacts(server.Name); {
	case s.read == nil:
		out.Problem = "this watcher has no connection for that"
	case !seen.Alive(server.Name):
		out.Problem = "the server does not answer"
	case facts == nil || age > maxFactsAge:
		out.Problem = "the server has not answered a status probe lately"
	case s.runner.Promotes(seen.Chain.Product) && !seen.AtLongTransaction(server.Name):
		out.Problem = "the master is being changed"
	default:
		reading = s.cache.Get(ctx, server.Addr(), func(ctx context.Context) (topology.Activity, error) {
			return s.read(ctx, server, longSession)
		})
		if reading.Err != nil {
			out.Problem = reading.Err.Error()
		}
	}
	if out.Activity = reading.Value; out.Sessions == nil {
		out.Sessions = []topology.LongSession{}
	}
	if !reading.At.IsZero() {
		out.AgeMs = new(time.Since(reading.At).Milliseconds())
	}
	return out
}

// List returns the sessions of all servers of a product.
func (s *Service) List(ctx context.Context, product string) ([]api.ServerSessions, error) {
	live, err := s.runner.Watcher.Live(ctx, product, false)
	if err != nil {
		return nil, err
	}
	all := make([]api.ServerSessions, len(live.Case.Chain.Servers))
	var wg sync.WaitGroup
	for i, server := range live.Case.Chain.Servers {
		wg.Go(func() {
			all[i] = api.ServerSessions{Server: server.Name, ActivityReading: s.Of(ctx, live.Case.Assess(), server)}
		})
	}
	wg.Wait()
	return all, nil
}

// watched returns the servers whose sessions may explain a problem: the master, and the replicas that do not get on.
func watched(seen *topology.Assessment) []topology.Server {
	return slices.DeleteFunc(slices.Clone(seen.Chain.Servers), func(s topology.Server) bool {
		facts, _ := seen.Facts(s.Name)
		return facts == nil || !seen.Up(s.Name) || s.Seat != topology.Master && (facts.Link == nil || !facts.Link.Standstill)
	})
}

// Recent returns the readings that are still true enough, by server. fleet is the number of products. It asks a server only if its
// connections have just run out.
func (s *Service) Recent(seen *topology.Assessment, fleet int) map[string]topology.Activity {
	all := map[string]topology.Activity{}
	for _, server := range watched(seen) {
		if facts, _ := seen.Facts(server.Name); facts.ConnectionsFull {
			soon, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
			s.Of(soon, seen, server)
			cancel()
		}
		if last := s.cache.Last(server.Addr()); time.Since(last.At) < 3*requests.PatrolInterval(fleet) {
			all[server.Name] = last.Value
		}
	}
	return all
}

// Observe is the leader's loop that keeps the readings recent. It runs until term ends.
func (s *Service) Observe(term context.Context) {
	s.runner.Patrol(term, func(seen *topology.Assessment) {
		for _, server := range watched(seen) {
			s.Of(term, seen, server)
		}
	})
}
