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

// statementText is the statement of a session without its values. It needs the columns thread and info. 8.0.
const statementText = `COALESCE((SELECT NULLIF(s.DIGEST_TEXT, '') FROM performance_schema.events_statements_current s
 WHERE s.THREAD_ID = thread ORDER BY s.EVENT_ID LIMIT 1), ` + beforeLiterals + `, '')`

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

// workloadSQL reads whether a session commits, InnoDB's counters of I/O, and the clients' running statements in groups, those with the most
// time first. It touches no InnoDB table, so it waits for no turn. 8.0. Privilege: SELECT on performance_schema.
const workloadSQL = `SELECT
 EXISTS (SELECT 1 FROM performance_schema.threads t WHERE t.TYPE = 'FOREGROUND' AND ` + inCommit + `),
 (SELECT JSON_OBJECTAGG(LOWER(VARIABLE_NAME), CAST(VARIABLE_VALUE AS SIGNED)) FROM performance_schema.global_status
  WHERE VARIABLE_NAME REGEXP '^Innodb_(data|pages|os_log)_'),
 (SELECT JSON_ARRAYAGG(JSON_OBJECT('count', n, 'user', user, 'text', text, 'seconds', oldest >> 32, 'session', oldest & 0xFFFFFFFF))
  FROM (SELECT COUNT(*) n, user, MAX(seconds << 32 | id) oldest, LEFT(` + statementText + `, 120) text
   FROM (SELECT t.THREAD_ID thread, t.PROCESSLIST_ID id, COALESCE(t.PROCESSLIST_USER, '') user, GREATEST(t.PROCESSLIST_TIME, 0) seconds,
     LEFT(t.PROCESSLIST_INFO, 500) info
    FROM performance_schema.threads t WHERE t.PROCESSLIST_INFO IS NOT NULL AND NOT ` + applies + ` AND NOT ` + dumps + `
     AND NOT EXISTS (SELECT 1 FROM performance_schema.session_connect_attrs a
      WHERE a.PROCESSLIST_ID = t.PROCESSLIST_ID AND a.ATTR_NAME = 'program_name' AND a.ATTR_VALUE = 'failoverd')) sessions
   GROUP BY user, text ORDER BY SUM(seconds) DESC, n DESC LIMIT 3) busiest)`

// diskCounters has, for each entry of topology.Workload.Disk, the status variables of what is pending and of what is done.
var diskCounters = [...][2]string{
	{"innodb_data_pending_reads", "innodb_pages_read"},
	{"innodb_data_pending_writes", "innodb_pages_written"},
	{"innodb_data_pending_fsyncs", "innodb_data_fsyncs"},
	{"innodb_os_log_pending_writes", "innodb_os_log_written"},
	{"innodb_os_log_pending_fsyncs", "innodb_os_log_fsyncs"},
}

// statementGroup is the running statements of one account that have the same normalized text, with the oldest one's age and session.
type statementGroup struct {
	Count   int    `json:"count"`
	User    string `json:"user"`
	Text    string `json:"text"`
	Seconds int64  `json:"seconds"`
	Session uint64 `json:"session"`
}

func (g statementGroup) String() string {
	// A digest has a space after each dot, which would end the first sentence of a verdict.
	text := strings.ReplaceAll(strings.ReplaceAll(strings.Join(strings.Fields(g.Text), " "), " . ", "."), ". ", ".")
	return fmt.Sprintf("%d × %q of %s (the oldest is session %d, %d s)", g.Count, text, g.User, g.Session, g.Seconds)
}

// Workload reads what the server is doing. It uses the session of the status probes, because a pile-up may leave no connection free. It
// waits as long as ctx allows, because an overloaded server is slow to answer.
func (p *Probe) Workload(ctx context.Context) (topology.Workload, error) {
	var w topology.Workload
	var counters map[string]int64
	var groups []statementGroup
	err := p.awaitStatusConn(ctx, func(ctx context.Context, cn querier) error {
		return readRow(ctx, cn, workloadSQL, func(r *rowScanner) error {
			w.Committing = r.flag()
			if err := unmarshalAggregate(r.bytes(), &counters); err != nil {
				return err
			}
			return unmarshalAggregate(r.bytes(), &groups)
		})
	})
	if err != nil {
		return topology.Workload{}, conn.WrapError("read the workload", err)
	}
	for i, names := range diskCounters {
		w.Disk[i] = topology.DiskWork{Pending: counters[names[0]] > 0, Done: counters[names[1]]}
	}
	var texts []string
	for _, g := range groups {
		texts = append(texts, g.String())
	}
	w.Statements = strings.Join(texts, "; ")
	return w, nil
}
