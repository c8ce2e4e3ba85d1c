package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// blockerGracePeriod is how long statements that block super_read_only get to finish by themselves. After that, failoverd looks for their
// sessions.
const blockerGracePeriod = 100 * time.Millisecond

// makeReadOnly sets super_read_only, which waits for running statements and lets no other begin. This can cause a deadlock that
// MySQL does not see: a session holds a row lock and cannot begin its next statement, while another session's statement waits for that
// row. Such a wait is killed, but only if nothing else blocks the change. The client gets error 1317, and could not have committed
// anyway. unblock does the killing, and is called again and again while the change waits.
func (s *Server) makeReadOnly(ctx context.Context, unblock func(context.Context)) error {
	const op = "set read-only"
	closed := make(chan error, 1)
	go func() { closed <- s.exec(ctx, op, closeSQL) }()
	for {
		select {
		case err := <-closed:
			if conn.ErrorNumber(err) == conn.CodeLockWait {
				err = fmt.Errorf("%w: %s", err, s.describeBlockers(ctx))
			}
			return err
		case <-time.After(blockerGracePeriod):
			unblock(ctx)
		}
	}
}

// ForceReadOnly sets super_read_only, and kills the sessions that it waits for. It implements reach.Server. No statement begins while the
// change waits, so none takes their place.
func (s *Server) ForceReadOnly(ctx context.Context) (string, error) {
	s.writable.Store(false)
	var ended topology.HeldUpError
	err := s.makeReadOnly(ctx, func(ctx context.Context) {
		held, _ := s.longStatements(ctx, " AND NOT "+applies) // makeReadOnly reports what still blocks it
		for i, id := range held.Sessions {
			if !slices.Contains(ended.Sessions, id) && s.KillSession(ctx, id) == nil {
				ended.Sessions, ended.Who = append(ended.Sessions, id), append(ended.Who, held.Who[i])
			}
		}
	})
	return ended.Names(), err
}

// killRowLockWaiters kills the statements that block super_read_only, if all of them wait for row locks. It ignores errors:
// makeReadOnly reports what still blocks it.
func (s *Server) killRowLockWaiters(ctx context.Context) {
	_ = s.withReadSession(ctx, "end row waits", s.cfg.Timeout/4, func(ctx context.Context, cn *sql.Conn) error {
		rows, err := cn.QueryContext(ctx, readOnlyBlockersSQL)
		if err != nil {
			return err
		}
		defer rows.Close()
		var ids []uint64
		for rows.Next() {
			var id uint64
			var waits bool
			if err := rows.Scan(&id, &waits); err != nil || !waits {
				return err
			}
			ids = append(ids, id)
		}
		if err := rows.Err(); err != nil {
			return err
		}
		for _, id := range slices.Compact(ids) {
			if err := killIfExists(ctx, cn, killQuerySQL, id); err != nil {
				return err
			}
		}
		return nil
	})
}

// statementsTimeout is how long a switchover waits for long statements before it makes the master read-only.
const statementsTimeout = 5 * time.Second

// AwaitStatements waits for long statements that would block super_read_only. It implements reach.Server. It ignores sessions that
// wait for a row lock, because makeReadOnly kills those waits. A pile-up counts if it stands behind one session.
func (s *Server) AwaitStatements(ctx context.Context, only ...uint64) error {
	for began := time.Now(); ; {
		held, err := s.longStatements(ctx, olderThanASecond+" AND NOT "+waitsForRow)
		others := len(only) > 0 && !slices.ContainsFunc(held.Sessions, func(id uint64) bool { return slices.Contains(only, id) })
		switch {
		case conn.ErrorNumber(err) != 0 || (len(held.Who) == 0 || others) && err == nil:
			return nil // if it is not told, the closing finds out
		case err != nil:
			return err
		case time.Since(began) > statementsTimeout:
			held.Behind = s.describeLockHolder(ctx)
			if held.Behind != "" && retry.Sleep(ctx, 3*blockerGracePeriod) && s.describeLockHolder(ctx) != held.Behind {
				return nil // the queue moves
			}
			return &held
		}
		if !retry.Sleep(ctx, blockerGracePeriod) {
			return ctx.Err()
		}
	}
}

// describeLockHolder names the session behind which a pile-up waits, or returns "".
func (s *Server) describeLockHolder(ctx context.Context) (who string) {
	_ = s.withReadSession(ctx, "look for the holder of a lock", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		waits, _ := readLockWaits(func(query string, scan func(*rowScanner) error) error {
			return withDriverConn(cn, func(cn querier) error { return readRow(ctx, cn, query, scan) })
		})
		_, blocks := waits.roots()
		for thread, behind := range blocks {
			if thread != 0 && behind > mostWaiters/2 {
				return cn.QueryRowContext(ctx, sessionOfThreadSQL, thread).Scan(&who)
			}
		}
		return nil
	})
	return who
}

const sessionOfThreadSQL = `SELECT CONCAT('session ', PROCESSLIST_ID, ' of ', PROCESSLIST_USER, '@', PROCESSLIST_HOST)
 FROM performance_schema.threads WHERE THREAD_ID = ?`

// describeBlockers names the sessions that made SET super_read_only time out, for an error message.
func (s *Server) describeBlockers(ctx context.Context) string {
	held, err := s.longStatements(ctx, olderThanASecond)
	switch {
	case err != nil:
		return "who holds it up is not known: " + err.Error()
	case len(held.Who) == 0:
		return "what held it up has ended since, or performance_schema does not show it: try again"
	}
	return "held up by " + held.Names() + ": wait for that, or end it there"
}

// longStatements describes the sessions that would block super_read_only. but is an extra SQL condition that narrows the search.
func (s *Server) longStatements(ctx context.Context, but string) (held topology.HeldUpError, err error) {
	err = s.withReadSession(ctx, "look for long statements", s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		var id, seconds uint64
		var applier bool
		var whose, statement, state string
		return conn.EachRow(ctx, cn, fmt.Sprintf(longBlockersSQL, but), []any{&id, &applier, &whose, &seconds, &statement, &state}, func() {
			held.Who = append(held.Who, fmt.Sprintf("session %d of %s (%s, %d s, %s)", id, whose, statement, seconds, state))
			if !applier {
				held.Sessions = append(held.Sessions, id)
			}
		})
	})
	return held, err
}
