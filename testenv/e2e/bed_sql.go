package e2e

import (
	"context"
	"database/sql/driver"
	"fmt"

	"github.com/failoverd/failoverd/testenv"
)

// Queries of one value.
const (
	// LastClone changes when a server's data is replaced.
	LastClone     = "SELECT COALESCE(MAX(BEGIN_TIME), '') FROM performance_schema.clone_status"
	ReceiverState = "SELECT SERVICE_STATE FROM performance_schema.replication_connection_status"
	CommitWaits   = "SELECT COUNT(*) > 0 FROM performance_schema.threads " +
		"WHERE PROCESSLIST_COMMAND = 'Query' AND PROCESSLIST_STATE LIKE '%semi-sync ACK%'"
)

// Session runs statements as root, on a connection that nobody uses afterwards.
func Session(ctx context.Context, s *testenv.Server, statements ...string) error {
	conn, err := s.DB().Conn(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	defer conn.Raw(func(any) error { return driver.ErrBadConn })
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, s.Install().Words(statement)); err != nil {
			return fmt.Errorf("%s: %s: %w", s.Name, statement, err)
		}
	}
	return nil
}

// SQL runs statements as Session does.
func (b *Bed) SQL(s *testenv.Server, statements ...string) {
	b.T.Helper()
	b.Do(func(ctx context.Context) error { return Session(ctx, s, statements...) })
}

// WhileStopped runs a statement for which a replication thread must stand. It tries again if failoverd starts that too soon.
func (b *Bed) WhileStopped(s *testenv.Server, thread, statement string) {
	b.T.Helper()
	b.Eventually("the replica is changed", func(ctx context.Context) error {
		return Session(ctx, s, "STOP REPLICA "+thread, statement, "START REPLICA "+thread)
	})
}

// Value returns the one value of a query.
func (b *Bed) Value(s *testenv.Server, query string) (value string) {
	b.T.Helper()
	b.Do(func(ctx context.Context) error { return s.DB().QueryRowContext(ctx, query).Scan(&value) })
	return value
}

// AwaitValue waits until a query gives that value.
func (b *Bed) AwaitValue(s *testenv.Server, query, wanted string) {
	b.T.Helper()
	b.Eventually(fmt.Sprintf("%s gives %q at %s", query, wanted, s.Name), func(ctx context.Context) error {
		var value string
		err := s.DB().QueryRowContext(ctx, query).Scan(&value)
		if err == nil && value != wanted {
			return fmt.Errorf("it gives %q", value)
		}
		return err
	})
}
