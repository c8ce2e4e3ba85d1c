package dump

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Server is a MySQL server to take snapshots of. It implements snapshot.Source, and keeps no connection open.
type Server struct {
	cfg mysql.Config
	// applierWaits is maxApplierWait and stopWithin is applierStopTimeout, except in tests.
	applierWaits, stopWithin time.Duration

	mu sync.Mutex
	// yielded counts, for each table, the snapshots that were aborted to release it since the last complete snapshot.
	yielded map[snapshot.TableID]int
}

var _ snapshot.Source = (*Server)(nil)

// New returns the Server at cfg.Addr. cfg.Account needs the privileges of Grants.
func New(cfg mysql.Config) *Server {
	return &Server{cfg: cfg, applierWaits: maxApplierWait, stopWithin: applierStopTimeout, yielded: map[snapshot.TableID]int{}}
}

// ErrBusy says that the server cannot be backed up at the moment: it is applying a long transaction, or a session holds a lock.
var ErrBusy = errors.New("the server cannot be backed up now")

// Open opens a consistent view of the server, with workers sessions to read it. A replica's applier is paused meanwhile, and runs again
// before Open returns.
func (s *Server) Open(ctx context.Context, workers int) (snapshot.Point, error) {
	p, err := openPoint(ctx, s, max(workers, 1))
	if err != nil {
		return nil, err
	}
	return p, nil
}

// abortCount returns how many snapshots were aborted to release this table since the last complete one.
func (s *Server) abortCount(id snapshot.TableID) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.yielded[id]
}

func (s *Server) countAbort(id snapshot.TableID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.yielded[id]++
}

func (s *Server) resetAborts() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.yielded)
}
