package checksum

import "strconv"

// sessionVariables make the answers independent of the server's defaults, and limit how long a dead or frozen watcher's session holds
// locks.
var sessionVariables = map[string]string{
	"completion_type":       "NO_CHAIN",
	"transaction_isolation": "'REPEATABLE-READ'", // for snapshots, and for locks on rows that do not exist
	"optimizer_switch":      "'derived_merge=on'",
	"lock_wait_timeout":     "1",
	"net_write_timeout":     "1",
	"wait_timeout":          idleSeconds,
	"max_execution_time":    strconv.FormatInt(readTimeout.Milliseconds(), 10),

	"information_schema_stats_expiry": "0", // for UPDATE_TIME
}

// idleSeconds is the wait_timeout of a session that holds no locks.
const idleSeconds = "120"

// All statements run with MySQL 8.0.26 and later.
const (
	uuidSQL     = "SELECT @@GLOBAL.server_uuid"
	versionSQL  = "SELECT VERSION()"
	accountSQL  = "SELECT CURRENT_USER()"
	grantsSQL   = "SHOW GRANTS"
	sessionSQL  = "SELECT CONNECTION_ID()"
	ownedSQL    = "SELECT @@GLOBAL.gtid_owned"
	executedSQL = "SELECT @@GLOBAL.gtid_executed"
	awaitSQL    = "SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %g)"

	replicatingSQL = `SELECT COUNT(*) FROM performance_schema.replication_connection_status c
		JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
		WHERE CHANNEL_NAME = '' AND c.SERVICE_STATE <> 'OFF' AND a.SERVICE_STATE = 'ON'`
	activitySQL = `SELECT UNIX_TIMESTAMP(), (` + statementsSQL + `'statement/sql/create_table'), (` + statementsSQL +
		`'statement/sql/lock_tables'), (SELECT COALESCE(SUM(SUM_ERROR_RAISED), 0)
		FROM performance_schema.events_errors_summary_global_by_error WHERE ERROR_NUMBER = 3546)`
	statementsSQL = `SELECT COALESCE(SUM(COUNT_STAR), 0) FROM performance_schema.events_statements_summary_global_by_event_name
		WHERE EVENT_NAME = `
	// waitersSQL counts the sessions that a long SELECT may hold up.
	waitersSQL = `SELECT COUNT(*) FROM performance_schema.threads
		WHERE PROCESSLIST_STATE IN ('Waiting for table metadata lock', 'Waiting for table flush', 'Waiting for table level lock')`

	// With holdSQL the server ends a session, and its locks, a second after its last statement.
	holdSQL     = "SET SESSION wait_timeout = 1"
	idleSQL     = "SET SESSION wait_timeout = " + idleSeconds
	beginSQL    = "START TRANSACTION READ ONLY"
	snapshotSQL = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"
	lockRowSQL  = "SELECT /*+ MAX_EXECUTION_TIME(%d) */ 1 %s FOR SHARE"
	// lockTableSQL holds up no writer while it waits: MySQL lets writers go first.
	lockTableSQL = "LOCK TABLES %s READ"

	// tablesSQL leaves out TABLE_ROWS, for which the server would open every table and store its statistics. The write probes' table may
	// differ: a former master keeps the probes that nobody acknowledged.
	tablesSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, CREATE_TIME FROM information_schema.TABLES
		WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')
		AND (TABLE_SCHEMA, TABLE_NAME) <> ('failoverd', 'heartbeat')`
	estimatesSQL = `SELECT database_name, SUBSTRING_INDEX(table_name, '#p#', 1), SUM(n_rows) FROM mysql.innodb_table_stats GROUP BY 1, 2`
	tableSQL     = `SELECT ENGINE, CREATE_TIME FROM information_schema.TABLES WHERE %s AND TABLE_TYPE = 'BASE TABLE'`
	columnsSQL   = `SELECT COLUMN_NAME, DATA_TYPE, CHARACTER_SET_NAME, COLLATION_NAME, COLUMN_TYPE, IS_NULLABLE, EXTRA,
		COLUMN_DEFAULT IS NOT NULL, COLUMN_DEFAULT, GENERATION_EXPRESSION FROM information_schema.COLUMNS WHERE %s ORDER BY ORDINAL_POSITION`
	indexesSQL = `SELECT INDEX_NAME, NON_UNIQUE, IS_VISIBLE, COLUMN_NAME, NULLABLE, COLLATION, SUB_PART, EXPRESSION
		FROM information_schema.STATISTICS WHERE %s ORDER BY INDEX_NAME <> 'PRIMARY', INDEX_NAME, SEQ_IN_INDEX`
)
