package protected

import (
	"context"
	"database/sql/driver"
	"fmt"

	"github.com/failoverd/failoverd/testenv"
)

const (
	// lastClone changes when a server's data is replaced.
	lastClone     = "SELECT COALESCE(MAX(BEGIN_TIME), '') FROM performance_schema.clone_status"
	receiverState = "SELECT SERVICE_STATE FROM performance_schema.replication_connection_status"
	commitWaits   = "SELECT COUNT(*) > 0 FROM performance_schema.threads " +
		"WHERE PROCESSLIST_COMMAND = 'Query' AND PROCESSLIST_STATE LIKE '%semi-sync ACK%'"
)

// session runs statements as root, on a connection that nobody uses afterwards.
func session(ctx context.Context, s *testenv.Server, statements ...string) error {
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

func (d *deployment) sql(s *testenv.Server, statements ...string) {
	d.t.Helper()
	d.do(func(ctx context.Context) error { return session(ctx, s, statements...) })
}

// whileStopped runs a statement for which a replication thread must stand. It tries again if failoverd starts that too soon.
func (d *deployment) whileStopped(s *testenv.Server, thread, statement string) {
	d.t.Helper()
	d.eventually("the replica is changed", func(ctx context.Context) error {
		return session(ctx, s, "STOP REPLICA "+thread, statement, "START REPLICA "+thread)
	})
}

func (d *deployment) value(s *testenv.Server, query string) (value string) {
	d.t.Helper()
	d.do(func(ctx context.Context) error { return s.DB().QueryRowContext(ctx, query).Scan(&value) })
	return value
}

func (d *deployment) awaitValue(s *testenv.Server, query, wanted string) {
	d.t.Helper()
	d.eventually(fmt.Sprintf("%s gives %q at %s", query, wanted, s.Name), func(ctx context.Context) error {
		var value string
		err := s.DB().QueryRowContext(ctx, query).Scan(&value)
		if err == nil && value != wanted {
			return fmt.Errorf("it gives %q", value)
		}
		return err
	})
}
