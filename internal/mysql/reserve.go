package mysql

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// reserveRetry is the time between two logins at a server whose connections are used up.
const reserveRetry = 10 * time.Millisecond

func isTooManyConnections(err error) bool {
	return conn.ErrorNumber(err) == conn.CodeTooManyConnections
}

// acquireSession returns a session from the first pool that can provide one. MySQL reserves one connection beyond max_connections for
// administrators, but every client occupies it while it is being refused. So the login is repeated until ctx ends.
func acquireSession(ctx context.Context, pools ...func() *sql.DB) (*sql.Conn, error) {
	var full error
	for {
		for _, pool := range pools {
			cn, err := pool().Conn(ctx)
			switch {
			case isTooManyConnections(err):
				full = err
			case full != nil && conn.ContactOf(err) == topology.Silent:
				return nil, full // time ran out during a repetition: the server did answer
			default:
				return cn, err
			}
		}
		if !retry.Sleep(ctx, reserveRetry) {
			return nil, full
		}
	}
}

// secondSession gets one more session, even if the first one occupies MySQL's extra connection for administrators. For that login it raises
// max_connections to the number of connections in use: that frees the extra connection again, and gives clients no room.
func (s *Server) secondSession(ctx context.Context, first *sql.Conn) (second *sql.Conn, err error) {
	if second, err = s.spares.db().Conn(ctx); !isTooManyConnections(err) {
		return second, err
	}
	// The end of ctx must not break the session that has to restore the limit.
	lasting, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*s.cfg.Timeout)
	defer cancel()
	var limit int
	if err := first.QueryRowContext(lasting, maxConnectionsSQL).Scan(&limit); err != nil {
		return nil, err
	}
	for isTooManyConnections(err) {
		if err = exec(lasting, first, moveReserveSQL); err == nil {
			time.Sleep(reserveRetry)
			second, err = s.spares.db().Conn(ctx)
		}
	}
	if _, failed := first.ExecContext(lasting, setMaxConnectionsSQL, limit); failed != nil {
		if second != nil {
			second.Close()
		}
		return nil, errors.Join(err, failed)
	}
	return second, err
}
