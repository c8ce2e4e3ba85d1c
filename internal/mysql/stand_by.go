package mysql

import (
	"context"
	"database/sql"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// spareLoginTimeout limits the login of a spare session, or of a background check.
const spareLoginTimeout = 5 * time.Second

// spareSessionsDelay delays opening the spare sessions at a new master, so that its clients connect first.
const spareSessionsDelay = 500 * time.Millisecond

// sparePingInterval is how often the idle emergency sessions are pinged.
const sparePingInterval = time.Minute

// spareSessions holds two idle sessions for rescuing a master (FreeLogins). When a statement blocks all logins, only an existing session
// helps, and those of the status probes may be busy or have timed out.
type spareSessions struct {
	mainPool *sessionPool // the main pool
	once     sync.Once
	pool     *sql.DB // two sessions; created on first use, because most servers never need them
	busy     atomic.Bool
	tried    atomic.Int64 // the time of the last connect or ping, in Unix nanoseconds
	// turn is held by whoever takes both sessions. Two callers that had one each would wait for each other.
	turn *semaphore.Weighted
}

// db returns the pool of the spare sessions, and creates it on first use.
func (s *spareSessions) db() *sql.DB {
	s.once.Do(func() {
		s.pool = sql.OpenDB(s.mainPool)
		s.pool.SetMaxOpenConns(2)
	})
	return s.pool
}

// connectAndPing opens both spare sessions if needed, and pings them. It ignores errors.
func (s *spareSessions) connectAndPing(ctx context.Context) {
	if s.turn.Acquire(ctx, 1) != nil {
		return
	}
	defer s.turn.Release(1)
	for range 2 {
		conn, err := s.db().Conn(ctx)
		if err != nil {
			break // the next use of the server reports the reason
		}
		defer conn.Close()
		_ = conn.PingContext(ctx) // one that is broken is replaced the next time
	}
	s.tried.Store(time.Now().UnixNano())
}

func (s *spareSessions) close() { s.db().Close() }

// spareOrMainPool returns the pool of spare sessions if one is idle, and otherwise the main pool. A new login belongs in the main pool: it
// may get the server's one reserved connection, which writes need.
func (s *Server) spareOrMainPool() *sql.DB {
	if standing := s.spares.db(); standing.Stats().Idle > 0 {
		return standing
	}
	return s.pool()
}

// keepSpareSessions opens two idle sessions for emergencies in the background if the server is writable. It is called whenever a session
// ends.
func (s *Server) keepSpareSessions() {
	select {
	case <-s.closing:
		return
	default:
	}
	if !s.writable.Load() || !s.spares.busy.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer s.spares.busy.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), spareLoginTimeout)
		defer cancel()
		s.spares.connectAndPing(ctx)
	}()
}

// pingSparesIfDue pings the idle emergency sessions from time to time, because a firewall may have dropped them.
func (s *Server) pingSparesIfDue() {
	if time.Since(time.Unix(0, s.spares.tried.Load())) > sparePingInterval {
		s.keepSpareSessions()
	}
}
