package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Server runs the operations of a failover on one MySQL server, with the control account. It implements reach.Server and may be used
// by several goroutines.
type Server struct {
	cfg      Config
	sessions *sessionPool
	closing  chan struct{} // closed by Close
	close    sync.Once
	clones   sync.WaitGroup // the goroutines that run and monitor a CLONE
	query    factsQuery
	nudged   atomic.Bool    // a no-op commit (Nudge) still waits for its semi-sync acknowledgement
	writable atomic.Bool    // the server is writable, as this process last set or saw it
	spares   *spareSessions // idle sessions for when all logins are blocked
}

// Open returns a Server for cfg. It connects on first use.
func Open(cfg Config) (*Server, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	pool, err := newSessionPool(cfg, 4)
	if err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, sessions: pool, closing: make(chan struct{})}
	s.query.survey.cfg, s.query.replication = &s.cfg, cfg.Replication
	s.spares = &spareSessions{mainPool: pool, turn: semaphore.NewWeighted(1)}
	pool.lost = s.keepSpareSessions
	return s, nil
}

// Close closes the server's sessions. A running clone continues.
func (s *Server) Close() error {
	s.close.Do(func() { close(s.closing) })
	s.clones.Wait()
	s.query.survey.stop()
	s.spares.close()
	return s.sessions.db.Close()
}

// Status reads the server's current status. It implements reach.Server.
func (s *Server) Status(ctx context.Context) (facts topology.Facts, err error) {
	s.pingSparesIfDue()
	err = s.withReadSession(ctx, "look", s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		facts, err = s.query.collectOnConn(ctx, cn)
		return err
	})
	return facts, err
}

// Position returns server_uuid and gtid_executed. It implements reach.Server.
func (s *Server) Position(ctx context.Context) (uuid string, executed gtidset.Set, err error) {
	err = s.withReadSession(ctx, "position", s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		var text string
		if err := cn.QueryRowContext(ctx, positionSQL).Scan(&uuid, &text); err != nil {
			return err
		}
		executed, err = gtidset.Parse(text)
		return err
	})
	return uuid, executed, err
}

// StopReceiver stops the I/O thread. It implements reach.Server. A thread that is connecting to a silent source stops only when that
// attempt ends. If that exceeds the timeout, the error is ErrNotYet and the stop stays pending.
func (s *Server) StopReceiver(ctx context.Context) error {
	err := s.withWriteSession(ctx, "stop receiver", 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		return exec(ctx, cn, StopReceiverSQL)
	})
	if err == nil || ctx.Err() != nil || !errors.Is(err, topology.ErrUnreachable) {
		return err
	}
	var state string
	look := s.withReadSession(ctx, "stop receiver", s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		return cn.QueryRowContext(ctx, receiverStateSQL).Scan(&state)
	})
	switch {
	case look != nil:
		return err
	case state == string(topology.Off):
		return nil
	}
	return fmt.Errorf("stop receiver: the IO thread is still %s: %w", state, topology.ErrNotYet)
}

// StartApplier starts the SQL thread. It implements reach.Server.
func (s *Server) StartApplier(ctx context.Context) error {
	const op = "start applier"
	switch setup, err := s.readApplierConfig(ctx, op); {
	case err != nil:
		return err
	case setup.parked:
		return s.SetDelay(ctx, setup.delay)
	}
	return s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error { // it starts each worker in turn
		return exec(ctx, cn, StartApplierSQL)
	})
}

// ForgetSource applies the rest of the relay log, and then removes the replication link. It implements reach.Server.
func (s *Server) ForgetSource(ctx context.Context) error {
	return s.replaceLink(ctx, "forget source", func(ctx context.Context, cn *sql.Conn, _ linkState) error {
		return exec(ctx, cn, resetReplicaSQL)
	})
}

// replaceLink runs f, which changes or removes the replication link, once the relay log is executed and both threads are stopped. f gets
// the link's earlier state. The receiver is stopped first, and the applier gets a second to execute the rest. If it needs longer, the error
// is ErrNotYet: link and relay log stay, and the receiver stays stopped, so that a retry succeeds. op is the prefix of errors.
func (s *Server) replaceLink(ctx context.Context, op string, f func(context.Context, *sql.Conn, linkState) error) error {
	before, err := s.readLinkState(ctx, op)
	if err != nil {
		return err
	}
	halt := before.receiverRuns() && before.applies
	if halt {
		if err := s.forceStopApplier(ctx, op); err != nil {
			return s.restartThreadsOnError(ctx, before, err)
		}
	}
	return s.restartThreadsOnError(ctx, before, s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if err := drainAndStopReplica(ctx, cn, halt); err != nil {
			return err
		}
		return f(ctx, cn, before)
	}))
}

// DropRelayLog stops replication, and removes the link and the relay log without applying it. It implements reach.Server.
func (s *Server) DropRelayLog(ctx context.Context) error {
	return s.withWriteSession(ctx, "drop relay log", 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if err := stopApplier(ctx, cn, stopReplicaSQL); err != nil {
			return err
		}
		return exec(ctx, cn, resetReplicaSQL)
	})
}

// forceStopApplier stops the applier while the receiver still runs, and kills it if necessary. op is the prefix of errors.
//
// The applier must stop first: the receiver may stop in the middle of a transaction, and the applier would wait a minute for the rest. An
// applier that does not stop at once is stuck in a partial transaction from an earlier connection, and is killed. KILL rolls back only the
// partial transaction; complete ones are executed or still in the relay log.
func (s *Server) forceStopApplier(ctx context.Context, op string) error {
	err := s.withWriteSession(ctx, op, s.cfg.Timeout/2,
		func(ctx context.Context, cn *sql.Conn) error { return stopApplier(ctx, cn, StopApplierSQL) })
	if err == nil || ctx.Err() != nil || !errors.Is(err, topology.ErrUnreachable) {
		return err
	}
	return s.withWriteSession(ctx, op, s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		return killApplier(ctx, cn, coordinatorSQL)
	})
}

// drainAndStopReplica stops both replication threads once the relay log is fully applied. If applierStopped is set, it first starts
// the applier to run up to the last complete transaction.
func drainAndStopReplica(ctx context.Context, cn *sql.Conn, applierStopped bool) error {
	if err := exec(ctx, cn, StopReceiverSQL); err != nil {
		return err
	}
	var undrained string
	if err := cn.QueryRowContext(ctx, undrainedSQL).Scan(&undrained); err != nil {
		return err
	}
	if undrained != "" {
		if applierStopped {
			if err := exec(ctx, cn, fmt.Sprintf(startApplierUntilSQL, undrained)); err != nil {
				return err
			}
		}
		done, err := waitForGTIDs(ctx, cn, undrained, time.Second)
		if err != nil {
			return err
		}
		if !done {
			return fmt.Errorf("the relay log holds %s, not executed: %w", undrained, topology.ErrNotYet)
		}
	}
	if err := killPartialTransaction(ctx, cn); err != nil {
		return err
	}
	return stopApplier(ctx, cn, stopReplicaSQL)
}

// SetSuperReadOnly makes the server read-only or writable. It implements reach.Server. Making it read-only waits at most a second for
// running statements and commits, then fails with a lock wait timeout (1205) and names them.
func (s *Server) SetSuperReadOnly(ctx context.Context, on bool) error {
	if on {
		s.writable.Store(false)
		return s.makeReadOnly(ctx, s.killRowLockWaiters)
	}
	err := s.withWriteSession(ctx, "writable", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		var until string
		if err := cn.QueryRowContext(ctx, openUntilSQL).Scan(&until); err != nil {
			return err
		}
		if _, err := cn.ExecContext(ctx, openSQL, until, until); err != nil {
			return err
		}
		var closed, stopping bool
		switch err := cn.QueryRowContext(ctx, openedSQL).Scan(&closed, &stopping); {
		case err != nil:
			return err
		case stopping:
			return errors.New("the server is being stopped")
		case closed:
			return errors.New("the server received the statement too late and stayed read-only")
		}
		return nil
	})
	if err == nil {
		s.writable.Store(true)
		time.AfterFunc(spareSessionsDelay, s.keepSpareSessions)
	}
	return err
}

// SetOffline sets offline_mode. It implements reach.Server.
func (s *Server) SetOffline(ctx context.Context, on bool) error {
	if on {
		return s.exec(ctx, "set offline", offlineSQL)
	}
	return s.exec(ctx, "set online", onlineSQL)
}

// Nudge commits a transaction that changes no data (a nudge), to release commits that wait for semi-sync. A replica that begins to
// acknowledge is never asked about commits that it had received before (with auto-position nothing is sent twice), so those would wait
// until the next write. The acknowledgement of the nudge releases them. Nudge waits for that acknowledgement. The transaction continues to
// wait at the server when ErrUnreachable is returned.
func (s *Server) Nudge(ctx context.Context) error { return s.exec(ctx, "nudge", nudgeSQL) }

const installClonePluginSQL = "INSTALL PLUGIN clone SONAME 'mysql_clone.so'"

// KillOlderSessions kills the control account's sessions that are not this Server's, such as a former leader's. It implements
// reach.Server. It returns when they are gone, or ErrNotYet after the timeout. It spares a session that runs CLONE, because killing
// that would leave the server empty.
func (s *Server) KillOlderSessions(ctx context.Context) error {
	return s.withWriteSession(ctx, "kill older sessions", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		for poll := time.Millisecond; ; poll = min(2*poll, 100*time.Millisecond) {
			others, err := s.otherSessions(ctx, cn)
			if err != nil {
				return err
			}
			if len(others) == 0 {
				s.query.survey.startFirst() // or a failover would wait for it
				var closed bool
				if err := cn.QueryRowContext(ctx, closedSQL).Scan(&closed); err != nil {
					return err
				}
				if s.writable.Store(!closed); closed {
					return nil
				}
				s.spares.connectAndPing(ctx)
				return nil
			}
			for _, id := range others {
				if err := killIfExists(ctx, cn, killSQL, id); err != nil {
					return err
				}
			}
			if !retry.Sleep(ctx, poll) {
				return fmt.Errorf("%d sessions of the account are still ending: %w", len(others), topology.ErrNotYet)
			}
		}
	})
}

// KillSession kills a session, if it still exists. It implements reach.Server.
func (s *Server) KillSession(ctx context.Context, id uint64) error {
	return s.withWriteSession(ctx, "kill session", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		return killIfExists(ctx, cn, killSQL, id)
	})
}

// otherSessions returns the IDs of the control account's sessions that do not belong to this pool.
func (s *Server) otherSessions(ctx context.Context, cn *sql.Conn) ([]uint64, error) {
	var others []uint64
	var id uint64
	err := conn.EachRow(ctx, cn, sessionsSQL, []any{&id}, func() {
		if !s.sessions.owns(id) {
			others = append(others, id)
		}
	})
	return others, err
}

// exec runs one statement that changes the server, within the default timeout. op is the prefix of errors.
func (s *Server) exec(ctx context.Context, op, statement string) error {
	return s.withWriteSession(ctx, op, s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		return exec(ctx, cn, statement)
	})
}

// killIfExists runs kill, a KILL or KILL QUERY statement, for the session with this id. It is no error that the session has ended already.
func killIfExists(ctx context.Context, cn *sql.Conn, kill string, id uint64) error {
	if err := exec(ctx, cn, fmt.Sprintf(kill, id)); conn.ErrorNumber(err) != conn.CodeNoSuchThread {
		return err
	}
	return nil
}

// pool returns the server's main connection pool.
func (s *Server) pool() *sql.DB { return s.sessions.db }

// withReadSession runs f on a session, for atMost. op is the prefix of errors. If max_connections is reached, it borrows a session that is
// kept for emergencies. Writes never borrow one, because a waiting commit would keep it.
func (s *Server) withReadSession(ctx context.Context, op string, atMost time.Duration, f func(context.Context, *sql.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	cn, err := acquireSession(ctx, s.pool, s.spareOrMainPool)
	if err != nil {
		return conn.WrapError(op, err)
	}
	defer cn.Close()
	return conn.WrapError(op, f(ctx, cn))
}

// withWriteSession runs f, which changes the server, on a session. op is the prefix of errors. After the timeout atMost it kills the
// session, or the server would continue after the caller has given up. It never retries on a broken session: another leader may have killed
// it.
func (s *Server) withWriteSession(ctx context.Context, op string, atMost time.Duration, f func(context.Context, *sql.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	cn, err := acquireSession(ctx, s.pool)
	if err != nil {
		return conn.WrapError(op, err)
	}
	return s.runOnWriteSession(ctx, cn, op, f)
}

// runOnWriteSession runs f on cn, and returns cn to its pool. If ctx has expired, it ends the session instead. op is the prefix of errors.
func (s *Server) runOnWriteSession(ctx context.Context, cn *sql.Conn, op string, f func(context.Context, *sql.Conn) error) error {
	id := connectionID(cn)
	err := f(ctx, cn)
	if err != nil && ctx.Err() != nil {
		discardConn(cn)
		s.abandonSession(id)
	}
	cn.Close()
	return conn.WrapError(op, err, s.cfg.secrets()...)
}

func exec(ctx context.Context, cn *sql.Conn, statement string) error {
	_, err := cn.ExecContext(ctx, statement)
	return err
}
