package farm

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// session answers the statements of internal/mysql.
type session struct {
	server *Server
	id     uint32
	user   string
}

// Looks counts those of probes at all servers. Watchers that are short of processor time look less often.
var Looks atomic.Int64

// serve answers commands until the client leaves.
func (a *session) serve(conn *wire) {
	for {
		command, err := conn.next()
		if err != nil || len(command) == 0 {
			return
		}
		switch command[0] {
		case mysql.COM_PING:
			conn.answer(nil, nil)
		case mysql.COM_QUERY:
			a.answer(conn, string(command[1:]), asText)
		case mysql.COM_STMT_PREPARE:
			conn.prepared()
		case mysql.COM_STMT_EXECUTE: // the only statement that watchers prepare is that of their looks
			a.answer(conn, look, asBinary)
		case mysql.COM_STMT_CLOSE: // has no answer
		default:
			return
		}
	}
}

// answer runs statements until one fails.
func (a *session) answer(conn *wire, queries string, form func([]any) []byte) {
	a.server.chain.mu.Lock()
	defer a.server.chain.mu.Unlock()
	for conn.more = true; conn.more; {
		var query string
		query, queries, conn.more = strings.Cut(queries, ";")
		i := slices.IndexFunc(statements, func(known statement) bool { return strings.HasPrefix(query, known.begins) })
		if i < 0 {
			conn.refuse(mysql.ER_PARSE_ERROR, "the farm does not know: "+query[:min(len(query), 100)])
			conn.more = false
			return
		}
		conn.answer(statements[i].answer(a, query), form)
	}
}

type statement struct {
	begins string
	answer func(*session, string) *result
}

// A look at a master is two statements.
const look, events = "SELECT\n @@GLOBAL.server_uuid", "SELECT /*+ MAX_EXECUTION_TIME"

// statements are told by how they begin, the frequent ones first.
var statements = []statement{
	{look, (*session).facts},
	{events, func(*session, string) *result { return row(nil, 1) }}, // no disabled events, and all visible
	{"SELECT MAX(SUM_NUMBER_OF_BYTES_WRITE)", func(*session, string) *result { return row(4, 0) }},
	{"SELECT CONNECTION_ID()", func(a *session, _ string) *result { return row(int(a.id)) }},
	{"USE ", done(nil)},
	{"SHOW GRANTS", func(*session, string) *result { return row("GRANT ALL PRIVILEGES ON *.* TO `farm`@`%`") }},
	{"SHOW CREATE USER", func(*session, string) *result { return row("CREATE USER ... PASSWORD EXPIRE NEVER") }},
	{"SHOW BINARY LOG STATUS", func(*session, string) *result { return row("binlog.000001", 4, "", "", "") }},
	{"SELECT CONCAT(TABLE_SCHEMA", none},
	{"SELECT t.PROCESSLIST_ID", none}, // older sessions, long statements, halves of transactions
	{"SELECT GTID_SUBTRACT(", func(*session, string) *result { return row("") }},
	{"SELECT @@GLOBAL.server_uuid, @@GLOBAL.gtid_executed", func(a *session, _ string) *result {
		a.server.chain.pass()
		return row(a.server.UUID, a.server.set())
	}},
	{"SELECT @@GLOBAL.gtid_executed", func(a *session, _ string) *result { return row(a.server.set()) }},
	{"SELECT WAIT_FOR_EXECUTED_GTID_SET", func(a *session, _ string) *result {
		a.server.chain.pass()
		return row(0)
	}},
	{"SELECT GTID_SUBSET", func(*session, string) *result { return row(1) }},
	{"SELECT COALESCE((SELECT SERVICE_STATE", func(a *session, _ string) *result { return row(on(a.server.receives)) }},
	{"SELECT a.SERVICE_STATE", func(a *session, _ string) *result { return row(on(a.server.applies), 0, "") }},
	{"SELECT s.SERVICE_STATE", func(a *session, _ string) *result {
		return row(on(a.server.receives), flag(a.server.applies), 0, 0, 1, 0, "", "", "", 1, "", 0)
	}},
	{"SELECT s.SCHEMA_NAME", func(*session, string) *result { return row("shop") }},
	{"XA RECOVER", none},
	{"SELECT a.DESIRED_DELAY", none},
	{"SELECT EVENT_SCHEMA", none},
	{"SELECT CAST(NOW(6)", func(*session, string) *result {
		return row(time.Now().UTC().Add(2 * time.Second).Format("2006-01-02 15:04:05.000000"))
	}},
	{"SELECT @@GLOBAL.super_read_only OR @@GLOBAL.read_only, ", func(a *session, _ string) *result { return row(flag(a.server.closed), 0) }},
	{"SELECT @@GLOBAL.super_read_only", func(a *session, _ string) *result { return row(flag(a.server.closed)) }},
	{"SELECT VERSION()", func(*session, string) *result { return row(version) }},
	{"SELECT SUM(USER", func(*session, string) *result { return row(1, 0) }},
	{"SELECT i.VARIABLE_NAME", none},
	{"SELECT /* compared */", func(a *session, _ string) *result {
		return row(compared, nil, nil, nil, "00:00 and 00:00", a.server.UUID, int(a.server.started.Unix()))
	}},
	{"SELECT DIGEST_TEXT", none},
	{"SELECT CONCAT(LOGGED)", none},
	{"SELECT @@GLOBAL.skip_name_resolve", func(*session, string) *result { return row(1) }},
	{"SELECT CONCAT(User", none},
	{"SELECT CONCAT('`'", none},
	{"SELECT @@GLOBAL.require_secure_transport", func(*session, string) *result { return row(0, "") }},
	{"SET GLOBAL super_read_only = ON", done(func(s *Server, _ string) { s.closed = true })},
	{"SET GLOBAL super_read_only = IF", done(func(s *Server, _ string) { s.closed, s.opened = false, time.Now() })},
	{"SET GLOBAL offline_mode", done(func(s *Server, query string) { s.offline = strings.HasSuffix(query, "ON") })},
	{"SET GLOBAL rpl_semi_sync_source_enabled = OFF", done(func(s *Server, _ string) { s.acks = 0 })},
	{"SET GLOBAL rpl_semi_sync_source_timeout", done(func(s *Server, query string) {
		if found := wantedAcks.FindStringSubmatch(query); found != nil {
			s.acks, _ = strconv.Atoi(found[1])
		}
	})},
	{"SET GLOBAL rpl_semi_sync_replica_enabled", done(func(s *Server, query string) { s.offers = strings.HasSuffix(query, "ON") })},
	{"STOP REPLICA IO_THREAD", done((*Server).stopReceiver)},
	{"START REPLICA IO_THREAD", done(func(s *Server, _ string) { s.receives = true })},
	{"STOP REPLICA SQL_THREAD", done(func(s *Server, _ string) { s.applies = false })},
	{"START REPLICA SQL_THREAD", done(func(s *Server, _ string) { s.applies = true })},
	{"STOP REPLICA", done(func(s *Server, _ string) { s.receives, s.applies = false, false })},
	{"START REPLICA", done(func(s *Server, _ string) { s.receives, s.applies = true, true })},
	{"RESET REPLICA ALL", done(func(s *Server, _ string) { s.source = nil })},
	{"CHANGE REPLICATION SOURCE TO SOURCE_HOST", done((*Server).follow)},
	{"FLUSH OPTIMIZER_COSTS", done(func(s *Server, _ string) { s.committed[s.UUID]++ })},
	{"KILL ", done(nil)},
	{"SET ", done(nil)}, // of the session
}

var (
	wantedAcks   = regexp.MustCompile(`wait_for_replica_count = (\d+)`)
	wantedSource = regexp.MustCompile(`SOURCE_HOST = '([0-9.]+)'`)
)

// stopReceiver is the first thing that a failover changes.
func (s *Server) stopReceiver(string) {
	s.receives = false
	if s.chain.revoked.IsZero() {
		s.chain.revoked = time.Now()
	}
}

func (s *Server) follow(query string) {
	s.source = nil
	found := wantedSource.FindStringSubmatch(query)
	for _, other := range s.chain.Servers {
		if found != nil && other.Host == found[1] {
			s.source = other
		}
	}
}

// facts has the columns of the watchers' look, in its order.
func (a *session) facts(string) *result {
	s := a.server
	if a.user == Accounts[0] {
		Looks.Add(1)
	}
	s.chain.pass()
	settings := fmt.Sprintf(settings, s.Host, s.Port, on(s.offers), on(s.acks > 0), max(s.acks, 1))
	uptime := int(time.Since(s.started).Seconds()) + 3600
	status := fmt.Sprintf(status, uptime, on(s.acks > 0), s.ackers())
	link := make([]any, 21)
	if s.source != nil {
		silence := any(100_000.0) // microseconds
		if s.source.down || !s.receives {
			silence = 3_600_000_000.0
		}
		io := on(s.receives)
		if s.receives && s.source.down {
			io = "CONNECTING"
		}
		link = []any{s.source.Host, s.source.Port, s.source.UUID, io, on(s.applies), silence, silence, "", s.set(), 1, 0.5,
			1, 0, "", "", "", 1, 0, "", 0, ""}
	}
	columns := append([]any{s.UUID, version, s.id, flag(s.closed), flag(s.closed), flag(s.offline), s.set(), "", settings,
		status, 151}, link...)
	return row(append(columns, 0, 0, 0, "", "", 0, 0, nil, s.dumpThreads(), nil, nil, nil, s.id, int(s.started.Unix())+uptime, 0)...)
}

func (s *Server) dumpThreads() string {
	var threads []string
	for _, r := range s.chain.Servers {
		if r.source == s && r.receives && !r.down {
			threads = append(threads, fmt.Sprintf(`{"id": %d, "host": %q, "set": {"replica_uuid": %q, "rpl_semi_sync_replica": "%d"}}`,
				r.id, r.Host, r.UUID, flag(r.offers)))
		}
	}
	return "[" + strings.Join(threads, ", ") + "]"
}

// The settings are as they should be.
const (
	settings = `{"binlog_error_action": "ABORT_SERVER", "binlog_format": "ROW", "binlog_row_metadata": "FULL", ` +
		`"clone_valid_donor_list": "", ` +
		`"enforce_gtid_consistency": "ON", "event_scheduler": "ON", "gtid_mode": "ON", "innodb_flush_log_at_trx_commit": "1", "log_bin": "ON", ` +
		`"log_replica_updates": "ON", "max_connect_errors": "1000000", "performance_schema": "ON", "relay_log_recovery": "OFF", ` +
		`"binlog_group_commit_sync_delay": "0", "binlog_group_commit_sync_no_delay_count": "0", "replica_parallel_workers": "32", ` +
		`"replica_exec_mode": "STRICT", "replica_net_timeout": "60", "replica_preserve_commit_order": "ON", "replica_skip_errors": "OFF", ` +
		`"report_host": "%s", "report_port": "%d", "rpl_semi_sync_replica_enabled": "%s", ` +
		`"rpl_semi_sync_source_enabled": "%s", "rpl_semi_sync_source_timeout": "1000000000", ` +
		`"rpl_semi_sync_source_wait_for_replica_count": "%d", "rpl_semi_sync_source_wait_no_replica": "ON", ` +
		`"rpl_semi_sync_source_wait_point": "AFTER_SYNC", "sync_binlog": "1", "sync_relay_log": "1"}`
	status = `{"uptime": "%d", "threads_connected": "9", ` +
		`"rpl_semi_sync_source_status": "%s", "rpl_semi_sync_source_clients": "%d", "rpl_semi_sync_source_wait_sessions": "0"}`
)

// compared has a value for each variable that servers must agree on.
var compared = `{"` + strings.Join(variables.Names(func(v variables.Variable) bool { return v.Alike != 0 }), `": "67108864", "`) +
	`": "67108864"}`

func on(yes bool) string {
	if yes {
		return "ON"
	}
	return "OFF"
}

func flag(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

func row(values ...any) *result { return &result{len(values), values} }

func none(*session, string) *result { return &result{columns: 8} }

// done is the answer to a statement that changes the server.
func done(change func(*Server, string)) func(*session, string) *result {
	return func(a *session, query string) *result {
		if change != nil {
			a.server.chain.pass()
			change(a.server, query)
		}
		return nil
	}
}
