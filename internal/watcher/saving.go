package watcher

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// saveTimeout is how long one plan step waits for errant transactions to be saved. It is far below controllerTimeout.
	saveTimeout = 15 * time.Second
	// maxSaveDuration limits one attempt to save errant transactions. The next attempt does not write again what this one has written.
	maxSaveDuration = 30 * time.Minute
)

// SaveFunc copies a server's transactions in set to a store, and returns their location. It ends with ctx, and may be repeated.
type SaveFunc func(ctx context.Context, product string, epoch uint64, s topology.Server, set gtidset.Set) (where string, err error)

// errantSaver saves errant transactions in the background. Reading a binary log may take longer than a step may wait, so a save continues
// between the step's tries. It ends with the leadership.
type errantSaver struct {
	save SaveFunc
	term context.Context // ends with this watcher's leadership

	mu      sync.Mutex
	running map[string]*saveJob // by product and server
	work    sync.WaitGroup
}

// saveJob is one background save of a server's errant transactions.
type saveJob struct {
	set    gtidset.Set // the transactions to save
	since  time.Time
	cancel context.CancelFunc

	done  chan struct{} // closed when where and err are known
	where string        // their location in the object store
	err   error
}

// newErrantSaver returns a saver that stores errant transactions with save in the background, until the leadership term ends.
func newErrantSaver(term context.Context, save SaveFunc) *errantSaver {
	return &errantSaver{save: save, term: term, running: map[string]*saveJob{}}
}

// await starts or joins the save of a server's errant transactions, and returns their location. After saveTimeout it returns
// topology.ErrUnderway.
func (s *errantSaver) await(ctx context.Context, product string, epoch uint64, server topology.Server, set gtidset.Set) (string,
	error) {
	if s.save == nil {
		return "", errors.New("no store for errant transactions is configured: set \"store\" in the configuration file of this watcher")
	}
	one := s.begin(product, epoch, server, set)
	timeout := time.NewTimer(saveTimeout)
	defer timeout.Stop()
	select {
	case <-one.done:
		s.forget(product, server, one)
		return one.where, one.err
	case <-timeout.C:
		return "", fmt.Errorf("reading the binary log of %s for %s: %w", server.Name, time.Since(one.since).Round(time.Second),
			topology.ErrUnderway)
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// begin starts to save the server's errant transactions (set) in the background, or returns the existing job for the same set. It cancels
// that server's job for any other set.
func (s *errantSaver) begin(product string, epoch uint64, server topology.Server, set gtidset.Set) *saveJob {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := saveJobKey(product, server)
	if one, ok := s.running[key]; ok {
		if one.set.Equal(set) {
			return one
		}
		one.cancel() // what the server holds and its chain does not has changed
	}
	ctx, cancel := context.WithTimeout(s.term, maxSaveDuration)
	one := &saveJob{set: set, since: time.Now(), cancel: cancel, done: make(chan struct{})}
	s.running[key] = one
	s.work.Go(func() {
		defer close(one.done)
		defer cancel()
		one.where, one.err = s.save(ctx, product, epoch, server, set)
	})
	return one
}

// forget drops a finished save of errant transactions (one). The next caller starts a new job, which finds the saved data in the store.
func (s *errantSaver) forget(product string, server topology.Server, one *saveJob) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if key := saveJobKey(product, server); s.running[key] == one {
		delete(s.running, key)
	}
}

// wait blocks until all background saves of errant transactions have ended. Call it after the leadership term has ended.
func (s *errantSaver) wait() { s.work.Wait() }

// saveJobKey returns the map key of the job that saves a server's errant transactions.
func saveJobKey(product string, server topology.Server) string { return product + "/" + server.Name }
