// Package gtidmode switches a running server and all its replicas to GTIDs, by MySQL's online procedure, while clients go on writing. The
// package must not know the watchers, and needs no root login at a replica.
package gtidmode

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Server runs statements in one session, and returns the rows of their results.
type Server interface {
	Query(ctx context.Context, statements ...string) ([][]string, error)
}

// remote is a Server on another host.
type remote struct {
	addr    string
	account conn.Account
}

// The time limits of a login, and of the statements of one call. STOP REPLICA waits for the transaction that is being applied.
const (
	loginTimeout = 5 * time.Second
	queryTimeout = time.Minute
)

// Query implements Server.
func (r remote) Query(ctx context.Context, statements ...string) (all [][]string, err error) {
	session := conn.Open(ctx, conn.Login{Addr: r.addr, Account: r.account, Timeout: loginTimeout}, conn.ForAnything)
	defer session.Close()
	session.Login.Timeout = queryTimeout
	err = session.Do(ctx, "as "+r.account.User, func(ctx context.Context, cn *sql.Conn) error {
		for _, statement := range statements {
			rows, err := conn.QueryStrings(ctx, cn, statement)
			if err != nil {
				return err
			}
			all = append(all, rows...)
		}
		return nil
	})
	return all, err
}

// firstRow returns the first row of a query's result.
func firstRow(ctx context.Context, s Server, query string) ([]string, error) {
	rows, err := s.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, errors.New("no result of " + query)
	}
	return rows[0], nil
}

func exec(ctx context.Context, s Server, statements ...string) error {
	_, err := s.Query(ctx, statements...)
	return err
}
