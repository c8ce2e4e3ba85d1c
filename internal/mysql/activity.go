package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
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

// All of these need 8.0 and SELECT on performance_schema.
const (
	// statementText is the statement of a session without its values. It needs the columns thread and info.
	statementText = `COALESCE((SELECT NULLIF(s.DIGEST_TEXT, '') FROM performance_schema.events_statements_current s
 WHERE s.THREAD_ID = thread ORDER BY s.EVENT_ID LIMIT 1), ` + beforeLiterals + `, '')`

	// overviewSQL reads the connections by user, the waits of commits, and whether any statement has run long enough to be waiting.
	overviewSQL = `SELECT /*+ MAX_EXECUTION_TIME(500) */ @@GLOBAL.max_connections,
 (SELECT JSON_ARRAYAGG(JSON_OBJECT('user', user, 'sessions', n, 'idle', idle, 'expendable', expendable & 0xFFFFFFFF))
  FROM (SELECT PROCESSLIST_USER user, COUNT(*) n, COUNT(IF(PROCESSLIST_COMMAND = 'Sleep', 1, NULL)) idle,
    MAX(IF(PROCESSLIST_COMMAND = 'Sleep', GREATEST(PROCESSLIST_TIME, 0) + 1, 0) << 32 | PROCESSLIST_ID) expendable
   FROM performance_schema.threads WHERE CONNECTION_TYPE IS NOT NULL AND PROCESSLIST_USER IS NOT NULL
   GROUP BY user ORDER BY n DESC LIMIT 5) most),
 (SELECT JSON_OBJECT('syncs', SUM(COUNT_MISC) DIV 1, 'syncMicros', SUM(SUM_TIMER_MISC) DIV 1000000,
   'delayMicros', @@GLOBAL.binlog_group_commit_sync_delay) FROM performance_schema.file_summary_by_event_name
  WHERE EVENT_NAME IN ('wait/io/file/sql/binlog', 'wait/io/file/innodb/innodb_log_file')),
 (SELECT JSON_OBJECTAGG(IF(VARIABLE_NAME LIKE '%time', 'ackMicros', 'acks'), CAST(VARIABLE_VALUE AS SIGNED))
  FROM performance_schema.global_status WHERE VARIABLE_NAME LIKE 'Rpl_semi_sync_%_tx_wait%'),
 EXISTS (SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_COMMAND IN ('Query', 'Execute', 'Prepare') AND PROCESSLIST_TIME > 0)`

	// lockWaitsSQL reads pairs of a thread that waits for a row or a table, and one that is ahead of it. A queue of n at one row has n²/2.
	// The lock of an inserted row is recorded under the thread that first ran into it. The holder is 0 then. A reader of a table
	// holds up only an exclusive request, and others wait behind that request.
	lockWaitsSQL = `SELECT /*+ MAX_EXECUTION_TIME(500) */ JSON_ARRAYAGG(JSON_ARRAY(waiter, holder)) FROM (
 (SELECT REQUESTING_THREAD_ID waiter, COALESCE(x.THREAD_ID, 0) holder FROM performance_schema.data_lock_waits
  LEFT JOIN performance_schema.events_transactions_current x ON x.THREAD_ID = BLOCKING_THREAD_ID AND x.THREAD_ID <> REQUESTING_THREAD_ID
   AND x.STATE = 'ACTIVE' AND COALESCE(x.NESTING_EVENT_ID, 0) <= BLOCKING_EVENT_ID LIMIT 20000) UNION ALL
 (SELECT w.thread, h.OWNER_THREAD_ID FROM (SELECT OWNER_THREAD_ID thread, OBJECT_SCHEMA, OBJECT_NAME,
    LOCK_TYPE IN ` + exclusiveLocks + ` exclusive FROM performance_schema.metadata_locks
   WHERE OBJECT_TYPE = 'TABLE' AND LOCK_STATUS = 'PENDING' LIMIT 2000) w
  JOIN performance_schema.metadata_locks h IGNORE INDEX (OBJECT_TYPE) USING (OBJECT_SCHEMA, OBJECT_NAME)
  WHERE h.OBJECT_TYPE = 'TABLE' AND IF(h.LOCK_STATUS = 'GRANTED', w.exclusive OR h.LOCK_TYPE <> 'SHARED_READ',
   NOT w.exclusive AND h.LOCK_TYPE IN ` + exclusiveLocks + `) LIMIT 20000)) pairs`
	exclusiveLocks = `('EXCLUSIVE', 'SHARED_NO_READ_WRITE')`

	// onlyWritersSQL takes the threads whose holder is unknown, and all that wait. It reads pairs of each with the only long transaction that
	// has written to its tables. data_locks knows for sure, but a reading of it stalls InnoDB if a transaction has many locks.
	onlyWritersSQL = `SELECT /*+ MAX_EXECUTION_TIME(500) */ JSON_ARRAYAGG(JSON_ARRAY(waiter, holder)) FROM (
 SELECT waiter, MIN(writer) holder FROM (SELECT OWNER_THREAD_ID waiter, OBJECT_SCHEMA, OBJECT_NAME FROM performance_schema.metadata_locks
   WHERE OBJECT_TYPE = 'TABLE' AND OWNER_THREAD_ID IN (%s) LIMIT 2000) w
 JOIN (SELECT THREAD_ID writer, OBJECT_SCHEMA, OBJECT_NAME FROM performance_schema.metadata_locks
   JOIN performance_schema.events_transactions_current ON THREAD_ID = OWNER_THREAD_ID AND STATE = 'ACTIVE' AND TIMER_WAIT > 3e12
   WHERE LOCK_TYPE = 'SHARED_WRITE' AND THREAD_ID NOT IN (%s) LIMIT 2000) h USING (OBJECT_SCHEMA, OBJECT_NAME)
 GROUP BY waiter HAVING COUNT(DISTINCT writer) = 1) pairs`

	// longSessionsSQL takes the length of a statement, the threads that are listed first and at any age, the least age in milliseconds, and
	// the number of sessions. An applier's PROCESSLIST_TIME counts from when the master began the statement.
	longSessionsSQL = `SELECT /*+ MAX_EXECUTION_TIME(500) */ JSON_ARRAYAGG(JSON_OBJECT('thread', thread, 'id', id, 'applier', applier = 1,
 'user', user, 'host', host, 'database', db, 'state', state, 'statementMs', statement_ms, 'transactionMs', transaction_ms, 'idleMs', idle_ms,
 'sourceMs', source_ms, 'statement', LEFT(` + statementText + `, %[1]d),
 'percent', (SELECT 100 * WORK_COMPLETED DIV WORK_ESTIMATED FROM performance_schema.events_stages_current WHERE THREAD_ID = thread LIMIT 1)))
FROM (SELECT * FROM (SELECT t.THREAD_ID thread, t.PROCESSLIST_ID id, ` + applies + ` applier, t.PROCESSLIST_USER user,
   t.PROCESSLIST_HOST host, t.PROCESSLIST_DB db, t.PROCESSLIST_STATE state, LEFT(t.PROCESSLIST_INFO, 500) info,
   IF(t.PROCESSLIST_COMMAND = 'Sleep' OR ` + applies + `,
    TIMESTAMPDIFF(SECOND, w.APPLYING_TRANSACTION_START_APPLY_TIMESTAMP, NOW(6)), t.PROCESSLIST_TIME) * 1000 statement_ms,
   IF(t.PROCESSLIST_COMMAND = 'Sleep', t.PROCESSLIST_TIME * 1000, 0) idle_ms, x.TIMER_WAIT DIV 1000000000 transaction_ms,
   GREATEST(t.PROCESSLIST_TIME - TIMESTAMPDIFF(SECOND, w.APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP, NOW(6)), 0) * 1000 source_ms
  FROM performance_schema.threads t
  LEFT JOIN performance_schema.events_transactions_current x ON x.THREAD_ID = t.THREAD_ID AND x.STATE = 'ACTIVE'
  LEFT JOIN (SELECT * FROM performance_schema.replication_applier_status_by_worker WHERE APPLYING_TRANSACTION <> '' LIMIT 1024) w
   ON w.THREAD_ID = t.THREAD_ID
  WHERE t.PROCESSLIST_ID <> CONNECTION_ID() AND t.PROCESSLIST_COMMAND <> 'Daemon' AND NOT ` + dumps + `
   AND NOT t.PROCESSLIST_STATE <=> 'Waiting for preceding transaction to commit') sessions
 WHERE thread IN (%[2]s) OR GREATEST(COALESCE(statement_ms, -1), COALESCE(transaction_ms, -1)) >= %[3]d
 ORDER BY thread IN (%[2]s) OR applier DESC, GREATEST(COALESCE(statement_ms, 0), COALESCE(transaction_ms, 0)) DESC, id LIMIT %[4]d) chosen`
)

// Activity returns the sessions whose statement or transaction has lasted for long or more; long counts in whole seconds. It uses the
// session of the status probes, and gives it back after each query. The literals of statements do not leave the server.
func (p *Probe) Activity(ctx context.Context, long time.Duration) (topology.Activity, error) {
	var a topology.Activity
	var mayWait bool
	var waits lockWaits
	var err error
	read := func(query string, scan func(*rowScanner) error) {
		if err == nil {
			err = p.awaitStatusConn(ctx, func(ctx context.Context, cn querier) error { return readRow(ctx, cn, query, scan) })
		}
	}
	read(overviewSQL, func(r *rowScanner) error {
		a.MaxConnections = int(r.integer())
		err := cmp.Or(unmarshalAggregate(r.bytes(), &a.Accounts), unmarshalAggregate(r.bytes(), &a.CommitWaits),
			unmarshalAggregate(r.bytes(), &a.CommitWaits))
		slices.SortStableFunc(a.Accounts, func(a, b topology.AccountSessions) int { return b.Sessions - a.Sessions })
		mayWait = r.flag()
		return err
	})
	read(recordedSQL, func(r *rowScanner) error {
		a.Missing = missingInstruments(r.flag(), r.text(), r.flag(), r.flag())
		return nil
	})
	if err == nil && mayWait {
		add := func(r *rowScanner) error {
			var more lockWaits
			err := unmarshalAggregate(r.bytes(), &more)
			waits = append(waits, more...)
			return err
		}
		if read(lockWaitsSQL, add); err == nil && len(waits.withoutHolder()) > 0 {
			waiting, _ := waits.roots()
			read(fmt.Sprintf(onlyWritersSQL, threadList(waits.withoutHolder()), threadList(waiting)), add)
		}
		if conn.ErrorNumber(err) != 0 {
			a.Missing, err = append(a.Missing, "who waits for whose lock: "+err.Error()), nil
		}
	}
	if err == nil {
		waiting, blocks := waits.roots()
		first := threadList(blocks)
		read(fmt.Sprintf(longSessionsSQL, maxStatement+1, first, long.Milliseconds(), maxSessions+1), func(r *rowScanner) (err error) {
			a.Sessions, err = parseSessions(r.bytes(), waiting, blocks)
			a.More, a.Sessions = len(a.Sessions) > maxSessions, a.Sessions[:min(len(a.Sessions), maxSessions)]
			return err
		})
	}
	if conn.ErrorNumber(err) == conn.CodeTableDenied {
		return topology.Activity{}, fmt.Errorf("the probe account lacks a privilege. Run on the master: "+
			"GRANT SELECT ON performance_schema.* TO %s", conn.Grantee(p.cfg.Account))
	} else if err != nil { // the query may still be filling a in
		return topology.Activity{}, conn.WrapError("read the sessions", err)
	}
	return a, nil
}

func parseSessions(text []byte, waiting map[uint64]bool, blocks map[uint64]int) ([]topology.LongSession, error) {
	var rows []struct {
		topology.LongSession
		Thread uint64 `json:"thread"`
	}
	err := unmarshalAggregate(text, &rows)
	all := []topology.LongSession{}
	for _, s := range rows {
		s.Statement, s.Waits, s.Blocks = truncateStatement(s.Statement), waiting[s.Thread], blocks[s.Thread]
		verb, _, _ := strings.Cut(s.Statement, " ")
		s.DDL = slices.Contains([]string{"ALTER", "CREATE", "DROP", "OPTIMIZE"}, strings.ToUpper(verb))
		all = append(all, s.LongSession)
	}
	slices.SortFunc(all, func(a, b topology.LongSession) int {
		return cmp.Or(b.Blocks-a.Blocks, cmp.Compare(b.Age(), a.Age()), cmp.Compare(a.ID, b.ID))
	})
	return all, err
}

// lockWaits has pairs of a waiting thread and one that it waits for.
type lockWaits [][2]uint64

func (pairs lockWaits) withoutHolder() map[uint64]bool {
	waiting := map[uint64]bool{}
	for _, pair := range pairs {
		if pair[1] == 0 {
			waiting[pair[0]] = true
		}
	}
	return waiting
}

// threadList returns the keys for an IN list, which must not be empty.
func threadList[V bool | int](threads map[uint64]V) string {
	list := []byte("0")
	for thread := range threads {
		list = fmt.Appendf(list, ", %d", thread)
	}
	return string(list)
}

// roots returns the threads that wait, and for each holder that does not wait itself, how many are behind it.
func (pairs lockWaits) roots() (waiting map[uint64]bool, blocks map[uint64]int) {
	waiting, blocks = map[uint64]bool{}, map[uint64]int{}
	behind := map[uint64][]uint64{}
	for _, pair := range pairs {
		waiting[pair[0]], behind[pair[1]] = true, append(behind[pair[1]], pair[0])
	}
	for holder := range behind {
		if waiting[holder] {
			continue
		}
		reached := map[uint64]bool{}
		for queue := slices.Clone(behind[holder]); len(queue) > 0; queue = queue[1:] {
			if !reached[queue[0]] {
				reached[queue[0]], queue = true, append(queue, behind[queue[0]]...)
			}
		}
		blocks[holder] = len(reached)
	}
	return waiting, blocks
}

func truncateStatement(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if runes := []rune(text); len(runes) > maxStatement {
		return string(runes[:maxStatement-1]) + "…"
	}
	return text
}

// missingInstruments lists what performance_schema does not record, each with the setting that enables it. MySQL records all of it by
// default.
func missingInstruments(on bool, consumers string, timed, digests bool) (missing []string) {
	if !on {
		return []string{"all sessions: my.cnf needs performance_schema = ON, then a restart"}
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
	return missing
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
     AND NOT ` + isOwnSession + `) sessions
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
