package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Service compares replicas' data with their master's. It runs on the leader of the watchers, with at most one comparison for each product.
type Service struct {
	Watcher Watcher
	// Open returns a client for a server, without connecting yet.
	Open   func(topology.Server) Server
	Logger hclog.Logger

	mu   sync.Mutex
	runs map[string]*run // by product; nil while this watcher does not lead
	wg   sync.WaitGroup
}

// Watcher is the leading failoverd node, as a Service needs it: its state, its view of the servers, and its journal.
type Watcher interface {
	State() *journal.State
	// Case returns what the watchers see of a product's servers. If look is true, they probe the servers first.
	Case(ctx context.Context, product string, look bool) (topology.Case, error)
	// Propose commits a command to the journal. plan is the ID of the plan that the command starts, if any.
	Propose(ctx context.Context, c journal.Command) (plan uint64, err error)
}

// Request asks to compare replicas with their master. A zero Load or Timeout means the default.
type Request struct {
	Actor, Via string        // who asked, and through which interface
	Load       int           // the percentage of the time that is spent reading rows
	Timeout    time.Duration // how long a replica that is behind may apply nothing, and a busy table is retried
	Only       *journal.Part // nil to compare everything

	resumes *journal.VerifyCheckpoint
}

// The defaults for the percentage of the time that a comparison spends reading, and for how long a replica may take to catch up.
const (
	DefaultLoad    = 50
	DefaultTimeout = time.Minute
)

// unattendedPatience replaces the timeout for a replica if nobody has named one. It may be repeating a long ALTER.
const unattendedPatience = time.Hour

// Running is a comparison under way.
type Running struct {
	Began time.Time `json:"began"`
	Actor string    `json:"actor"`
	// Only is nil if everything is compared.
	Only *journal.Part `json:"only,omitempty"`
	Progress
}

// ErrNotLeading is returned unless Service.Run is running, which it does only on the leader of failoverd's watchers.
var ErrNotLeading = errors.New("this watcher does not lead")

// Run starts the comparisons that are due, and ends all when ctx ends.
func (s *Service) Run(ctx context.Context) {
	s.mu.Lock()
	s.runs = map[string]*run{}
	s.resumeAll(ctx)
	s.mu.Unlock()
	s.wg.Go(func() { s.watchLoads(ctx) })
	for retry.Sleep(ctx, scheduleEvery); ctx.Err() == nil; retry.Sleep(ctx, scheduleEvery) {
		s.noteFurtherCauses(ctx)
		waiting := s.waitingReplicas(ctx)
		s.mu.Lock()
		for product, r := range s.runs {
			if r.startsOver(waiting[product], time.Now()) {
				r.stop(errStartsOver)
			}
		}
		if len(s.runs) == 0 { // products may share hosts
			if p := nextDueProduct(s.Watcher.State(), waiting, time.Now()); p != nil {
				s.start(ctx, p.Chain, Request{Actor: scheduler})
			}
		}
		s.mu.Unlock()
	}
	s.mu.Lock()
	for _, r := range s.runs {
		r.stop(ErrNotLeading)
	}
	s.runs = nil
	s.mu.Unlock()
	s.wg.Wait()
}

// waitingReplicas returns each product's replicas that await a comparison, and replicate.
func (s *Service) waitingReplicas(ctx context.Context) map[string][]topology.Server {
	waiting := map[string][]topology.Server{}
	for name, p := range s.Watcher.State().Products {
		if !slices.ContainsFunc(p.Chain.Servers, topology.Server.AwaitsComparison) {
			continue
		}
		if c, err := s.Watcher.Case(ctx, name, false); err == nil { // else the product was removed, or the leadership has ended
			waiting[name] = readyReplicas(c.Assess())
		}
	}
	return waiting
}

// readyReplicas returns the replicas that await a comparison, and replicate.
func readyReplicas(seen *topology.Assessment) []topology.Server {
	return slices.DeleteFunc(seen.Uncompared(), func(s topology.Server) bool {
		f, _ := seen.Facts(s.Name)
		return f == nil || f.Link == nil || f.Link.IO != topology.On || f.Link.SQL != topology.On
	})
}

// Start begins a comparison of the product's replicas with its master, which continues after ctx ends. If one is already running, Start
// returns its status, and started is false.
func (s *Service) Start(ctx context.Context, p *journal.Product, o Request) (_ *Running, started bool, err error) {
	s.mu.Lock()
	leads := s.runs != nil
	s.mu.Unlock()
	if !leads {
		return nil, false, ErrNotLeading
	}
	if err := checkComparable(p, o.Only); err != nil {
		return nil, false, err
	}
	master, _ := p.Chain.At(topology.Master)
	server := s.Open(master)
	defer server.Close()
	if _, err := server.Check(ctx); err != nil {
		return nil, false, fmt.Errorf("the master %s cannot be read: %w", master.Name, err)
	}
	if err := s.makeWay(ctx, p.Chain); err != nil {
		return nil, false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.runs == nil {
		return nil, false, ErrNotLeading
	}
	running := s.runs[p.Chain.Product]
	if running != nil && running.Only != nil && !running.Only.Equal(o.Only) {
		return nil, false, fmt.Errorf("a comparison of %s is running: wait for its end, or stop it with --cancel", running.Only)
	}
	if started = s.runs[p.Chain.Product] == nil; started {
		s.start(ctx, p.Chain, o)
	}
	return s.runs[p.Chain.Product].status(), started, nil
}

// makeWay ends the product's comparison if it yields to a person's.
func (s *Service) makeWay(ctx context.Context, chain topology.Chain) error {
	s.mu.Lock()
	r := s.runs[chain.Product]
	s.mu.Unlock()
	if r == nil || !r.yieldsToPerson(chain, time.Now()) {
		return nil
	}
	r.stop(errStartsOver)
	select {
	case <-r.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// newRun returns a comparison that has not begun, and the context that its stop ends.
func (s *Service) newRun(ctx context.Context, chain topology.Chain, o Request) (context.Context, *run) {
	ctx, stop := context.WithCancelCause(ctx)
	r := &run{watcher: s.Watcher, chain: chain, request: o, began: time.Now().UTC(), stop: stop, ended: make(chan struct{})}
	r.Load, r.Timeout = cmp.Or(o.Load, DefaultLoad), cmp.Or(o.Timeout, DefaultTimeout)
	return ctx, r
}

// start runs a comparison in the background. The caller holds s.mu.
func (s *Service) start(ctx context.Context, chain topology.Chain, o Request) {
	ctx, r := s.newRun(context.WithoutCancel(ctx), chain, o)
	if r.Patience, r.resumed = cmp.Or(o.Timeout, unattendedPatience), o.resumes; o.resumes != nil {
		r.began, r.progress = o.resumes.Began, Progress{Tables: o.resumes.Tables, Rows: o.resumes.Rows}
	}
	r.Only, r.foundBefore, r.afterObjects = o.Only, r.earlier().Named(), r.recordObjects
	s.runs[chain.Product] = r
	log := s.Logger.With("product", chain.Product)
	log.Info("comparison started", "actor", o.Actor)
	s.wg.Go(func() {
		defer close(r.ended)
		defer r.stop(nil)
		v := r.compare(ctx, s.Open, r.Run)
		if errors.Is(context.Cause(ctx), errStartsOver) {
			log.Info("comparison starts over", "why", errStartsOver)
		} else if err := r.record(ctx, v); err != nil {
			log.Warn("comparison is not in the history", "summary", v.Summary(), "error", err)
		} else {
			log.Info("comparison ended", "result", v.Result(), "summary", v.Summary())
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.runs, chain.Product)
	})
}

// Running returns the status of the product's comparison, or nil if none is running. A comparison runs until its result is recorded.
func (s *Service) Running(product string) *Running {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.runs[product]; r != nil {
		return r.status()
	}
	return nil
}

// Cancel stops the product's comparison on behalf of actor, and reports whether one was running.
func (s *Service) Cancel(product, actor string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.runs[product]
	if r != nil {
		r.stop(fmt.Errorf("%s cancelled it", actor))
	}
	return r != nil
}
