package control

import (
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// stopNoticeTTL is how long a server gets no new role after it was allowed to shut down. The limit matters if it keeps running.
	stopNoticeTTL = 10 * time.Second
	// stopGracePeriod is how long such a server may take to stop answering.
	stopGracePeriod = 2 * time.Second
)

// Stops tracks the servers that have announced a shutdown of mysqld, and lets those of one product hand over their roles one at a time.
type Stops struct {
	clock requests.Clock

	mu        sync.Mutex
	byProduct map[string]*productStops
	changed   chan struct{} // closed when a server has finished handing over its roles
}

// productStops tracks the announced mysqld shutdowns of one product.
type productStops struct {
	busy     bool // true while a server is handing over its roles
	byServer map[string]stopNotice
}

// stopNotice records that one mysqld process has announced its shutdown.
type stopNotice struct {
	process  string    // identifies this run of mysqld
	answered time.Time // zero while the server waits for the answer
}

// newStops returns an empty registry of announced mysqld shutdowns.
func newStops(clock requests.Clock) *Stops {
	return &Stops{clock: clock, byProduct: map[string]*productStops{}, changed: make(chan struct{})}
}

// Stopping returns the product's servers whose mysqld is about to stop. The map gives the ID of that mysqld process, by server name.
func (s *Stops) Stopping(product string) map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var processes map[string]string
	if of := s.byProduct[product]; of != nil {
		for name, stop := range of.byServer {
			if !stop.answered.IsZero() && s.clock.Now().Sub(stop.answered) >= stopNoticeTTL {
				delete(of.byServer, name)
				continue
			}
			if processes == nil {
				processes = map[string]string{}
			}
			processes[name] = stop.process
		}
	}
	return processes
}

// announce records that a server's mysqld (process is its ID) is about to stop. It waits up to timeout until no other server of the product
// is handing over its roles; alone is false after a timeout. Either way, call answered after replying to the server.
func (s *Stops) announce(ctx context.Context, product, server, process string, timeout time.Duration) (alone bool, answered func()) {
	s.mu.Lock()
	of := s.byProduct[product]
	if of == nil {
		of = &productStops{byServer: map[string]stopNotice{}}
		s.byProduct[product] = of
	}
	of.byServer[server] = stopNotice{process: process}
	s.mu.Unlock()
	s.clock.Await(ctx, timeout, func() (bool, <-chan struct{}) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !of.busy {
			of.busy, alone = true, true
		}
		return alone, s.changed
	})
	return alone, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		of.byServer[server] = stopNotice{process: process, answered: s.clock.Now()}
		of.busy = of.busy && !alone
		close(s.changed)
		s.changed = make(chan struct{})
	}
}

// anyStillStopping reports whether a server other than except was just allowed to stop and still answers. A plan that relied on such a
// server would fail.
func (s *Stops) anyStillStopping(p *topology.Assessment, except string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, stop := range s.byProduct[p.Chain.Product].byServer {
		if name != except && !stop.answered.IsZero() && s.clock.Now().Sub(stop.answered) < stopGracePeriod && p.IsStopping(name) && p.Up(name) {
			return true
		}
	}
	return false
}
