package watcher

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/failoverd/failoverd/internal/topology"
)

// probers runs one prober for each server of the inventory.
type probers struct {
	id   string
	dial func(topology.Server) Probe
	// changed is called with the product when the contact with one of its servers changed.
	changed func(product string)
	pace    *pace
	// firsts are the first looks that are asked for.
	firsts *semaphore.Weighted

	mu     sync.Mutex
	chains map[string]map[string]*prober // by product and server
	lacks  map[string]*lacks             // by product
	wg     sync.WaitGroup
}

// lacks tracks what each replica of a chain has not yet received from the master.
type lacks struct {
	chain topology.Chain
	topology.Backlogs
}

// prober is a running serverProber with the function that stops it.
type prober struct {
	*serverProber
	stop context.CancelFunc
}

func newProbers(id string, dial func(topology.Server) Probe, changed func(string)) *probers {
	return &probers{id: id, dial: dial, changed: changed, pace: &pace{}, firsts: semaphore.NewWeighted(firstsAtOnce),
		chains: map[string]map[string]*prober{}, lacks: map[string]*lacks{}}
}

// follow starts and stops probers, so that there is exactly one for each server of the chains.
func (s *probers) follow(ctx context.Context, chains []topology.Chain) {
	s.mu.Lock()
	defer s.mu.Unlock()
	wanted, started := map[string]bool{}, 0
	for _, chain := range chains {
		wanted[chain.Product] = true
		started = s.adapt(ctx, chain, started)
	}
	for product, running := range s.chains {
		if wanted[product] {
			continue
		}
		for _, prober := range running {
			prober.stop()
		}
		delete(s.chains, product)
		delete(s.lacks, product)
	}
}

// followOne starts and stops the probers of one chain after it has changed.
func (s *probers) followOne(ctx context.Context, chain topology.Chain) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.adapt(ctx, chain, 0)
}

// adapt starts and stops one chain's probers. started counts the new ones, to stagger them; it returns the new count. The caller
// holds mu.
func (s *probers) adapt(ctx context.Context, chain topology.Chain, started int) int {
	for name, prober := range s.chains[chain.Product] {
		server, ok := chain.Server(name)
		if !ok || server.Addr() != prober.server.Addr() || chain.Policy.ProbeEvery.Std() != prober.every {
			prober.stop()
			delete(s.chains[chain.Product], name)
		}
	}
	if s.lacks[chain.Product] == nil {
		s.lacks[chain.Product] = &lacks{}
	}
	s.lacks[chain.Product].chain = chain
	for _, server := range chain.Servers {
		if s.chains[chain.Product][server.Name] == nil {
			s.start(ctx, chain, server, time.Duration(started)*startEvery)
			started++
		}
		s.chains[chain.Product][server.Name].configure(ctx, chain, server)
	}
	return started
}

// configure adapts the prober to the server's current role. Only the current master gets heartbeat writes.
func (s *prober) configure(ctx context.Context, chain topology.Chain, server topology.Server) {
	every := chain.Policy.WriteProbe.Std()
	isMaster := server.Seat == topology.Master
	s.showLag(every > 0 && !isMaster)
	if !isMaster {
		every = 0
	}
	s.beatEvery(ctx, every)
}

// startEvery is the delay between the first connections to two new servers. Each costs as much as a hundred pings, and hundreds at once
// would make the leader lose its leadership.
const startEvery = 8 * time.Millisecond

// firstsAtOnce limits how many new chains are probed on demand at the same time. The leader asks for all new chains at once.
const firstsAtOnce = 8

func (s *probers) start(ctx context.Context, chain topology.Chain, server topology.Server, after time.Duration) {
	product := chain.Product
	ctx, stop := context.WithCancel(ctx)
	one := newServerProber(s.id, server, s.dial(server), chain.Policy.ProbeEvery.Std(), func() { s.changed(product) })
	one.pace, one.after = s.pace, after
	if s.chains[product] == nil {
		s.chains[product] = map[string]*prober{}
	}
	s.chains[product][server.Name] = &prober{one, stop}
	s.wg.Add(1)
	go func() {
		defer s.wg.Done()
		one.run(ctx)
	}()
}

// wait returns when all probers have ended.
func (s *probers) wait() { s.wg.Wait() }

// servers returns the number of servers that are probed.
func (s *probers) servers() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, running := range s.chains {
		n += len(running)
	}
	return n
}

func (s *probers) of(product string) []*prober {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]*prober, 0, len(s.chains[product]))
	for _, prober := range s.chains[product] {
		out = append(out, prober)
	}
	return out
}

// facts returns this watcher's latest probe result for a server, or nil.
func (s *probers) facts(product, server string) *topology.Facts {
	s.mu.Lock()
	prober := s.chains[product][server]
	s.mu.Unlock()
	if prober == nil {
		return nil
	}
	prober.mu.Lock()
	defer prober.mu.Unlock()
	return prober.seen.facts
}

// view returns this watcher's view of a chain. With look, it probes the servers first.
func (s *probers) view(ctx context.Context, product string, look bool) topology.View {
	all := s.of(product)
	if look {
		s.look(ctx, all)
	}
	v := topology.View{Watcher: s.id, Product: product, Sightings: map[string]topology.Sighting{}}
	for _, prober := range all {
		if sighting := prober.sighting(); sighting.Contact != "" { // else it was not asked yet, which is no sign of life
			v.Sightings[sighting.Server] = sighting
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.lacks[product]; l != nil {
		l.Heed(l.chain, v, time.Now())
	}
	return v
}

// look probes the given servers at once, and waits up to AskTimeout for the results.
func (s *probers) look(ctx context.Context, all []*prober) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	if slices.ContainsFunc(all, func(p *prober) bool { return p.isNew() }) {
		turn, cancel := context.WithTimeout(ctx, AskTimeout/2) // later there would be no time for an answer
		defer cancel()
		if s.firsts.Acquire(turn, 1) != nil {
			return
		}
		defer s.firsts.Release(1)
	}
	var wg sync.WaitGroup
	for _, prober := range all {
		wg.Go(func() { prober.ask(ctx) })
	}
	wg.Wait()
}

// AskTimeout limits the wait for on-demand probes of a chain. The results that have arrived by then are used.
const AskTimeout = 400 * time.Millisecond
