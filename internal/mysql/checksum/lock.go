package checksum

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/verify"
)

// innoDB is the engine that has row locks and snapshots.
const innoDB = "InnoDB"

// Lock takes a shared lock on the row with this key, or on the table if key is nil or the engine is not InnoDB. It waits for nothing
// else while it holds the lock, so it causes no deadlock.
func (s *server) Lock(ctx context.Context, t verify.Table, key verify.Key) (unlock func() error, err error) {
	if key == nil || t.Engine != innoDB {
		_, unlock, err = s.holdLocks(ctx, "UNLOCK TABLES", fmt.Sprintf(lockTableSQL, t.Name))
	} else {
		_, unlock, err = s.holdLocks(ctx, "ROLLBACK", beginSQL, fmt.Sprintf(lockRowSQL, verify.MaxLockTime.Milliseconds(), rowClauses(t, key)))
	}
	return unlock, err
}

// Snapshot opens a consistent snapshot of a table, to checksum later. A table that is not InnoDB is checksummed at once.
func (s *server) Snapshot(ctx context.Context, t verify.Table) (verify.Snapshot, error) {
	statement := fmt.Sprintf("SELECT %s FROM %s", countAndSumSQL(rowHashSQL(t)), t.Name)
	if t.Engine != innoDB {
		sum, err := parseSum(s.queryLong(ctx, statement))
		return precomputedSum(sum), err
	}
	// The SELECT takes the metadata lock, which keeps the definition as it is.
	conn, release, err := s.holdLocks(ctx, "ROLLBACK", snapshotSQL, fmt.Sprintf("SELECT 1 FROM %s LIMIT 0", t.Name))
	if err != nil {
		return nil, err
	}
	return snapshot{s, conn, statement, release}, nil
}

// snapshot is an open consistent-read transaction on one table. It implements verify.Snapshot.
type snapshot struct {
	server    *server
	conn      *sql.Conn
	statement string       // the query that checksums the table
	release   func() error // ends the transaction
}

// Sum checksums the whole table and closes the snapshot.
func (s snapshot) Sum(ctx context.Context) (verify.Sum, error) {
	defer s.Close()
	return parseSum(s.server.queryYielding(ctx, s.conn, s.statement))
}

func (s snapshot) Close() { _ = s.release() } // the session is closed when it fails

// precomputedSum is the verify.Snapshot of a non-InnoDB table, whose checksum was taken at once.
type precomputedSum verify.Sum

// Sum returns r itself, a checksum that was computed earlier.
func (r precomputedSum) Sum(context.Context) (verify.Sum, error) { return verify.Sum(r), nil }
func (precomputedSum) Close()                                    {}

// holdLocks runs take, a list of locking statements, on a session that the server closes if it goes idle. release runs end, the statement
// that unlocks.
func (s *server) holdLocks(ctx context.Context, end string, take ...string) (conn *sql.Conn, release func() error, err error) {
	if conn, err = s.session(ctx); err != nil {
		return nil, nil, err
	}
	run := func(ctx context.Context, timeout time.Duration, statements ...string) error {
		for _, statement := range statements {
			if _, err := s.query(ctx, conn, timeout, statement); err != nil {
				discard(conn)
				return err
			}
		}
		return nil
	}
	if err := run(ctx, shortQueryTimeout, append([]string{holdSQL}, take...)...); err != nil {
		return nil, nil, err
	}
	return conn, sync.OnceValue(func() error {
		defer conn.Close()
		return run(context.WithoutCancel(ctx), 2*time.Second, end, idleSQL)
	}), nil
}

// discard closes a session, so that it does not return to the pool with locks held.
func discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }
