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
	askTimeout = 15 * time.Second
	// readTimeout bounds a statement that reads many rows.
	readTimeout = 2 * time.Minute
	// yieldEvery is how often it is checked whether a session waits for such a statement.
	yieldEvery = 250 * time.Millisecond
)

// Error numbers of the MySQL Error Message Reference.
const (
	errLockWait      = 1205
	errDeadlock      = 1213
	errExecutionTime = 3024
)

// ask runs a short statement.
func (s *server) ask(ctx context.Context, statement string) ([][]string, error) {
	return s.query(ctx, s.db, askTimeout, statement)
}

// value runs a short query that always returns one value.
func (s *server) value(ctx context.Context, statement string) (string, error) {
	rows, err := s.ask(ctx, statement)
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

func (s *server) session(ctx context.Context) (*sql.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	conn, err := s.db.Conn(ctx)
	return conn, s.explain(err)
}

// read runs a statement that reads many rows.
func (s *server) read(ctx context.Context, statement string) ([][]string, error) {
	conn, err := s.session(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return s.yielding(ctx, conn, statement)
}

// yielding runs a long query, and kills it when ctx ends or another session waits for a table. Otherwise the server would continue
// with it, and all writers would queue behind an ALTER TABLE that waits for it.
func (s *server) yielding(ctx context.Context, conn *sql.Conn, statement string) ([][]string, error) {
	id, err := s.query(ctx, conn, askTimeout, sessionSQL)
	if err != nil {
		return nil, err
	}
	reading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		for {
			if !retry.Sleep(reading, yieldEvery) {
				return
			}
			if waiters, _ := s.value(reading, waitersSQL); waiters != "0" { // without an answer, somebody may wait
				stop(fmt.Errorf("%w: the read at %s gave way to a session that waited for a table", verify.ErrBusy, s.cfg.Addr))
			}
		}
	}()
	rows, err := s.query(reading, conn, readTimeout+askTimeout, statement)
	if err != nil && reading.Err() != nil {
		discard(conn)
		// Not waited for: the caller may hold a lock. If it fails, max_execution_time ends the statement.
		s.killing.Go(func() { _, _ = s.query(context.WithoutCancel(ctx), s.db, 2*time.Second, "KILL "+id[0][0]) })
		return nil, context.Cause(reading)
	}
	return rows, err
}

// query returns all values as the server sent them; NULL is empty.
func (s *server) query(ctx context.Context, q conn.Querier, timeout time.Duration, statement string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	rows, err := conn.Texts(ctx, q, statement)
	return rows, s.explain(err)
}

// explain adds the server's address to err and masks row values. Lock and query timeouts and deadlocks become verify.ErrBusy.
func (s *server) explain(err error) error {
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
