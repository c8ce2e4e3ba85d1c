package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// ReadClients returns who is connected to a server, other than failoverd and replicas. It uses a connection of its own.
func ReadClients(ctx context.Context, login conn.Login) (all []topology.Clients, err error) {
	s := conn.Open(ctx, login, conn.ForReading)
	defer s.Close()
	err = s.Do(ctx, "read the clients", func(ctx context.Context, cn *sql.Conn) error {
		var one topology.Clients
		return conn.EachRow(ctx, cn, clientHostsSQL, []any{&one.User, &one.Host, &one.Sessions}, func() { all = append(all, one) })
	})
	return all, err
}

// clientSQL reads whose a session is, whether it is a client's, and whether it commits. 8.0. Privilege: SELECT on performance_schema.
const clientSQL = `SELECT COALESCE(t.PROCESSLIST_USER, ''), COALESCE(t.PROCESSLIST_HOST, ''),
 NOT (` + applies + ` OR ` + dumps + ` OR t.PROCESSLIST_COMMAND <=> 'Daemon' OR ` + isOwnSession + `),
 COALESCE(` + inCommit + `, 0)
FROM performance_schema.threads t WHERE t.PROCESSLIST_ID = %d`

func readClient(ctx context.Context, cn *sql.Conn, id uint64) (topology.LongSession, error) {
	s := topology.LongSession{ID: id}
	var client, commits bool
	switch err := cn.QueryRowContext(ctx, fmt.Sprintf(clientSQL, id)).Scan(&s.User, &s.Host, &client, &commits); {
	case errors.Is(err, sql.ErrNoRows):
		return s, errors.New("there is none")
	case err != nil:
		return s, err
	case !client:
		return s, errors.New("it belongs to replication, to MySQL itself or to failoverd")
	case commits:
		return s, errors.New("it is committing, and KILL would make its rows visible before a replica has them")
	}
	return s, nil
}

// Client returns a client's session. It fails if there is none, or if it must not be ended.
func (s *Server) Client(ctx context.Context, id uint64) (session topology.LongSession, err error) {
	err = s.withReadSession(ctx, fmt.Sprintf("session %d", id), s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) (err error) {
		session, err = readClient(ctx, cn, id)
		return err
	})
	return session, err
}

// EndClient ends a session that Client accepts. KILL does not wait, so it may borrow a session that is kept for emergencies.
func (s *Server) EndClient(ctx context.Context, id uint64) error {
	return s.withReadSession(ctx, fmt.Sprintf("session %d", id), s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if _, err := readClient(ctx, cn, id); err != nil {
			return err
		}
		return killIfExists(ctx, cn, killSQL, id)
	})
}
