package checksum

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/verify"
)

const (
	shortQueryTimeout = 15 * time.Second
	// readTimeout bounds a statement that reads many rows.
	readTimeout = 2 * time.Minute
	// waiterCheckInterval is how often a long statement is checked for blocking another session.
	waiterCheckInterval = 250 * time.Millisecond
)

// Error numbers of the MySQL Error Message Reference.
const (
	errLockWait      = 1205
	errDeadlock      = 1213
	errExecutionTime = 3024
)

// queryShort runs a short statement.
func (s *server) queryShort(ctx context.Context, statement string) ([][]string, error) {
	return s.query(ctx, s.db, shortQueryTimeout, statement)
}

// queryValue runs a short query that always returns one value.
func (s *server) queryValue(ctx context.Context, statement string) (string, error) {
	rows, err := s.queryShort(ctx, statement)
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

// session takes a connection from the pool, with a timeout.
func (s *server) session(ctx context.Context) (*sql.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, shortQueryTimeout)
	defer cancel()
	conn, err := s.db.Conn(ctx)
	return conn, s.wrapError(err)
}

// queryLong runs a statement that reads many rows.
func (s *server) queryLong(ctx context.Context, statement string) ([][]string, error) {
	conn, err := s.session(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return s.queryYielding(ctx, conn, statement)
}

// queryYielding runs a long query, and kills it when ctx ends or another session waits for a table. Otherwise the server would go on with
// the query, and all writers would queue behind an ALTER TABLE that waits for the query.
func (s *server) queryYielding(ctx context.Context, conn *sql.Conn, statement string) ([][]string, error) {
	id, err := s.query(ctx, conn, shortQueryTimeout, sessionSQL)
	if err != nil {
		return nil, err
	}
	reading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		for {
			if !retry.Sleep(reading, waiterCheckInterval) {
				return
			}
			if waiters, _ := s.queryValue(reading, waitersSQL); waiters != "0" { // without an answer, somebody may wait
				stop(fmt.Errorf("%w: the read at %s gave way to a session that waited for a table", verify.ErrBusy, s.cfg.Addr))
			}
		}
	}()
	rows, err := s.query(reading, conn, readTimeout+shortQueryTimeout, statement)
	if err != nil && reading.Err() != nil {
		discard(conn)
		// Not waited for: the caller may hold a lock. A busy server may take long for it, until max_execution_time ends the statement.
		s.killing.Go(func() { _, _ = s.query(context.WithoutCancel(ctx), s.db, readTimeout, "KILL "+id[0][0]) })
		return nil, context.Cause(reading)
	}
	return rows, err
}

// query returns all values as the server sent them; NULL is empty.
func (s *server) query(ctx context.Context, q conn.Querier, timeout time.Duration, statement string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	rows, err := conn.QueryStrings(ctx, q, statement)
	return rows, s.wrapError(err)
}

// wrapError adds the server's address to err and masks row values. Lock and query timeouts and deadlocks become verify.ErrBusy.
func (s *server) wrapError(err error) error {
	if err == nil {
		return nil
	}
	err = conn.WithoutValues(err)
	if refusal, ok := errors.AsType[*driver.MySQLError](err); ok {
		switch refusal.Number {
		case errLockWait, errDeadlock, errExecutionTime:
			return fmt.Errorf("%w: server %s: %w", verify.ErrBusy, s.cfg.Addr, err)
		}
	}
	return fmt.Errorf("server %s: %w", s.cfg.Addr, err)
}
