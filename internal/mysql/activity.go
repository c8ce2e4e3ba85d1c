package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// The limits of a report on long-running sessions: the number of sessions listed, and the characters shown of each statement.
const (
	maxSessions  = 20
	maxStatement = 400
)

// ReadActivity returns the sessions whose statement or transaction has lasted for long or more; long counts in whole seconds. It uses a
// connection of its own, so no probe waits for it. The literals of statements do not leave the server.
func ReadActivity(ctx context.Context, login conn.Login, long time.Duration) (topology.Activity, error) {
	s := conn.Open(ctx, login, conn.ForReading)
	defer s.Close()
	a := topology.Activity{Sessions: []topology.LongSession{}}
	err := s.Do(ctx, "read the sessions", func(ctx context.Context, cn *sql.Conn) (err error) {
		var one topology.LongSession
		err = conn.EachRow(ctx, cn, fmt.Sprintf(longSessionsSQL, maxStatement+1, long.Milliseconds(), maxSessions+1),
			[]any{&one.ID, &one.Applier, &one.User, &one.Host, &one.Database, &one.State, &one.StatementMs, &one.TransactionMs, &one.Statement},
			func() {
				one.Statement = truncateStatement(one.Statement)
				a.Sessions = append(a.Sessions, one)
			})
		if err == nil {
			a.Missing, err = missingInstruments(ctx, cn)
		}
		return err
	})
	if conn.ErrorNumber(err) == conn.CodeTableDenied {
		return a, fmt.Errorf("the probe account lacks a privilege. Run on the master: GRANT SELECT ON performance_schema.* TO %s",
			conn.Grantee(login.Account))
	}
	if a.More = len(a.Sessions) > maxSessions; a.More {
		a.Sessions = a.Sessions[:maxSessions]
	}
	return a, err
}

func truncateStatement(text string) string {
	if runes := []rune(strings.TrimSpace(text)); len(runes) > maxStatement {
		return string(runes[:maxStatement-1]) + "…"
	}
	return strings.TrimSpace(text)
}

// missingInstruments lists what performance_schema does not record, each with the setting that enables it. MySQL records all of it by
// default.
func missingInstruments(ctx context.Context, cn *sql.Conn) (missing []string, err error) {
	var on, timed, digests bool
	var consumers string
	if err := cn.QueryRowContext(ctx, recordedSQL).Scan(&on, &consumers, &timed, &digests); err != nil {
		return nil, err
	}
	if !on {
		return []string{"all sessions: my.cnf needs performance_schema = ON, then a restart"}, nil
	}
	if consumers != "" {
		missing = append(missing, "whole statements or transactions: UPDATE performance_schema.setup_consumers SET ENABLED = 'YES' "+
			"WHERE NAME IN ("+consumers+")")
	}
	if !timed {
		missing = append(missing, "transactions: UPDATE performance_schema.setup_instruments SET ENABLED = 'YES', TIMED = 'YES' "+
			"WHERE NAME = 'transaction'")
	}
	if !digests {
		missing = append(missing, "whole statements: my.cnf must not set max_digest_length or performance_schema_max_digest_length to 0")
	}
	return missing, nil
}
