package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// FreeLogins rescues a master whose logins are all blocked by commits that wait for semi-sync, and leaves it read-only. It implements
// reach.Server. The order of its steps keeps two promises: no client gets OK for a commit that no replica acknowledged, and nothing is
// written that does not wait for an acknowledgement.
//
//  1. SET super_read_only is started. It waits for the waiting commits, and holds back all others.
//  2. Clients are disconnected. A client whose commit waits learns nothing, and the commit continues to wait.
//  3. Semi-sync is switched off, if that SET is still pending at that moment: a frozen
//     server may read the statement late. The waiting commits end, the lock is released, and the server is read-only.
//
// If something else delays SET super_read_only, such as a long rollback, it is given up only after commits wait for acknowledgements again.
func (s *Server) FreeLogins(ctx context.Context) error {
	const op = "free logins"
	cn, closer, err := s.acquireTwoSessions(ctx)
	if err != nil {
		return conn.WrapError(op, fmt.Errorf("two sessions are needed, and the server accepts no new one: %w", err))
	}
	var closed error
	id, over := connectionID(closer), make(chan struct{})
	pending, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	go func() {
		defer close(over)
		pending, cancel := context.WithTimeout(pending, freeLoginsTimeout)
		defer cancel()
		closed = s.runOnWriteSession(pending, closer, op, func(ctx context.Context, cn *sql.Conn) error {
			return exec(ctx, cn, closePatientlySQL)
		})
	}()
	// Thousands of clients take longer than the timeout: it bounds each statement.
	cutting, cancel := context.WithTimeout(ctx, freeLoginsTimeout/2)
	defer cancel()
	silence := time.AfterFunc(s.cfg.Timeout, cancel)
	defer silence.Stop()
	err = s.runOnWriteSession(cutting, cn, op, func(ctx context.Context, cn *sql.Conn) error {
		return releaseWaitingCommits(ctx, cn, id, over, func() { silence.Reset(s.cfg.Timeout) })
	})
	if err == nil {
		select {
		case <-over:
			if closed == nil {
				return nil
			}
			err = closed
		case <-time.After(s.cfg.Timeout):
			err = fmt.Errorf("%s: the server is not read-only yet: %w", op, topology.ErrNotYet)
		}
	}
	return errors.Join(err, s.reenableSemiSync(context.WithoutCancel(ctx), op))
}

// acquireTwoSessions returns two sessions: the idle ones kept for emergencies if possible, and otherwise any that it can open.
func (s *Server) acquireTwoSessions(ctx context.Context) (first, second *sql.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	if err := s.spares.turn.Acquire(ctx, 1); err != nil {
		return nil, nil, err
	}
	defer s.spares.turn.Release(1)
	if first, err = acquireSession(ctx, s.spares.db, s.pool); err != nil {
		return nil, nil, err
	}
	if second, err = s.secondSession(ctx, first); err != nil {
		first.Close()
		return nil, nil, err
	}
	return first, second, nil
}

// reenableSemiSync switches source semi-sync back on at a server that stays writable. op is the prefix of errors.
func (s *Server) reenableSemiSync(ctx context.Context, op string) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	cn, err := acquireSession(ctx, s.spares.db, s.pool)
	if err != nil {
		return conn.WrapError(op, err)
	}
	return s.runOnWriteSession(ctx, cn, op, func(ctx context.Context,
		cn *sql.Conn) error {
		return execSemiSync(ctx, cn, sourceSemiSyncAgainSQL)
	})
}

// freeLoginsTimeout limits the SET super_read_only with which FreeLogins rescues a master whose logins are blocked. It outlasts the rescue.
const freeLoginsTimeout = time.Minute

// releaseWaitingCommits disconnects the clients and switches semi-sync off. closing is the ID of a session that runs SET super_read_only;
// releaseWaitingCommits first waits until the SET is pending, and so blocks all other writes. It does nothing if over signals first that
// the SET has finished. progress is called after each killed session.
func releaseWaitingCommits(ctx context.Context, cn *sql.Conn, closing uint64, over <-chan struct{}, progress func()) error {
	for {
		var pending bool // super_read_only itself shows as on by now
		if err := cn.QueryRowContext(ctx, fmt.Sprintf(closingPendingSQL, closing)).Scan(&pending); err != nil {
			return err
		}
		if pending {
			if err := disconnectClients(ctx, cn, progress); err != nil {
				return err
			}
			return execSemiSync(ctx, cn, fmt.Sprintf(sourceSemiSyncOffBehindSQL, closing))
		}
		select {
		case <-over:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// disconnectClients kills all sessions except those of failoverd, replicas and clone recipients. It calls progress after each kill.
func disconnectClients(ctx context.Context, cn *sql.Conn, progress func()) error {
	ids, err := conn.Column[uint64](ctx, cn, clientsSQL)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if err := killIfExists(ctx, cn, killSQL, id); err != nil {
			return err
		}
		progress()
	}
	return nil
}
