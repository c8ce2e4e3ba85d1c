package replace

// This file has the statements that only a restore into a server in use sends. All run since 8.0.19.

// workPrefix is in the names of the work tables, and begins that of the database with the stored plan. Release 0.4.0 filled its tables in
// further such databases.
const workPrefix = "failoverd_undo_"

// Queries that read the state of a server in use.
const (
	// liveSourcesSQL names the sources of a server that replicates, or is read-only and may do so again.
	liveSourcesSQL = `SELECT CONCAT(IF(c.HOST LIKE '%:%', CONCAT('[', c.HOST, ']'), c.HOST), ':', c.PORT)
 FROM performance_schema.replication_connection_configuration c
 JOIN performance_schema.replication_connection_status r USING (CHANNEL_NAME)
 JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
 WHERE c.HOST <> '' AND (@@GLOBAL.read_only OR r.SERVICE_STATE <> 'OFF' OR a.SERVICE_STATE <> 'OFF')`
	workDatabasesSQL = `SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME REGEXP '^` + workPrefix + `[0-9]+$'`
	// contentsSQL counts what a database holds.
	contentsSQL = `SELECT COUNT(*) FROM (SELECT TABLE_SCHEMA AS db FROM information_schema.TABLES
 UNION ALL SELECT ROUTINE_SCHEMA FROM information_schema.ROUTINES
 UNION ALL SELECT EVENT_SCHEMA FROM information_schema.EVENTS) o WHERE db = ?`
	sessionValuesSQL = `SELECT LOWER(VARIABLE_NAME), COALESCE(VARIABLE_VALUE, '') FROM performance_schema.session_variables`
	allDatabasesSQL  = `SELECT SCHEMA_NAME FROM information_schema.SCHEMATA`
	allTablesSQL     = `SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE = 'VIEW' FROM information_schema.TABLES`
	// ownersSQL lists the foreign keys and checks of a database, with their tables. Their names are unique in the database.
	ownersSQL = `SELECT CONSTRAINT_TYPE, CONSTRAINT_NAME, TABLE_NAME FROM information_schema.TABLE_CONSTRAINTS
 WHERE TABLE_SCHEMA = ? AND CONSTRAINT_TYPE IN ('FOREIGN KEY', 'CHECK')`
	triggerOwnersSQL = `SELECT 'TRIGGER', TRIGGER_NAME, EVENT_OBJECT_TABLE FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ?`
	referencesSQL    = `SELECT CONSTRAINT_SCHEMA, TABLE_NAME, UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME, DELETE_RULE, UPDATE_RULE
 FROM information_schema.REFERENTIAL_CONSTRAINTS`
	liveHistogramsSQL = `SELECT SCHEMA_NAME, TABLE_NAME, COLUMN_NAME, HISTOGRAM->>'$."number-of-buckets-specified"'
 FROM information_schema.COLUMN_STATISTICS ORDER BY 1, 2, 3`
	routineGrantsSQL = `SELECT Routine_type, Db, Routine_name, User, Host, UPPER(REPLACE(Proc_priv, 'Grant', 'Grant option'))
 FROM mysql.procs_priv WHERE Proc_priv <> '' ORDER BY User, Host`
	distrustsFunctionsSQL = `SELECT @@GLOBAL.log_bin AND NOT @@GLOBAL.log_bin_trust_function_creators`
	counterSQL            = `SELECT COALESCE(MAX(AUTO_INCREMENT), 0) FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`
	// holdersSQL lists the table locks of other sessions. The event ID distinguishes successive locks of one session.
	holdersSQL = `SELECT l.OBJECT_SCHEMA, l.OBJECT_NAME, t.PROCESSLIST_ID, l.OWNER_EVENT_ID,
 CONCAT_WS('@', t.PROCESSLIST_USER, t.PROCESSLIST_HOST)
 FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID
 WHERE l.OBJECT_TYPE = 'TABLE' AND l.LOCK_STATUS = 'GRANTED' AND t.PROCESSLIST_ID <> CONNECTION_ID()`
	// orphansSQL counts rows without a parent. It locks no row, and gives up on a large table.
	orphansSQL = "SELECT /*+ MAX_EXECUTION_TIME(10000) */ COUNT(*) FROM %s c WHERE %s AND NOT EXISTS (SELECT 1 FROM %s p WHERE %s)"
)

// bodiesSQL are the queries for the kind, database, name and body of all views and stored programs.
var bodiesSQL = []string{
	`SELECT 'view', TABLE_SCHEMA, TABLE_NAME, COALESCE(VIEW_DEFINITION, '') FROM information_schema.VIEWS ORDER BY 2, 3`,
	`SELECT LOWER(ROUTINE_TYPE), ROUTINE_SCHEMA, ROUTINE_NAME, COALESCE(ROUTINE_DEFINITION, '')
 FROM information_schema.ROUTINES ORDER BY 2, 3`,
	`SELECT 'trigger', TRIGGER_SCHEMA, TRIGGER_NAME, ACTION_STATEMENT FROM information_schema.TRIGGERS ORDER BY 2, 3`,
	`SELECT 'event', EVENT_SCHEMA, EVENT_NAME, EVENT_DEFINITION FROM information_schema.EVENTS ORDER BY 2, 3`,
}

// Statements for the placement plan, which is stored on the server (and so on its replicas) while it is carried out.
const (
	planDatabase = workPrefix + "0"
	planTable    = planDatabase + ".plan"
	readPlanSQL  = `SELECT plan FROM ` + planTable + ` ORDER BY id`
	// beginPlanSQL adds a second row, which says that a table in use may have been changed.
	beginPlanSQL = `REPLACE INTO ` + planTable + ` VALUES (2, '')`
	addPlanSQL   = `INSERT INTO ` + planTable + ` VALUES (1, ?)`
)

// Statements that give a table its rows under its own name.
const (
	logsRowsSQL = `SELECT @@SESSION.binlog_format = 'ROW'`
	lengthSQL   = "COALESCE(LENGTH(%s), 0)"
	extentSQL   = "SELECT /*+ MAX_EXECUTION_TIME(20000) */ COUNT(*), COALESCE(SUM(n), 0) FROM (SELECT %s AS n FROM %s LIMIT %d) r"
	selectSQL   = " SELECT %s FROM %s"
	copyRowsSQL = "INSERT INTO %s (%s)"
	markClause  = "CONSTRAINT %s CHECK (1 = 1)"

	createLikeSQL    = "CREATE TABLE IF NOT EXISTS %s LIKE %s"
	dropHistogramSQL = "ANALYZE TABLE %s DROP HISTOGRAM ON %s"
	manualCommitSQL  = "SET autocommit = 0"
	autocommitSQL    = "SET autocommit = 1"
	sessionIDSQL     = "SELECT CONNECTION_ID()"

	waitsSQL = `SELECT COUNT(*) > 0 FROM performance_schema.threads
 WHERE PROCESSLIST_ID = ? AND PROCESSLIST_STATE = 'Waiting for table metadata lock'`
	hasTableSQL   = `SELECT COUNT(*) > 0 FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`
	hasTriggerSQL = `SELECT COUNT(*) > 0 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?`
	hasCheckSQL   = `SELECT COUNT(*) > 0 FROM information_schema.TABLE_CONSTRAINTS
 WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND CONSTRAINT_NAME = ?`

	// The rows of the plan's table from firstRefillID on say which moves have refilled their table.
	firstRefillID = 3
	refilledSQL   = `INSERT INTO ` + planTable + ` VALUES (%d, '')`
	isRefilledSQL = `SELECT COUNT(*) > 0 FROM ` + planTable + ` WHERE id = ?`
)

// makePlanSQL creates the table that stores the placement plan.
var makePlanSQL = []string{
	`CREATE DATABASE ` + planDatabase,
	`USE ` + planDatabase,
	`CREATE TABLE ` + planTable + ` (id INT NOT NULL PRIMARY KEY, plan LONGTEXT CHARACTER SET utf8mb4 NOT NULL) ENGINE = InnoDB`,
}

// Statements that change, lock and rename tables.
const (
	useSQL          = "USE %s"
	alterSQL        = "ALTER TABLE %s %s"
	counterClause   = "AUTO_INCREMENT = %d"
	dropTableSQL    = "DROP TABLE IF EXISTS %s"
	dropDatabaseSQL = "DROP DATABASE IF EXISTS %s"
	deleteAllSQL    = `DELETE FROM %s`
	// shortLockWaitSQL sets the shortest possible timeout, because other sessions queue behind one that waits for a table.
	shortLockWaitSQL  = "SET lock_wait_timeout = 1"
	normalLockWaitSQL = "SET lock_wait_timeout = 60"
	lockTablesSQL     = "LOCK TABLES %s WRITE"
	unlockSQL         = "UNLOCK TABLES"
	renameSQL         = "RENAME TABLE %s"
	inPlace           = ", ALGORITHM = INPLACE"
)

// The MySQL error numbers that a restore into a server in use handles.
const (
	errBadOption     = 1031
	errUnknownDB     = 1049
	errTableFull     = 1114
	errRowTooLarge   = 1118
	errNothingToDrop = 1091
	errLockWait      = 1205
	errDeadlock      = 1213
	errNoTrigger     = 1360
	errMixedEngines  = 1785
	errKeyNameTaken  = 1826
	errNoCheck       = 3821
)
