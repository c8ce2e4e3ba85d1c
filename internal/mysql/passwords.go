package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// ownPasswordSQL needs no privilege. REPLACE satisfies password_require_current. The binary log gets the hash alone. 8.0.13.
	ownPasswordSQL = `ALTER USER USER() IDENTIFIED BY ? REPLACE ?`
	// accountsNamedSQL counts the accounts of a user name. 8.0. Privilege: conn.AccountsPrivilege.
	accountsNamedSQL = `SELECT COUNT(User) FROM mysql.user WHERE User = ?`
	// olderSessionsSQL lists the connections of a user from before a connection ID, but no replication thread that the user has started.
	// 8.0. Privilege: SELECT on performance_schema.
	olderSessionsSQL = `SELECT PROCESSLIST_ID FROM performance_schema.threads
 WHERE PROCESSLIST_USER = ? AND PROCESSLIST_ID < ? AND PROCESSLIST_ID <> CONNECTION_ID() AND NAME LIKE '%one_connection'`
	// sourceAddrSQL reads the host:port of the replica's source. 8.0. Privilege: SELECT on performance_schema's replication tables.
	sourceAddrSQL = `SELECT CONCAT(IF(LOCATE(':', HOST), CONCAT('[', HOST, ']'), HOST), ':', PORT)
 FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = ''`
)

// LogsIn reports whether the server accepts the login. An error means that the server did not get as far as checking the password.
func LogsIn(ctx context.Context, login conn.Login) (bool, error) {
	s := conn.Open(ctx, login, conn.ForReading)
	defer s.Close()
	if conn.ErrorNumber(s.Err) == conn.CodeAccessDenied {
		return false, nil
	}
	return s.Err == nil, conn.WrapError("log in as "+login.Account.User, s.Err)
}

// ChangeOwnPassword changes the password of login's own account at a master, in a transaction that replicates. At a read-only server
// it changes nothing and returns topology.ErrNotYet, because the transaction would be errant.
func ChangeOwnPassword(ctx context.Context, login conn.Login, password string) error {
	op, present := "change the password of "+login.Account.User, login.Account.Password
	return conn.WithSession(ctx, login, op, func(ctx context.Context, cn *sql.Conn) error {
		var closed bool
		if err := cn.QueryRowContext(ctx, closedSQL).Scan(&closed); err != nil {
			return err
		}
		if !closed {
			_, err := cn.ExecContext(ctx, ownPasswordSQL, password, present)
			if conn.ErrorNumber(err) != conn.CodeReadOnly {
				return conn.WrapError("ALTER USER", err, password, present)
			}
		}
		return fmt.Errorf("the server is read-only: %w", topology.ErrNotYet)
	})
}

// CountAccounts returns how many accounts have the user name. control is the control account's login.
func CountAccounts(ctx context.Context, control conn.Login, user string) (n int, err error) {
	err = conn.WithSession(ctx, control, "look up the account "+user, func(ctx context.Context, cn *sql.Conn) error {
		return cn.QueryRowContext(ctx, accountsNamedSQL, user).Scan(&n)
	})
	return n, err
}

// NewConnectionID returns the ID of a new connection. Every connection that was made before has a lower one. control is the control
// account's login.
func NewConnectionID(ctx context.Context, control conn.Login) (id uint64, err error) {
	err = conn.WithSession(ctx, control, "connect", func(ctx context.Context, cn *sql.Conn) error {
		return cn.QueryRowContext(ctx, sessionIDSQL).Scan(&id)
	})
	return id, err
}

// EndSessions kills the sessions of the users whose connection IDs are below before, and returns when they are gone. control is the control
// account's login.
func EndSessions(ctx context.Context, control conn.Login, users []string, before uint64) error {
	return conn.WithSession(ctx, control, "end the older sessions", func(ctx context.Context, cn *sql.Conn) error {
		for {
			var older []uint64
			for _, user := range users {
				ids, err := conn.Column[uint64](ctx, cn, olderSessionsSQL, user, before)
				if err != nil {
					return err
				}
				older = append(older, ids...)
			}
			if len(older) == 0 {
				return nil
			}
			for _, id := range older {
				if err := killIfExists(ctx, cn, killSQL, id); err != nil {
					return err
				}
			}
			retry.Sleep(ctx, 20*time.Millisecond) // at the timeout the connection is closed
		}
	})
}

// replicaLogin returns the replication account with the password that the server at addr accepts; there are several during a rotation. The
// test login has a short timeout, because a failover may be waiting.
func (s *Server) replicaLogin(ctx context.Context, addr string) Account {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout/4)
	defer cancel()
	return conn.Login{Addr: addr, Account: s.cfg.Replication.Account, TLS: s.cfg.TLS}.Accepted(ctx)
}

// linkLogin returns the replication account with the password that the server's current source accepts. The test login is slow, so the
// applier is checked again afterwards: applies reports whether it still runs.
func (s *Server) linkLogin(ctx context.Context, cn *sql.Conn) (account Account, applies bool, err error) {
	var source string
	err = cn.QueryRowContext(ctx, sourceAddrSQL).Scan(&source)
	account = s.replicaLogin(ctx, source)
	link, lookErr := queryLinkState(ctx, cn)
	return account, link.applies, errors.Join(err, lookErr)
}

// secrets returns the passwords that an error must not show.
func (c Config) secrets() []string {
	return slices.Concat(c.Replication.Account.Passwords(), c.Account.Passwords())
}
