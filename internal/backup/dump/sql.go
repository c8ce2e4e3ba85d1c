package dump

import (
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// The statements of this package, except those built from table and column names (read.go, locks.go, ranges.go). A comment gives the oldest
// MySQL version for its statement, and after "Privilege" the least privilege that it needs (see Grants).
const (
	// initSessionSQL sets every variable that could affect a result. Text is not converted, times are UTC, statements have no time limit, and
	// the server waits while the store is slow. Definitions are printed in full, and passwords in hexadecimal. Needs 8.0.17; generated
	// invisible primary keys exist since 8.0.30.
	initSessionSQL = `SET SESSION sql_mode = '', time_zone = '+00:00', character_set_results = NULL,
 transaction_isolation = 'REPEATABLE-READ', transaction_read_only = 0, autocommit = 1, completion_type = 'NO_CHAIN', lock_wait_timeout = 1, max_execution_time = 0,
 wait_timeout = 604800, net_write_timeout = 86400, net_read_timeout = 600, group_concat_max_len = 4294967295,
 sql_select_limit = 18446744073709551615, sql_safe_updates = 0, sql_big_selects = 1, sql_quote_show_create = 1, information_schema_stats_expiry = 0,
 optimizer_switch = 'derived_merge=on',
 print_identified_with_as_hex = ON /*!80030 , show_gipk_in_create_table_and_information_schema = ON */`

	// aboutSQL reads the server's identity and mode. Any version.
	aboutSQL = `SELECT @@GLOBAL.server_uuid, VERSION(), @@GLOBAL.gtid_mode, @@GLOBAL.super_read_only`

	// executedSQL reads the executed GTIDs. Any version.
	executedSQL = `SELECT @@GLOBAL.gtid_executed`

	// ownedSQL lists the transactions that are being committed. Any version.
	ownedSQL = `SELECT @@GLOBAL.gtid_owned`

	// appliersSQL lists the channels whose applier runs. 8.0. Privilege: SELECT on
	// performance_schema's replication tables.
	appliersSQL = `SELECT CHANNEL_NAME FROM performance_schema.replication_applier_status
WHERE SERVICE_STATE = 'ON' ORDER BY CHANNEL_NAME`

	// applyingSQL names the oldest transaction that is being applied, and its age in microseconds. Needs the same as appliersSQL.
	applyingSQL = `SELECT APPLYING_TRANSACTION, TIMESTAMPDIFF(MICROSECOND, APPLYING_TRANSACTION_START_APPLY_TIMESTAMP, NOW(6))
FROM performance_schema.replication_applier_status_by_worker WHERE SERVICE_STATE = 'ON' AND APPLYING_TRANSACTION <> ''
ORDER BY 2 DESC LIMIT 1`

	// replicationSQL gives the state of the receiver, what it received, and three times in microseconds: of the last heartbeat,
	// and when the last applied transaction was committed at the master and here. The same.
	replicationSQL = `SELECT s.SERVICE_STATE, s.RECEIVED_TRANSACTION_SET, CAST(UNIX_TIMESTAMP(s.LAST_HEARTBEAT_TIMESTAMP) * 1000000 AS SIGNED),
 CAST(UNIX_TIMESTAMP(w.committed) * 1000000 AS SIGNED), CAST(UNIX_TIMESTAMP(w.applied) * 1000000 AS SIGNED)
FROM performance_schema.replication_connection_configuration c
JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME),
 (SELECT MAX(LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) committed, MAX(LAST_APPLIED_TRANSACTION_END_APPLY_TIMESTAMP) applied
  FROM performance_schema.replication_applier_status_by_worker WHERE LAST_APPLIED_TRANSACTION <> '') w
WHERE c.HOST <> '' ORDER BY c.CHANNEL_NAME LIMIT 1`

	// pauseSQL stops an applier after its present transaction, and starts it when a named lock is free or after some seconds.
	// The server runs all statements of a request, even if the client is gone. Privilege: REPLICATION_SLAVE_ADMIN.
	pauseSQL = `STOP REPLICA SQL_THREAD FOR CHANNEL %[1]s; DO GET_LOCK(%[2]s, %[3]d); START REPLICA SQL_THREAD FOR CHANNEL %[1]s`
	// startApplierSQL starts one channel's applier. Privilege: REPLICATION_SLAVE_ADMIN.
	startApplierSQL = `START REPLICA SQL_THREAD FOR CHANNEL %s`

	// lockInstanceSQL lets rows be written and no definition or account be changed. It
	// keeps a running applier from being stopped (error 3857), so it comes after that.
	// 8.0. Privilege: BACKUP_ADMIN.
	lockInstanceSQL   = `LOCK INSTANCE FOR BACKUP`
	unlockInstanceSQL = `UNLOCK INSTANCE`

	// lockReadSQL blocks all writes on a writable server. Privilege: RELOAD, LOCK TABLES.
	lockReadSQL   = `FLUSH TABLES WITH READ LOCK`
	unlockReadSQL = `UNLOCK TABLES`

	// killSQL ends a session of the same account, which needs no privilege.
	killSQL      = `KILL %d`
	killQuerySQL = `KILL QUERY %d`

	// blockersSQL lists the sessions that keep locks for long: those whose statement has
	// run for a second with tables open, and those that locked tables or the instance.
	// 8.0. Privilege: SELECT on performance_schema.
	blockersSQL = `SELECT t.PROCESSLIST_ID, CONCAT(t.PROCESSLIST_USER, '@', t.PROCESSLIST_HOST), MAX(t.PROCESSLIST_TIME),
 MIN(IF(l.OBJECT_TYPE = 'TABLE', CONCAT(l.OBJECT_SCHEMA, '.', l.OBJECT_NAME), LOWER(l.OBJECT_TYPE)))
FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID
WHERE l.LOCK_STATUS = 'GRANTED' AND t.PROCESSLIST_ID <> CONNECTION_ID()
 AND (l.OBJECT_TYPE = 'TABLE' AND l.OBJECT_SCHEMA <> 'performance_schema' AND t.PROCESSLIST_COMMAND <> 'Sleep' AND t.PROCESSLIST_TIME >= 1
  OR l.OBJECT_TYPE = 'TABLE' AND l.LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_READ_WRITE', 'EXCLUSIVE')
  OR l.OBJECT_TYPE = 'BACKUP LOCK' AND l.LOCK_TYPE = 'SHARED')
GROUP BY t.PROCESSLIST_ID, t.PROCESSLIST_USER, t.PROCESSLIST_HOST ORDER BY MAX(t.PROCESSLIST_TIME) DESC, t.PROCESSLIST_ID`

	// stalledSQL lists the sessions that wait for a table, and says whether it is for all users to close it. 8.0. Privilege:
	// SELECT on performance_schema.
	stalledSQL = `SELECT PROCESSLIST_ID, CONCAT_WS('@', PROCESSLIST_USER, PROCESSLIST_HOST), PROCESSLIST_STATE = 'Waiting for table flush'
FROM performance_schema.threads WHERE PROCESSLIST_STATE LIKE 'Waiting for table %'`

	// waitingSQL lists the sessions that wait to change a table, and says whether they wait for its readers too. The same.
	waitingSQL = `SELECT t.PROCESSLIST_ID, CONCAT_WS('@', t.PROCESSLIST_USER, t.PROCESSLIST_HOST), w.OBJECT_SCHEMA, w.OBJECT_NAME,
 w.LOCK_TYPE IN ('EXCLUSIVE', 'SHARED_NO_READ_WRITE')
FROM performance_schema.metadata_locks w JOIN performance_schema.threads t ON t.THREAD_ID = w.OWNER_THREAD_ID
WHERE w.OBJECT_TYPE = 'TABLE' AND w.LOCK_STATUS = 'PENDING'
 AND w.LOCK_TYPE IN ('EXCLUSIVE', 'SHARED_NO_READ_WRITE', 'SHARED_WRITE', 'SHARED_WRITE_LOW_PRIO')`

	// beginSQL opens a view of the data as of now.
	beginSQL = `START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY`
	// savepointSQL follows it. releaseSQL releases the metadata locks that were taken since, and keeps the view.
	savepointSQL = `SAVEPOINT unlocked`
	releaseSQL   = `ROLLBACK TO SAVEPOINT unlocked`

	// lockSQL takes a lock of that name if it is free, and names the session that holds it otherwise. Any version; no
	// privilege.
	lockSQL = `SELECT GET_LOCK(%[1]s, 0), IS_USED_LOCK(%[1]s)`

	// preparedSQL lists XA transactions that are prepared, in hexadecimal.
	// Privilege: XA_RECOVER_ADMIN.
	preparedSQL = `XA RECOVER CONVERT XID`

	// databasesSQL lists all databases except the system databases, which the queries below exclude too. 8.0. Privilege: SELECT.
	databasesSQL = `SELECT SCHEMA_NAME FROM information_schema.SCHEMATA
WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

	createDatabaseSQL = `SHOW CREATE DATABASE %s`

	// tablesSQL lists the tables, and sizesSQL their sizes. sizesSQL reads statistics, which is slower, so it is not run while anything is
	// locked.
	tablesSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, ENGINE FROM information_schema.TABLES
WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`
	sizesSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, DATA_LENGTH FROM information_schema.TABLES
WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

	// columnsSQL lists columns, invisible and generated ones included. What comes after
	// the first seven is there for the proof alone.
	columnsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, EXTRA LIKE '% GENERATED%',
 COLLATION_NAME, COLUMN_DEFAULT IS NULL, COLUMN_DEFAULT, IS_NULLABLE, EXTRA, COLUMN_COMMENT, GENERATION_EXPRESSION
FROM information_schema.COLUMNS
WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
ORDER BY TABLE_SCHEMA, TABLE_NAME, ORDINAL_POSITION`

	// keysSQL lists the parts of unique keys that are fit to seek with: none that may be
	// NULL, is only a prefix or an expression, or is hidden from the optimizer.
	keysSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, COLUMN_NAME,
 INDEX_TYPE = 'BTREE' AND NULLABLE = '' AND SUB_PART IS NULL AND EXPRESSION IS NULL AND IS_VISIBLE = 'YES'
FROM information_schema.STATISTICS
WHERE NON_UNIQUE = 0 AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
ORDER BY TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, SEQ_IN_INDEX`

	// checksSQL lists the conditions that rows must meet. 8.0.16.
	checksSQL = `SELECT t.TABLE_SCHEMA, t.TABLE_NAME, c.CONSTRAINT_NAME, c.CHECK_CLAUSE, t.ENFORCED
FROM information_schema.TABLE_CONSTRAINTS t JOIN information_schema.CHECK_CONSTRAINTS c USING (CONSTRAINT_SCHEMA, CONSTRAINT_NAME)
WHERE t.CONSTRAINT_TYPE = 'CHECK' AND t.TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
ORDER BY t.TABLE_SCHEMA, t.TABLE_NAME, c.CONSTRAINT_NAME`

	createTableSQL = `SHOW CREATE TABLE %s`

	// unloggedSQL says whether temporary tables stay out of the binary log. The others read the members of an ENUM or a SET, also
	// under super_read_only. Privilege: CREATE TEMPORARY TABLES.
	unloggedSQL    = `SELECT @@SESSION.binlog_format = 'ROW' OR NOT @@GLOBAL.log_bin`
	makeMembersSQL = `CREATE TEMPORARY TABLE %s (n INT PRIMARY KEY) SELECT 0 AS n, %s AS v FROM %s LIMIT 0`
	fillMembersSQL = `INSERT INTO %s (n, v) VALUES %s`
	membersSQL     = `SELECT HEX(v) FROM %s ORDER BY n`
	dropMembersSQL = `DROP TEMPORARY TABLE %s`

	// viewsSQL lists kind, database and name, as do the three after it. The comment of a valid view is VIEW. Privilege: SHOW VIEW, SELECT.
	viewsSQL = `SELECT 'view', TABLE_SCHEMA, TABLE_NAME, TABLE_COMMENT FROM information_schema.TABLES
WHERE TABLE_TYPE = 'VIEW' AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

	// routinesSQL and what follows. Privilege: SHOW_ROUTINE, EVENT, TRIGGER. Triggers come
	// in the order in which they fire.
	routinesSQL = `SELECT LOWER(ROUTINE_TYPE), ROUTINE_SCHEMA, ROUTINE_NAME FROM information_schema.ROUTINES
WHERE ROUTINE_TYPE IN ('FUNCTION', 'PROCEDURE') AND ROUTINE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`
	triggersSQL = `SELECT 'trigger', TRIGGER_SCHEMA, TRIGGER_NAME FROM information_schema.TRIGGERS
WHERE TRIGGER_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
ORDER BY EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE, ACTION_TIMING, EVENT_MANIPULATION, ACTION_ORDER`
	eventsSQL = `SELECT 'event', EVENT_SCHEMA, EVENT_NAME, STATUS LIKE '%SIDE\_DISABLED' AND ORIGINATOR <> @@GLOBAL.server_id
FROM information_schema.EVENTS
WHERE EVENT_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`
	createObjectSQL = `SHOW CREATE %s %s`
	setModeSQL      = `SET SESSION sql_mode = %s`
	warningsSQL     = `SHOW WARNINGS`
	// viewTextSQL reads a view's query from the dictionary, without opening its tables.
	viewTextSQL = `SELECT VIEW_DEFINITION, DEFINER, SECURITY_TYPE, CHECK_OPTION, CHARACTER_SET_CLIENT, COLLATION_CONNECTION
FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s`

	// accountsSQL lists users and roles but those that every server makes by itself.
	// Privilege: SELECT on mysql.
	accountsSQL = `SELECT User, Host, COALESCE(HEX(User_attributes->>'$.additional_password'), '') FROM mysql.user
WHERE User NOT IN (` + conn.InternalUsers + `, '` + snapshot.RestoreUser + `')`
	createUserSQL   = `SHOW CREATE USER %s`
	showGrantsSQL   = `SHOW GRANTS FOR %s`
	defaultRolesSQL = `SELECT USER, HOST, DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST FROM mysql.default_roles
ORDER BY USER, HOST, DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST`

	// pluginsSQL lists the plugins of libraries, but those that failoverd installs where it
	// needs them. Any version.
	pluginsSQL = `SELECT PLUGIN_NAME, PLUGIN_LIBRARY, PLUGIN_TYPE FROM information_schema.PLUGINS
WHERE PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NOT NULL AND PLUGIN_NAME <> 'clone' AND PLUGIN_NAME NOT LIKE 'rpl\_semi\_sync%' ORDER BY PLUGIN_NAME`
	// componentsSQL and what follows. 8.0. Privilege: SELECT on mysql.
	componentsSQL       = `SELECT component_urn FROM mysql.component ORDER BY component_urn`
	libraryFunctionsSQL = `SELECT name, IF(type = 'aggregate', 'AGGREGATE FUNCTION', 'FUNCTION'), ELT(ret + 1, 'STRING', 'REAL', 'INTEGER', 'STRING', 'DECIMAL'), dl
FROM mysql.func ORDER BY name`
	serversSQL = `SELECT Server_name, Wrapper, Host, Db, Username, Password, Socket, Owner, Port FROM mysql.servers ORDER BY Server_name`
	// spatialSystemsSQL leaves out those that every server has.
	spatialSystemsSQL = `SELECT SRS_ID, SRS_NAME, ORGANIZATION, ORGANIZATION_COORDSYS_ID, DEFINITION, DESCRIPTION
FROM information_schema.ST_SPATIAL_REFERENCE_SYSTEMS WHERE SRS_ID <> 0 AND COALESCE(ORGANIZATION, '') <> 'EPSG' ORDER BY SRS_ID`
	// timeZonesSQL leaves out the two other trees of zoneinfo.
	timeZonesSQL = `SELECT Name FROM mysql.time_zone_name WHERE Name NOT LIKE 'posix/%' AND Name NOT LIKE 'right/%' ORDER BY Name`

	// ownSQL lists what is in the server's own databases and was not made by it, and InnoDB
	// tables of which the definition has to tell: a later version may have more. 8.0.
	ownSQL = `SELECT 'table', TABLE_SCHEMA, TABLE_NAME, TABLE_SCHEMA = 'mysql' AND ENGINE = 'InnoDB' FROM information_schema.TABLES
WHERE TABLE_TYPE = 'BASE TABLE' AND (TABLE_SCHEMA = 'mysql' AND TABLE_NAME NOT IN (` + systemTables + `) OR TABLE_SCHEMA = 'sys' AND TABLE_NAME <> 'sys_config')
UNION ALL SELECT 'view', TABLE_SCHEMA, TABLE_NAME, 0 FROM information_schema.VIEWS WHERE TABLE_SCHEMA IN ('mysql', 'sys') AND DEFINER <> 'mysql.sys@localhost'
UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_SCHEMA, ROUTINE_NAME, 0 FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA IN ('mysql', 'sys') AND DEFINER <> 'mysql.sys@localhost'
UNION ALL SELECT 'event', EVENT_SCHEMA, EVENT_NAME, 0 FROM information_schema.EVENTS WHERE EVENT_SCHEMA IN ('mysql', 'sys')
ORDER BY 1, 2, 3`
)

// systemTables lists the tables of the database mysql in 8.0 to 9.7. Reading each one's definition instead would take longer than a small
// snapshot.
const systemTables = `'columns_priv', 'component', 'db', 'default_roles', 'engine_cost', 'func', 'general_log', 'global_grants', 'gtid_executed',
 'help_category', 'help_keyword', 'help_relation', 'help_topic', 'innodb_index_stats', 'innodb_table_stats', 'ndb_binlog_index', 'password_history', 'plugin', 'procs_priv', 'proxies_priv',
 'replication_asynchronous_connection_failover', 'replication_asynchronous_connection_failover_managed', 'replication_group_configuration_version', 'replication_group_member_actions',
 'role_edges', 'server_cost', 'servers', 'slave_master_info', 'slave_relay_log_info', 'slave_worker_info', 'slow_log', 'tables_priv',
 'time_zone', 'time_zone_leap_second', 'time_zone_name', 'time_zone_transition', 'time_zone_transition_type', 'user'`
