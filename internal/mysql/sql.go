package mysql

import (
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/errant"
)

// Most statements that failoverd sends to a server are in this file. They use the SOURCE/REPLICA words, which exist since MySQL 8.0.26 and
// are the only ones since 8.4. A version number in a comment is the oldest MySQL that runs the statement. "Privilege" is the least one that
// suffices, as given by conn.Grants.
const (
	// sessionIDSQL reads the id that KILL needs. Any version.
	sessionIDSQL = `SELECT CONNECTION_ID()`

	// defaultDatabaseSQL makes performance_schema the session's own database: what an account may do
	// there is then looked up now, and not at each statement. A CREATE USER or GRANT that
	// waits for its acknowledgement holds the lock that the look-up needs. Any version.
	defaultDatabaseSQL = `USE performance_schema`

	// factsSQL reads nearly everything of topology.Facts in one round trip, the settings and the latest clone by the expressions that are put
	// in. Nothing in it waits while a client changes accounts. GTID sets come from the system variables, since performance_schema cuts values
	// at 1,024 characters. Timestamps are compared with the server's own clock in the session's time zone, which is UTC, so that daylight
	// saving does not show as silence. A link that was never heard since the server started has zero timestamps, for which TIMESTAMPDIFF is
	// NULL. Only client threads count as hung, because InnoDB's clone_gtid_thread shows the same state when idle. 8.0.26. Privilege: SELECT on
	// performance_schema.
	factsSQL = `SELECT
 @@GLOBAL.server_uuid, VERSION(), @@GLOBAL.server_id,
 @@GLOBAL.read_only, @@GLOBAL.super_read_only, @@GLOBAL.offline_mode,
 @@GLOBAL.gtid_executed, @@GLOBAL.gtid_purged,
 %s,
 (SELECT JSON_OBJECTAGG(REPLACE(LOWER(VARIABLE_NAME), 'master', 'source'), VARIABLE_VALUE) FROM performance_schema.global_status
   WHERE VARIABLE_NAME IN ('Rpl_semi_sync_source_status', 'Rpl_semi_sync_source_clients', 'Rpl_semi_sync_source_wait_sessions', 'Uptime',
    'Rpl_semi_sync_master_status', 'Rpl_semi_sync_master_clients', 'Rpl_semi_sync_master_wait_sessions', 'Threads_connected',
    'Rpl_semi_sync_replica_status', 'Rpl_semi_sync_slave_status', 'Threads_running',
    'Rpl_semi_sync_source_yes_tx', 'Rpl_semi_sync_source_tx_waits', 'Rpl_semi_sync_source_net_waits', 'Rpl_semi_sync_source_no_times',
    'Rpl_semi_sync_master_yes_tx', 'Rpl_semi_sync_master_tx_waits', 'Rpl_semi_sync_master_net_waits', 'Rpl_semi_sync_master_no_times',
    'Rpl_semi_sync_source_no_tx', 'Rpl_semi_sync_master_no_tx')),
 @@GLOBAL.max_connections,
 c.HOST, c.PORT, s.SOURCE_UUID, s.SERVICE_STATE, a.SERVICE_STATE,
 LEAST(TIMESTAMPDIFF(MICROSECOND, NULLIF(s.LAST_HEARTBEAT_TIMESTAMP, 0), NOW(6)), 9e15),
 LEAST(TIMESTAMPDIFF(MICROSECOND, NULLIF(GREATEST(s.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP, s.QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP), 0), NOW(6)), 9e15),
 CONCAT_WS('/', s.COUNT_RECEIVED_HEARTBEATS, s.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP, s.QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP),
 s.RECEIVED_TRANSACTION_SET, c.AUTO_POSITION = '1', c.HEARTBEAT_INTERVAL,
 ` + linkTLSColumns + `, s.LAST_ERROR_NUMBER, s.LAST_ERROR_MESSAGE,
 COALESCE(w.LAST_ERROR_NUMBER, o.LAST_ERROR_NUMBER), COALESCE(w.LAST_ERROR_MESSAGE, o.LAST_ERROR_MESSAGE),
 threads.hanging, threads.table_waits, threads.read_waits,
 COALESCE((` + aclHolderSQL + `), ''), COALESCE((` + readLockSQL + `), ''),
 d.DESIRED_DELAY,
 TIMESTAMPDIFF(MICROSECOND, COALESCE((SELECT MIN(NULLIF(APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP, 0)) FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''),
  NULLIF(o.PROCESSING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP, 0)), NULLIF(s.LAST_QUEUED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP, 0)),
 %s, threads.dumps, ` + filtersSQL + `, threads.pid, UNIX_TIMESTAMP(),
 s.QUEUEING_TRANSACTION <> '' AND s.QUEUEING_TRANSACTION_START_QUEUE_TIMESTAMP > s.LAST_HEARTBEAT_TIMESTAMP
FROM (` + threadsSQL + `) threads
LEFT JOIN performance_schema.replication_connection_configuration c ON c.CHANNEL_NAME = ''
LEFT JOIN performance_schema.replication_connection_status s ON s.CHANNEL_NAME = ''
LEFT JOIN performance_schema.replication_applier_status a ON a.CHANNEL_NAME = ''
LEFT JOIN performance_schema.replication_applier_configuration d ON d.CHANNEL_NAME = ''
LEFT JOIN performance_schema.replication_applier_status_by_coordinator o ON o.CHANNEL_NAME = ''
LEFT JOIN (SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_worker
   WHERE CHANNEL_NAME = '' AND LAST_ERROR_NUMBER <> 0 ` + causeFirst + `) w ON TRUE`

	// threadsSQL goes through the sessions once, for hanging commits, for topology.TableWaits, for dump threads (see dumpThread) and for
	// the main thread, whose id is that of the process. 8.0.
	threadsSQL = `SELECT SUM(NOT ` + dumps + ` AND NOT ` + mainThread + ` AND ` + inCommit + `) hanging,
 MAX(IF(` + mainThread + `, t.THREAD_OS_ID, 0)) pid, SUM(` + awaitsTable + `) table_waits,
 SUM(` + awaitsTable + ` AND NOT ` + applies + ` AND NOT ` + flushes + `) read_waits,
 JSON_ARRAYAGG(IF(` + dumps + `, JSON_OBJECT('id', t.PROCESSLIST_ID, 'host', t.PROCESSLIST_HOST, 'set',
  (SELECT JSON_OBJECTAGG(LOWER(v.VARIABLE_NAME), CONVERT(LEFT(v.VARIABLE_VALUE, 36) USING latin1))
   FROM performance_schema.user_variables_by_thread v WHERE v.THREAD_ID = t.THREAD_ID AND LOWER(v.VARIABLE_NAME) IN
    ('replica_uuid', 'slave_uuid', 'rpl_semi_sync_replica', 'rpl_semi_sync_slave', 'failoverd_reader'))), NULL)) dumps
 FROM performance_schema.threads t
 WHERE ` + dumps + ` OR ` + mainThread + ` OR ` + awaitsTable + ` OR t.TYPE = 'FOREGROUND' AND t.PROCESSLIST_TIME >= 5
  AND ` + inCommit
	inCommit = `t.PROCESSLIST_STATE IN ('waiting for handler commit', 'Waiting for semi-sync ACK from replica',
   'Waiting for semi-sync ACK from slave')`
	awaitsTable = `(@@GLOBAL.read_only AND t.PROCESSLIST_STATE IN ('Waiting for table metadata lock', 'Waiting for schema metadata lock',
   'Waiting for stored function metadata lock', 'Waiting for stored procedure metadata lock', 'Waiting for table flush'))`
	flushes = `(COALESCE(t.PROCESSLIST_INFO, '') REGEXP '(?i)^[[:space:]]*(/[*].*?[*]/[[:space:]]*)?FLUSH'
  OR t.PROCESSLIST_COMMAND = 'Refresh')`
	mainThread = `(t.NAME = 'thread/sql/main')`
	dumps      = `(COALESCE(t.PROCESSLIST_COMMAND, '') IN ('Binlog Dump', 'Binlog Dump GTID'))`

	// logHeldSQL says whether a commit or a FLUSH has not got into the binary log for seconds. A session that has got there owns a GTID.
	// The wait for that log's mutex has no state of its own. 8.0. Privilege: SELECT on performance_schema.
	logHeldSQL = `SELECT EXISTS (SELECT 1 FROM performance_schema.threads t WHERE t.TYPE = 'FOREGROUND' AND t.PROCESSLIST_TIME >= 3
 AND (t.PROCESSLIST_STATE = 'waiting for handler commit' OR t.PROCESSLIST_STATE = 'starting' AND ` + flushes + `)
 AND LOCATE(CONCAT('#', t.PROCESSLIST_ID, ':'), CONCAT(REPLACE(@@GLOBAL.gtid_owned, ',', ':'), ':')) = 0)`

	// receiverSQL reads the state of the IO thread, and how many bytes it has received. 8.0. Privilege: SELECT on performance_schema.
	receiverSQL = `SELECT MAX(t.PROCESSLIST_STATE), MAX(b.VARIABLE_VALUE) FROM performance_schema.replication_connection_status s
 STRAIGHT_JOIN performance_schema.threads t ON t.THREAD_ID = s.THREAD_ID
 LEFT JOIN performance_schema.status_by_thread b ON b.THREAD_ID = s.THREAD_ID AND b.VARIABLE_NAME = 'Bytes_received'
 WHERE s.CHANNEL_NAME = ''`

	// logWrittenSQL counts the bytes as they are written to the binary log. SHOW BINARY LOG STATUS and log_status would wait for the commit
	// that writes them. It is 0 or NULL if the instrument is off. A transaction owns its GTID from its first byte in the log until its commit.
	// 8.0. Privilege: SELECT on performance_schema.
	logWrittenSQL = `SELECT MAX(SUM_NUMBER_OF_BYTES_WRITE), LENGTH(@@GLOBAL.gtid_owned) - LENGTH(REPLACE(@@GLOBAL.gtid_owned, '#', ''))
 FROM performance_schema.file_summary_by_event_name
 WHERE EVENT_NAME = 'wait/io/file/sql/binlog'
 AND (SELECT ENABLED FROM performance_schema.setup_instruments WHERE NAME = 'wait/io/file/sql/binlog') = 'YES'
 AND (SELECT ENABLED FROM performance_schema.setup_consumers WHERE NAME = 'global_instrumentation') = 'YES'`

	// ownReaderSQL marks a session with which failoverd reads the binary log. It knows of checksums, and wants a heartbeat after this
	// many nanoseconds. The names changed in 8.0.26.
	ownReaderSQL = `SET @failoverd_reader = 1, @source_binlog_checksum = 'NONE', @master_binlog_checksum = 'NONE',
  @source_heartbeat_period = %[1]d, @master_heartbeat_period = %[1]d`

	// linkTLSColumns are the fields of topology.LinkTLS. 8.0.
	linkTLSColumns = `c.SSL_ALLOWED = 'YES', c.SSL_VERIFY_SERVER_CERTIFICATE = 'YES', c.SSL_CA_FILE, c.SSL_CERTIFICATE, c.SSL_KEY,
 c.TLS_VERSION = '` + optionalTLS + `'`
	// optionalTLS marks a link as topology.LinkTLS.Optional. It is MySQL's default list of versions, in an order that no manual has.
	optionalTLS = `TLSv1.3,TLSv1.2`

	// positionSQL touches no table. 5.7.
	positionSQL = `SELECT @@GLOBAL.server_uuid, @@GLOBAL.gtid_executed`

	// ownedSQL lists the GTIDs of commits that are under way, each followed by # and its session. 5.7.
	ownedSQL = `SELECT @@GLOBAL.gtid_owned`

	// commitDelaySQL sets the delay first, and factsSQL reads it last: no probe takes the count of a throttle for a person's.
	// 5.7. Privilege: SYSTEM_VARIABLES_ADMIN.
	commitDelaySQL = `SET GLOBAL binlog_group_commit_sync_delay = %d, GLOBAL binlog_group_commit_sync_no_delay_count = %d`

	// relaxSyncsSQL does nothing at a server that became writable before the statement arrived. flushLogsSQL syncs the redo log, and the
	// binary log by beginning its next file. 5.7. Privilege: SYSTEM_VARIABLES_ADMIN, RELOAD.
	relaxSyncsSQL = `SET GLOBAL sync_binlog = CAST(IF(@@GLOBAL.super_read_only, 0, @@GLOBAL.sync_binlog) AS UNSIGNED),
 GLOBAL innodb_flush_log_at_trx_commit = CAST(IF(@@GLOBAL.super_read_only, 2, @@GLOBAL.innodb_flush_log_at_trx_commit) AS UNSIGNED)`
	isRelaxedSQL   = `SELECT @@GLOBAL.sync_binlog = 0 AND @@GLOBAL.innodb_flush_log_at_trx_commit = 2`
	strictSyncsSQL = `SET GLOBAL sync_binlog = 1, GLOBAL innodb_flush_log_at_trx_commit = 1`
	flushLogsSQL   = `FLUSH LOCAL ENGINE LOGS, BINARY LOGS`

	// disabledEventsSQL is separate from factsSQL because it would wait while a client changes accounts. An event that
	// is disabled because of replication has its origin's server id; one that a person disabled here "on replica" has
	// this server's. An account may begin to change just before: then the server ends the query, where a time limit of
	// ours would cost the session, and no other could be had. 8.0. Privilege: EVENT, without which no event is visible.
	disabledEventsSQL = `SELECT /*+ MAX_EXECUTION_TIME(400) */
 (SELECT JSON_ARRAYAGG(JSON_ARRAY(CONCAT(EVENT_SCHEMA, '.', EVENT_NAME), STATUS, IF(ORIGINATOR = @@GLOBAL.server_id, 1, 0)))
   FROM information_schema.EVENTS WHERE STATUS <> 'ENABLED'),
 EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE = 'EVENT')`

	// holderSQL names the session of a lock, such as "session 12 of root@localhost (CREATE USER)". 8.0.
	holderSQL = `SELECT CONCAT('session ', t.PROCESSLIST_ID, ' of ', COALESCE(t.PROCESSLIST_USER, ''), '@', COALESCE(t.PROCESSLIST_HOST, ''),
  ' (', COALESCE(REGEXP_SUBSTR(t.PROCESSLIST_INFO, '^[A-Za-z]+( [A-Za-z]+)?'), t.PROCESSLIST_COMMAND), ')')
 FROM performance_schema.metadata_locks m JOIN performance_schema.threads t ON t.THREAD_ID = m.OWNER_THREAD_ID
 WHERE `

	// aclHolderSQL finds the session that changes accounts: no client can log in meanwhile.
	aclHolderSQL = holderSQL + `m.LOCK_STATUS = 'GRANTED' AND m.OBJECT_TYPE = 'ACL CACHE' AND m.LOCK_TYPE = 'EXCLUSIVE' LIMIT 1`

	// readLockSQL is about FLUSH TABLES WITH READ LOCK, and at a read-only server about LOCK TABLES too. At a writable server, new
	// writes also queue behind one that still waits for an older statement.
	readLockSQL = holderSQL + `(m.LOCK_STATUS = 'GRANTED' OR m.LOCK_STATUS = 'PENDING' AND NOT @@GLOBAL.read_only
 AND LOCATE('FLUSH', UPPER(t.PROCESSLIST_INFO)) > 0) AND ` + readLocked + ` LIMIT 1`
	readLocked = `(m.OBJECT_TYPE = 'GLOBAL' AND m.LOCK_TYPE = 'SHARED'
 OR m.OBJECT_TYPE = 'TABLE' AND m.LOCK_TYPE = 'SHARED_READ_ONLY' AND @@GLOBAL.super_read_only AND NOT ` + applies + `)`

	// beatLocksSQL names who holds or requests the global read lock, as SET GLOBAL read_only does too; the oldest statement for which that
	// session waits; and who has locked the heartbeat table. FLUSH TABLES waits for readers too, and without a metadata lock. 8.0.
	beatLocksSQL = `SELECT COALESCE((` + holderSQL + globalReadLock + oldestHolder + `), ''),
 COALESCE((` + holderSQL + `m.LOCK_STATUS = 'GRANTED' AND t.PROCESSLIST_INFO IS NOT NULL
  AND COALESCE(t.PROCESSLIST_STATE, '') NOT IN ('Waiting for global read lock', 'Waiting for commit lock', 'Waiting for table flush')
  AND t.PROCESSLIST_ID <> CONNECTION_ID() AND t.PROCESSLIST_TIME > 0
  AND (m.OBJECT_TYPE = 'GLOBAL' AND m.LOCK_TYPE = 'INTENTION_EXCLUSIVE' OR m.OBJECT_TYPE = 'TABLE'
   AND EXISTS (SELECT 1 FROM performance_schema.threads f WHERE f.PROCESSLIST_STATE = 'Waiting for table flush'))` + oldestHolder + `), ''),
 COALESCE((` + holderSQL + `m.LOCK_STATUS = 'GRANTED' AND CONCAT(m.OBJECT_SCHEMA, '.', m.OBJECT_NAME) = '` + heartbeatTable + `'
  AND m.LOCK_TYPE NOT IN ('SHARED_READ', 'SHARED_WRITE')` + oldestHolder + `), '')`
	globalReadLock = `m.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND m.LOCK_TYPE = 'SHARED'`
	oldestHolder   = ` ORDER BY t.PROCESSLIST_TIME DESC LIMIT 1`

	// settingsSQL reads variables whether they exist or not. 8.0.
	settingsSQL = `(SELECT JSON_OBJECTAGG(LOWER(VARIABLE_NAME), VARIABLE_VALUE) FROM performance_schema.global_variables
   WHERE VARIABLE_NAME IN (%s))`

	// filtersSQL are the replication filters of the link and of those that are made later,
	// and the other channels with what they received. 8.0. Privilege: SELECT on the tables.
	filtersSQL = `(` + filterRules + `replication_applier_global_filters WHERE FILTER_RULE <> ''),
 (` + filterRules + `replication_applier_filters WHERE FILTER_RULE <> '' AND CHANNEL_NAME = ''),
 (SELECT JSON_OBJECTAGG(CHANNEL_NAME, RECEIVED_TRANSACTION_SET) FROM performance_schema.replication_connection_status
   WHERE CHANNEL_NAME <> '')`
	filterRules = `SELECT JSON_ARRAYAGG(CONCAT(LOWER(FILTER_NAME), ' = ', FILTER_RULE)) FROM performance_schema.`

	// logStatusSQL shows which databases the binary log is limited to. It waits for a
	// commit that cannot be written. 8.2, before that oldLogStatusSQL. Privilege: REPLICATION CLIENT.
	logStatusSQL    = `SHOW BINARY LOG STATUS`
	oldLogStatusSQL = `SHOW MASTER STATUS`

	// foreignTablesSQL are tables with rows that CLONE would bring empty. An empty CSV table
	// looks like one with rows. 8.0. Privilege: any on the tables, such as REFERENCES.
	foreignTablesSQL = `SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', ENGINE, ')') FROM information_schema.TABLES
 WHERE ` + conn.EnginesNotCloned + `
 AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND TABLE_ROWS > 0 LIMIT 5`

	// databasesSQL are the first databases that people made and that have tables. An account that sees no tables, not even MySQL's
	// own, gets the empty ones too. 8.0. Privilege: any global one; for tables REFERENCES.
	databasesSQL = `SELECT s.SCHEMA_NAME FROM information_schema.SCHEMATA s
 WHERE s.SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'failoverd')
 AND ((SELECT 1 FROM information_schema.TABLES t WHERE t.TABLE_SCHEMA = s.SCHEMA_NAME LIMIT 1)
  OR NOT EXISTS (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME = 'db')) LIMIT 5`

	// undrainedSQL lists what the relay log holds and the server has not executed.
	// 8.0. Privilege: SELECT on performance_schema's replication tables.
	undrainedSQL = `SELECT GTID_SUBTRACT(COALESCE((SELECT RECEIVED_TRANSACTION_SET
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''), ''), @@GLOBAL.gtid_executed)`

	// partialApplierSQL names the session of an applier that may wait for the rest of a transaction. The receiver was getting that
	// transaction when it was stopped. It can be one that no worker has begun, or one whose earlier connection ended
	// before the latest could send it again. 8.0. Privilege: SELECT on performance_schema's replication tables and
	// threads.
	partialApplierSQL = `SELECT t.PROCESSLIST_ID
FROM performance_schema.replication_connection_status c
JOIN performance_schema.replication_applier_status_by_coordinator o ON o.CHANNEL_NAME = c.CHANNEL_NAME AND o.SERVICE_STATE = 'ON'
JOIN performance_schema.threads t ON t.THREAD_ID = o.THREAD_ID
WHERE c.CHANNEL_NAME = '' AND c.SERVICE_STATE = 'OFF' AND (c.QUEUEING_TRANSACTION <> '' OR o.PROCESSING_TRANSACTION <> '')`

	// coordinatorSQL names the session of the applier while it runs.
	// 8.0. Privilege: SELECT on performance_schema's replication tables and threads.
	coordinatorSQL = `SELECT t.PROCESSLIST_ID
FROM performance_schema.replication_applier_status_by_coordinator o
JOIN performance_schema.threads t ON t.THREAD_ID = o.THREAD_ID
WHERE o.CHANNEL_NAME = '' AND o.SERVICE_STATE = 'ON'`

	// receiverStateSQL tells whether the IO thread has really ended.
	// 8.0. Privilege: SELECT on performance_schema's replication tables.
	receiverStateSQL = `SELECT COALESCE((SELECT SERVICE_STATE FROM performance_schema.replication_connection_status
  WHERE CHANNEL_NAME = ''), 'OFF')`

	// applierSQL reads the SQL thread's state and its last error.
	// 8.0. Privilege: SELECT on performance_schema's replication tables.
	applierSQL = `SELECT a.SERVICE_STATE, COALESCE(w.LAST_ERROR_NUMBER, o.LAST_ERROR_NUMBER, 0),
 COALESCE(w.LAST_ERROR_MESSAGE, o.LAST_ERROR_MESSAGE, '')
FROM performance_schema.replication_applier_status a
LEFT JOIN performance_schema.replication_applier_status_by_coordinator o ON o.CHANNEL_NAME = ''
LEFT JOIN (SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_worker
   WHERE CHANNEL_NAME = '' AND LAST_ERROR_NUMBER <> 0 ` + causeFirst + `) w ON TRUE
WHERE a.CHANNEL_NAME = ''`

	// Replication threads. 8.0.22. Privilege: REPLICATION_SLAVE_ADMIN.
	StopReceiverSQL  = `STOP REPLICA IO_THREAD FOR CHANNEL ''`
	StartReceiverSQL = `START REPLICA IO_THREAD FOR CHANNEL ''`
	StartApplierSQL  = `START REPLICA SQL_THREAD FOR CHANNEL ''`
	StopApplierSQL   = `STOP REPLICA SQL_THREAD FOR CHANNEL ''`
	// startApplierUntilSQL executes these transactions and stops; one that runs goes
	// on with a warning. No transaction that is only begun is touched.
	startApplierUntilSQL = `START REPLICA SQL_THREAD UNTIL SQL_AFTER_GTIDS = '%s' FOR CHANNEL ''`
	stopReplicaSQL       = `STOP REPLICA FOR CHANNEL ''`
	startReplicaSQL      = `START REPLICA FOR CHANNEL ''`

	// feedSourceSQL points a feed at a host of the peer. It stores no login: see startReceiverAsSQL. With a CA, MySQL verifies the source's
	// certificate. 8.0.23. Privilege: REPLICATION_SLAVE_ADMIN.
	feedSourceSQL = `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_SSL = 1, SOURCE_SSL_CA = ?,
 SOURCE_SSL_VERIFY_SERVER_CERT = ?, SOURCE_HEARTBEAT_PERIOD = 0.5, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 100000000%s FOR CHANNEL ''`
	// unfilteredApplierSQL names the session of an applier that runs without the filter of vendorFilterSQL.
	unfilteredApplierSQL = coordinatorSQL + ` AND NOT EXISTS (SELECT 1 FROM performance_schema.replication_applier_filters
 WHERE CHANNEL_NAME = '' AND FILTER_RULE LIKE 'mysql.rds%')`
	applierRunsSQL = `SELECT SERVICE_STATE = 'ON' FROM performance_schema.replication_applier_status WHERE CHANNEL_NAME = ''`

	// peerFactsSQL reads topology.PeerFacts, semi-sync and the signal by the expressions that are put in. 5.7. No privilege.
	peerFactsSQL = `SELECT @@GLOBAL.server_uuid, @@GLOBAL.server_id, VERSION(), @@GLOBAL.read_only, @@GLOBAL.gtid_executed, @@GLOBAL.gtid_purged,
 %s, %s`
	// semiSyncByNameSQL is cheap, but needs both of today's plugins.
	semiSyncByNameSQL = `JSON_OBJECT('rpl_semi_sync_source_enabled', IF(@@GLOBAL.rpl_semi_sync_source_enabled, 'ON', 'OFF'),
 'rpl_semi_sync_replica_enabled', IF(@@GLOBAL.rpl_semi_sync_replica_enabled, 'ON', 'OFF'))`
	// semiSyncByTableSQL makes the server read all its variables. global_variables is there even with performance_schema off.
	semiSyncByTableSQL = `(SELECT JSON_OBJECTAGG(VARIABLE_NAME, VARIABLE_VALUE) FROM performance_schema.global_variables WHERE VARIABLE_NAME IN
 ('rpl_semi_sync_source_enabled', 'rpl_semi_sync_replica_enabled', 'rpl_semi_sync_master_enabled', 'rpl_semi_sync_slave_enabled'))`
	// signalSQL takes a named lock once, and then evaluates a second expression. 5.7. No privilege.
	signalSQL = `SELECT IF(IS_USED_LOCK(%[1]s) IS NULL, GET_LOCK(%[1]s, 0), 0), %[2]s`

	// resetReplicaSQL removes the link and its relay logs. 8.0.22.
	// Privilege: RELOAD (RESET) and REPLICATION_SLAVE_ADMIN.
	resetReplicaSQL = `RESET REPLICA ALL FOR CHANNEL ''`
	// resetRelayLogSQL keeps the link.
	resetRelayLogSQL = `RESET REPLICA FOR CHANNEL ''`

	// changeSourceSQL points the server at its source. The driver fills in the quoted values, since the statement cannot
	// be prepared. The retry count means "for three years". Options that are not named keep their values: a delay, a
	// network interface or a client certificate that a person set at this server. A clone has its donor's options and
	// loses them all before it follows a source (RESET REPLICA ALL). 8.0.23. Privilege: REPLICATION_SLAVE_ADMIN.
	changeSourceSQL = `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?, SOURCE_PASSWORD = ?,
 SOURCE_HEARTBEAT_PERIOD = 0.5, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 100000000, GET_SOURCE_PUBLIC_KEY = 1%s FOR CHANNEL ''`
	// changeSourceStopped are the options that MySQL takes only while both threads are stopped.
	changeSourceStopped  = `, SOURCE_AUTO_POSITION = 1, SOURCE_CONNECTION_AUTO_FAILOVER = 0`
	changeSourceTLS      = `, SOURCE_SSL = ?, SOURCE_SSL_VERIFY_SERVER_CERT = ?, SOURCE_SSL_CA = ?, SOURCE_SSL_CERT = ?, SOURCE_SSL_KEY = ?`
	changeSourceVersions = `, SOURCE_TLS_VERSION = ?`
	changeSourceLogin    = `, SOURCE_USER = ?, SOURCE_PASSWORD = ?, GET_SOURCE_PUBLIC_KEY = 1`

	// closeSQL closes the server for everybody; it implies read_only. It waits for
	// running statements and for commits that wait for an acknowledgement, at most
	// lock_wait_timeout. 5.7. Privilege: SYSTEM_VARIABLES_ADMIN.
	closeSQL = `SET GLOBAL super_read_only = ON`

	// closePatientlySQL is closeSQL for FreeLogins, which ends what it waits for.
	closePatientlySQL = `SET SESSION lock_wait_timeout = 60, GLOBAL super_read_only = ON, SESSION lock_wait_timeout = 1`

	// closingSQL says that the closing of a session waits, and so holds back what would
	// write. It waits for the global lock behind a statement, and for the commit lock behind a COMMIT. 8.0.
	closingSQL = `EXISTS (SELECT 1 FROM performance_schema.metadata_locks m JOIN performance_schema.threads t ON t.THREAD_ID = m.OWNER_THREAD_ID
 WHERE m.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND m.LOCK_STATUS = 'PENDING' AND t.PROCESSLIST_ID = %d)`

	closingPendingSQL = `SELECT ` + closingSQL

	// sourceSemiSyncOffBehindSQL does nothing unless that closing waits.
	sourceSemiSyncOffBehindSQL = `SET GLOBAL rpl_semi_sync_source_enabled = IF(` + closingSQL + `, 0, @@GLOBAL.rpl_semi_sync_source_enabled)`
	// sourceSemiSyncAgainSQL leaves everything but the switch as it was.
	sourceSemiSyncAgainSQL = `SET GLOBAL rpl_semi_sync_source_enabled = ON`

	// clientsSQL are all sessions except for those of failoverd, replicas, clones and the server itself. A session that is
	// still logging in has written nothing, and may be the next acker's. 8.0.
	clientsSQL = `SELECT t.PROCESSLIST_ID FROM performance_schema.threads t
 LEFT JOIN performance_schema.session_connect_attrs a ON a.PROCESSLIST_ID = t.PROCESSLIST_ID AND a.ATTR_NAME = 'program_name'
 WHERE t.TYPE = 'FOREGROUND' AND t.PROCESSLIST_ID IS NOT NULL AND t.PROCESSLIST_COMMAND NOT IN ('Daemon', 'Connect', 'clone') AND t.PROCESSLIST_COMMAND NOT LIKE 'Binlog Dump%'
 AND NOT ` + applies + ` AND NOT a.ATTR_VALUE <=> 'failoverd'`
	// clientHostsSQL counts those by user and host. A server without skip_name_resolve has the address in its host cache. 8.0.
	clientHostsSQL = `SELECT user, COALESCE((SELECT MIN(h.IP) FROM performance_schema.host_cache h WHERE h.HOST = c.host), c.host), sessions
 FROM (SELECT PROCESSLIST_USER user, PROCESSLIST_HOST host, COUNT(*) sessions FROM performance_schema.threads
  WHERE PROCESSLIST_USER IS NOT NULL AND PROCESSLIST_HOST IS NOT NULL AND PROCESSLIST_ID IN (` + clientsSQL + `) GROUP BY 1, 2) c
 ORDER BY sessions DESC, 1, 2`

	// The limit of connections; see secondSession. 8.0. Privilege: SYSTEM_VARIABLES_ADMIN.
	maxConnectionsSQL    = `SELECT @@GLOBAL.max_connections`
	setMaxConnectionsSQL = `SET GLOBAL max_connections = ?`
	moveReserveSQL       = `SET GLOBAL max_connections = GREATEST(@@GLOBAL.max_connections,
 (SELECT CAST(VARIABLE_VALUE AS UNSIGNED) FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Threads_connected'))`

	// Prepared XA transactions. super_read_only refuses none of these. 8.0. Privilege: XA_RECOVER_ADMIN, SYSTEM_VARIABLES_ADMIN.
	recoverXASQL       = `XA RECOVER`
	rollBackXASQL      = `XA ROLLBACK %s`
	unloggedSessionSQL = `SET SESSION sql_log_bin = 0`

	// writeLocksSQL says whether an open transaction has changed a user's table. 8.0. Privilege: SELECT on performance_schema.
	writeLocksSQL = `SELECT EXISTS (` + writersSQL + `)`
	writersSQL    = `SELECT ENGINE_TRANSACTION_ID FROM performance_schema.data_locks WHERE LOCK_MODE = 'IX' AND OBJECT_SCHEMA <> 'mysql'`

	// readOnlyBlockersSQL are the sessions that closeSQL waits for, in the order of their ids, and
	// whether each may be ended and waits for a row lock. 8.0 (data_lock_waits).
	readOnlyBlockersSQL = `SELECT t.PROCESSLIST_ID, NOT ` + applies + ` AND ` + waitsForRowInPileUp + `
 ` + blockersFrom + ` ORDER BY t.PROCESSLIST_ID`

	// longBlockersSQL are the same sessions, the longest first: id, whether it is an applier, whose,
	// seconds, the letters that the statement begins with (the rest may be values) and its state. 8.0. A condition may be put in.
	longBlockersSQL = `SELECT t.PROCESSLIST_ID, ` + applies + `, IF(` + applies +
		`, 'the SQL thread', CONCAT(COALESCE(t.PROCESSLIST_USER, ''), '@', COALESCE(t.PROCESSLIST_HOST, ''))), t.PROCESSLIST_TIME,
 COALESCE(REGEXP_SUBSTR(t.PROCESSLIST_INFO, '^[A-Za-z]+'), t.PROCESSLIST_COMMAND), COALESCE(t.PROCESSLIST_STATE, '')
 ` + blockersFrom + `%s GROUP BY t.THREAD_ID ORDER BY t.PROCESSLIST_TIME DESC`
	olderThanASecond = ` AND t.PROCESSLIST_TIME >= 1`

	// applies tells the threads of replication, which would stop with an error. With
	// terminology_use_previous they have their old names.
	applies = `t.NAME REGEXP '^thread/sql/(replica|slave)_'`

	// blockersFrom: a statement that changes something holds the global lock in this mode,
	// a commit the one of commits. What waits for them itself does not hold them.
	blockersFrom = `FROM performance_schema.metadata_locks m JOIN performance_schema.threads t ON t.THREAD_ID = m.OWNER_THREAD_ID
 WHERE m.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND m.LOCK_TYPE = 'INTENTION_EXCLUSIVE' AND m.LOCK_STATUS = 'GRANTED' AND t.PROCESSLIST_ID IS NOT NULL`

	// blockersSQL are the clients' sessions that hold a lock that a replication thread waits for: id, user, kind of
	// lock. The holder of a read lock is included even before a thread waits. Of the sessions that use the same
	// table, only those that block writers are named, unless a definition is to be changed. A query that FLUSH TABLES waits for
	// blocks its tables for all, also when that statement is ended. 8.0.
	blockersSQL = `SELECT h.PROCESSLIST_ID, CONCAT(COALESCE(h.PROCESSLIST_USER, ''), '@', COALESCE(h.PROCESSLIST_HOST, '')), MIN(b.kind)
 FROM (SELECT p.OWNER_THREAD_ID waits, g.OWNER_THREAD_ID holds, g.OBJECT_TYPE kind
   FROM performance_schema.threads t STRAIGHT_JOIN performance_schema.metadata_locks p ON p.OWNER_THREAD_ID = t.THREAD_ID AND ` + applies + `
   STRAIGHT_JOIN performance_schema.metadata_locks g ON g.OBJECT_TYPE = p.OBJECT_TYPE
    AND g.OBJECT_SCHEMA <=> p.OBJECT_SCHEMA AND g.OBJECT_NAME <=> p.OBJECT_NAME AND g.OWNER_THREAD_ID <> p.OWNER_THREAD_ID
   WHERE p.LOCK_STATUS = 'PENDING' AND g.LOCK_STATUS = 'GRANTED' AND (p.LOCK_TYPE NOT IN ('SHARED_WRITE', 'INTENTION_EXCLUSIVE')
    OR g.LOCK_TYPE NOT IN ('SHARED_READ', 'SHARED_WRITE', 'SHARED_HIGH_PRIO', 'SHARED_UPGRADABLE', 'INTENTION_EXCLUSIVE'))
  UNION SELECT t.THREAD_ID, BLOCKING_THREAD_ID, 'ROW' FROM performance_schema.threads t
   STRAIGHT_JOIN performance_schema.data_lock_waits FORCE INDEX (REQUESTING_THREAD_ID) ON REQUESTING_THREAD_ID = t.THREAD_ID
   WHERE ` + applies + ` AND NOT COALESCE(t.PROCESSLIST_STATE, '') LIKE 'Waiting for %') b
 JOIN performance_schema.threads h ON h.THREAD_ID = b.holds AND h.PROCESSLIST_ID IS NOT NULL AND h.PROCESSLIST_COMMAND <> 'Daemon'
  AND NOT h.NAME REGEXP '^thread/sql/(replica|slave)_'
 GROUP BY h.PROCESSLIST_ID, h.PROCESSLIST_USER, h.PROCESSLIST_HOST
UNION SELECT t.PROCESSLIST_ID, CONCAT(COALESCE(t.PROCESSLIST_USER, ''), '@', COALESCE(t.PROCESSLIST_HOST, '')), m.OBJECT_TYPE
 FROM performance_schema.metadata_locks m JOIN performance_schema.threads t ON t.THREAD_ID = m.OWNER_THREAD_ID
 WHERE m.LOCK_STATUS = 'GRANTED' AND (` + readLocked + ` OR ` + delaysFlush + `)`
	delaysFlush = `m.OBJECT_TYPE = 'TABLE' AND m.OBJECT_SCHEMA NOT IN ('performance_schema', 'information_schema', 'mysql')
 AND t.PROCESSLIST_COMMAND IN ('Query', 'Execute') AND NOT t.PROCESSLIST_STATE <=> 'Waiting for table flush' AND NOT ` + applies + `
 AND t.PROCESSLIST_TIME >= (SELECT MIN(IF(f.NAME REGEXP '^thread/sql/(replica|slave)_', 1, f.PROCESSLIST_TIME))
  FROM performance_schema.threads f WHERE f.PROCESSLIST_STATE = 'Waiting for table flush')`

	// dropBlockersSQL lists the clients' sessions that use a table which a clone waits to drop. 8.0. Privilege: SELECT on performance_schema.
	dropBlockersSQL = `SELECT DISTINCT t.PROCESSLIST_ID FROM performance_schema.metadata_locks p
 JOIN performance_schema.metadata_locks g ON g.OBJECT_TYPE = 'TABLE' AND g.LOCK_STATUS = 'GRANTED'
  AND g.OBJECT_SCHEMA = p.OBJECT_SCHEMA AND g.OBJECT_NAME = p.OBJECT_NAME AND g.OWNER_THREAD_ID <> p.OWNER_THREAD_ID
 JOIN performance_schema.threads t ON t.THREAD_ID = g.OWNER_THREAD_ID AND t.PROCESSLIST_ID IS NOT NULL AND NOT ` + applies + `
  AND CAST(t.PROCESSLIST_USER AS BINARY) <> CAST(SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS BINARY)
 WHERE p.OBJECT_TYPE = 'TABLE' AND p.LOCK_STATUS = 'PENDING' AND p.LOCK_TYPE = 'EXCLUSIVE'`

	// causeFirst picks the worker whose error stopped the applier. With error 3030 a worker only says that an earlier one failed.
	causeFirst = `ORDER BY LAST_ERROR_NUMBER = 3030 LIMIT 1`

	// applierSetupSQL reads an applierConfig. 8.0. Privilege: SELECT on performance_schema's replication tables.
	applierSetupSQL = `SELECT a.DESIRED_DELAY, c.AUTO_POSITION = '1',
 COALESCE(
  (SELECT LAST_ERROR_NUMBER FROM performance_schema.replication_applier_status_by_worker
   WHERE CHANNEL_NAME = '' AND LAST_ERROR_NUMBER <> 0 ` + causeFirst + `),
  (SELECT MAX(LAST_ERROR_NUMBER) FROM performance_schema.replication_applier_status_by_coordinator WHERE CHANNEL_NAME = ''), 0)
 FROM performance_schema.replication_applier_configuration a
 JOIN performance_schema.replication_connection_configuration c USING (CHANNEL_NAME) WHERE CHANNEL_NAME = ''`
	// delaySQL: see stopWithDelay for what must run. 8.0.23. Privilege: REPLICATION_SLAVE_ADMIN.
	delaySQL = `CHANGE REPLICATION SOURCE TO SOURCE_DELAY = %d FOR CHANNEL ''`
	// startReceiverAsSQL logs in to the source with another account, this once. 8.0.22.
	startReceiverAsSQL = `START REPLICA IO_THREAD USER = ? PASSWORD = ? FOR CHANNEL ''`

	// openUntilSQL gives the moment, by the server's clock, until which openSQL may
	// take effect. Any version.
	openUntilSQL = `SELECT CAST(NOW(6) + INTERVAL 2 SECOND AS CHAR)`

	// openSQL opens the server for writes unless it is later than openUntilSQL said:
	// a server that was frozen with this statement unread in its socket must not
	// open when it thaws. Nor does a server that is about to get SIGTERM. deploy/mysqld-stop.conf knows the statement by
	// its beginning. 8.0.26. Privilege: SYSTEM_VARIABLES_ADMIN.
	openSQL = `SET GLOBAL super_read_only = IF(NOW(6) < ? AND NOT ` + stopping + `, 0, @@GLOBAL.super_read_only),
 GLOBAL read_only = IF(NOW(6) < ? AND NOT ` + stopping + `, 0, @@GLOBAL.read_only)`

	// stopping is true once deploy/mysqld-stop.conf has left its mark.
	stopping = `(LOCATE('/* failoverd: stopping */', COALESCE(@@GLOBAL.init_replica, '')) = 1)`

	// closedSQL tells whether the server is still closed. 5.7.
	closedSQL = `SELECT @@GLOBAL.super_read_only OR @@GLOBAL.read_only`
	// openedSQL tells whether openSQL took effect, and whether the server is being stopped. 8.0.26.
	openedSQL = closedSQL + `, ` + stopping

	// Offline mode ends every session without CONNECTION_ADMIN, dump threads
	// included. 5.7. Privilege: SYSTEM_VARIABLES_ADMIN and CONNECTION_ADMIN.
	offlineSQL = `SET GLOBAL offline_mode = ON`
	onlineSQL  = `SET GLOBAL offline_mode = OFF`

	// Semi-sync, source side: so many acknowledgements per commit, before the commit is
	// visible, for as long as it takes (1e9 ms are 11 days). The variables exist
	// once the plugin is installed; execSemiSync knows their old names. 8.0.26. Privilege: SYSTEM_VARIABLES_ADMIN.
	sourceSemiSyncOnSQL = `SET GLOBAL rpl_semi_sync_source_timeout = 1000000000,
 GLOBAL rpl_semi_sync_source_wait_for_replica_count = %d, GLOBAL rpl_semi_sync_source_wait_no_replica = ON,
 GLOBAL rpl_semi_sync_source_wait_point = AFTER_SYNC, GLOBAL rpl_semi_sync_source_enabled = ON`
	LosslessSQL = `SET GLOBAL rpl_semi_sync_source_timeout = 1000000000, GLOBAL rpl_semi_sync_source_wait_no_replica = ON,
 GLOBAL rpl_semi_sync_source_wait_point = AFTER_SYNC`
	sourceSemiSyncOffSQL = `SET GLOBAL rpl_semi_sync_source_enabled = OFF`

	// Semi-sync, replica side; it takes effect when the IO thread connects.
	// 8.0.26. Privilege: SYSTEM_VARIABLES_ADMIN.
	replicaSemiSyncOnSQL  = `SET GLOBAL rpl_semi_sync_replica_enabled = ON`
	replicaSemiSyncOffSQL = `SET GLOBAL rpl_semi_sync_replica_enabled = OFF`

	// waitExecutedSQL waits for a GTID set: 0 when it is executed, 1 after the
	// timeout (seconds, fractions allowed). 8.0.
	waitExecutedSQL = `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?)`

	// executedSQL asks the same without waiting. 5.7.
	executedSQL = `SELECT GTID_SUBSET(?, @@GLOBAL.gtid_executed)`

	// nudgeSQL is the smallest thing that is written to the binary log and changes no
	// data: it makes the server read its cost model again. 5.7. Privilege: RELOAD.
	nudgeSQL = `FLUSH OPTIMIZER_COSTS`

	// sessionsSQL lists the sessions of our own account. In MySQL 8.0 the threads of replication
	// bear the name of the account that started them, and are none: killed, they would stop.
	// 8.0. Privilege: SELECT on performance_schema.
	sessionsSQL = `SELECT t.PROCESSLIST_ID FROM performance_schema.threads t WHERE t.PROCESSLIST_USER = SUBSTRING_INDEX(CURRENT_USER(), '@', 1)
 AND t.PROCESSLIST_ID IS NOT NULL AND NOT ` + applies + ` AND COALESCE(t.PROCESSLIST_STATE, '') NOT LIKE 'clone (%'
 AND NOT EXISTS (SELECT 1 FROM performance_schema.session_connect_attrs a
  WHERE a.PROCESSLIST_ID = t.PROCESSLIST_ID AND a.ATTR_NAME = '` + conn.ReadOnlyAttribute + `')`

	// beforeLiterals stands in for a digest that the server does not keep. It is the statement up to the first character that may
	// begin a literal or a comment in any sql_mode, and after a comment at its start. 8.0.
	beforeLiterals = `CONCAT(TRIM(REGEXP_SUBSTR(REGEXP_REPLACE(info, '^[[:space:]]*/[*][^!].*?[*]/', '', 1, 1, 'n'),
  '^([A-Za-z_][A-Za-z0-9_]*|[[:space:]` + "`" + `.,()*=<>!+@?])+')), ' ...')`

	// recordedSQL tells whether longSessionsSQL can see everything: performance_schema is on, the consumers that are off, whether
	// transactions are timed, and whether digests have a text. 8.0. Privilege: SELECT on performance_schema.
	recordedSQL = `SELECT /*+ SET_VAR(group_concat_max_len = 1024) */ @@GLOBAL.performance_schema,
 COALESCE((SELECT GROUP_CONCAT(QUOTE(NAME) SEPARATOR ', ') FROM performance_schema.setup_consumers WHERE ENABLED = 'NO' AND NAME IN
  ('global_instrumentation', 'thread_instrumentation', 'events_statements_current', 'statements_digest', 'events_transactions_current')),
	''),
 EXISTS (SELECT 1 FROM performance_schema.setup_instruments WHERE NAME = 'transaction' AND ENABLED = 'YES' AND TIMED = 'YES'),
 LEAST(@@GLOBAL.max_digest_length, @@GLOBAL.performance_schema_max_digest_length) <> 0`

	// killSQL ends one session; of one's own account no privilege is needed. Any version.
	killSQL = `KILL CONNECTION %d`

	// killQuerySQL ends a session's statement; of another account the privilege is
	// CONNECTION_ADMIN, and SYSTEM_USER for one that has it. Any version.
	killQuerySQL = `KILL QUERY %d`

	// beatSQL writes one watcher's heartbeat, by the master's clock: only its clock and
	// the replica's then matter to lagSQL. 8.0. Privilege: INSERT, UPDATE on the table.
	beatSQL = `INSERT INTO ` + heartbeatTable + ` (watcher, written) VALUES (?, UTC_TIMESTAMP(6))
 ON DUPLICATE KEY UPDATE written = UTC_TIMESTAMP(6)`

	// lagSQL is the age of the newest heartbeat here, in microseconds; NULL without any.
	// 8.0. Privilege: SELECT on the table.
	lagSQL = `SELECT TIMESTAMPDIFF(MICROSECOND, MAX(written), UTC_TIMESTAMP(6)) FROM ` + heartbeatTable + ` HAVING COUNT(*) > 0`

	// explainBeatSQL fails as beatSQL would for want of the table or of a privilege, and
	// writes nothing. 8.0. Privilege: as beatSQL.
	explainBeatSQL = `EXPLAIN ` + beatSQL

	// heartbeatsSQL tells on a server that is closed, where EXPLAIN refuses, at least
	// whether the table is there. 8.0. Privilege: SELECT on the table.
	heartbeatsSQL = `SELECT COUNT(*) FROM ` + heartbeatTable

	// HeartbeatPeriodSQL changes the heartbeat of a link whose receiver is stopped. The
	// relay log stays while the applier runs: only a CHANGE with both threads stopped
	// throws it away. 8.0.23. Privilege: REPLICATION_SLAVE_ADMIN.
	HeartbeatPeriodSQL = `CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 0.5 FOR CHANNEL ''`

	// correctLinkSQL is HeartbeatPeriodSQL with further options.
	correctLinkSQL = `CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 0.5%s FOR CHANNEL ''`

	// linkSQL reads a linkState. 8.0. Privilege: SELECT on performance_schema's replication tables.
	linkSQL = `SELECT s.SERVICE_STATE, a.SERVICE_STATE = 'ON', c.HEARTBEAT_INTERVAL <> 0.5, s.LAST_ERROR_NUMBER, ` + linkTLSColumns + `,
 c.HOST, c.PORT
 FROM performance_schema.replication_connection_configuration c JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME)
 JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME) WHERE CHANNEL_NAME = ''`

	// halfOpenSQL lifts super_read_only, under which CLONE and INSTALL PLUGIN are refused
	// (error 1290), and keeps ordinary accounts out. 5.7. Privilege: SYSTEM_VARIABLES_ADMIN.
	halfOpenSQL = `SET GLOBAL read_only = ON, GLOBAL super_read_only = OFF`

	// cloneSettingsSQL sets the donor, the limits in MiB/s for data and network (0 is no limit), and the authority that
	// must have signed the donor's certificate. The variables exist while the clone plugin is installed and have the
	// values of my.cnf after the restart. 8.0.17. Privilege: SYSTEM_VARIABLES_ADMIN.
	cloneSettingsSQL = `SET GLOBAL clone_valid_donor_list = ?, GLOBAL clone_max_data_bandwidth = ?,
 GLOBAL clone_max_network_bandwidth = ?, GLOBAL clone_ssl_ca = ?`

	// cloneSessionSQL gives DROP DATA time for tables that are in use.
	cloneSessionSQL = `SET SESSION lock_wait_timeout = 60`

	// cloneSQL copies a donor and restarts the server. Both need the clone plugin, the
	// same version and operating system. 8.0.17. Privilege: CLONE_ADMIN here, BACKUP_ADMIN
	// for the account at the donor.
	cloneSQL = `CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ?`
	cloneTLS = ` REQUIRE SSL`

	// latestCloneSQL is the latest clone that the server received, an array for each stage, one
	// without a stage when its donor was not reached.
	// 8.0.17, with the clone plugin. Privilege: SELECT on performance_schema's clone tables.
	latestCloneSQL = `(SELECT JSON_ARRAYAGG(JSON_ARRAY(s.STATE, COALESCE(s.SOURCE, ''), COALESCE(CAST(s.BEGIN_TIME AS CHAR), ''), COALESCE(s.ERROR_NO, 0), COALESCE(s.ERROR_MESSAGE, ''),
   COALESCE(p.STAGE, ''), COALESCE(p.STATE, ''), p.DATA * 100 DIV NULLIF(p.ESTIMATE, 0)))
  FROM performance_schema.clone_status s LEFT JOIN performance_schema.clone_progress p ON p.ID = s.ID)`

	// allExecutedSQL reads the executed set. 5.7.
	allExecutedSQL = `SELECT @@GLOBAL.gtid_executed`

	// Empty transactions under GTIDs of one's choice. Any version with GTIDs.
	// Privilege: SYSTEM_VARIABLES_ADMIN.
	skipGTIDsSQL     = `SET GLOBAL gtid_purged = '+%s'`
	nextGTIDSQL      = `SET SESSION gtid_next = '%s'`
	automaticGTIDSQL = `SET SESSION gtid_next = 'AUTOMATIC'`
	beginSQL         = `BEGIN`
	commitSQL        = `COMMIT`

	// replicaDisabledSQL lists the scheduled events that came by replication and do not run here;
	// the status was SLAVESIDE_DISABLED before 8.2. Privilege: EVENT, without which
	// there are no rows.
	replicaDisabledSQL = `SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER FROM information_schema.EVENTS
 WHERE STATUS LIKE '%SIDE\_DISABLED' AND ORIGINATOR <> @@GLOBAL.server_id ORDER BY 1, 2`

	// alterEventSQL keeps everything of an event but its status, and makes this server
	// its originator. Without the clause the account would become its definer. A
	// replica turns either status into REPLICA_SIDE_DISABLED. 8.2 (SET_USER_ID before).
	// Privilege: EVENT, SET_ANY_DEFINER, for definers that are gone
	// ALLOW_NONEXISTENT_DEFINER, for those like root SYSTEM_USER.
	alterEventSQL = `ALTER ` + errant.OwnMark + ` DEFINER = %s EVENT %s %s`

	// columnsSQL describes a table as it is now. Generated columns are marked in EXTRA
	// (DEFAULT_GENERATED is something else). Privilege: REFERENCES, which shows names
	// and no data.
	columnsSQL = `SELECT COLUMN_NAME, COLUMN_KEY = 'PRI', EXTRA LIKE '%VIRTUAL GENERATED%' OR EXTRA LIKE '%STORED GENERATED%'
 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? ORDER BY ORDINAL_POSITION`

	// engineSQL tells what a table is kept in. Privilege: REFERENCES.
	engineSQL = `SELECT COALESCE(ENGINE, '') FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`

	// bootSQL tells what variables are at the next start: VARIABLE_SOURCE says where
	// the present value came from, which is DYNAMIC once it was set at run time and
	// hides the configuration file; a persisted value wins over the file. 8.0.
	bootSQL = `SELECT i.VARIABLE_NAME, i.VARIABLE_SOURCE, v.VARIABLE_VALUE, p.VARIABLE_VALUE
FROM performance_schema.variables_info i
JOIN performance_schema.global_variables v ON v.VARIABLE_NAME = i.VARIABLE_NAME
LEFT JOIN performance_schema.persisted_variables p ON p.VARIABLE_NAME = i.VARIABLE_NAME
WHERE i.VARIABLE_NAME IN ('read_only', 'super_read_only', 'rpl_semi_sync_replica_enabled', 'rpl_semi_sync_slave_enabled',
 'rpl_semi_sync_source_enabled', 'rpl_semi_sync_master_enabled',
 'relay_log_recovery', 'binlog_transaction_dependency_tracking', 'binlog_expire_logs_seconds', 'binlog_expire_logs_auto_purge',
 'expire_logs_days', 'binlog_format')`
)

// The heartbeat table, to which the watchers send test writes, and the privileges that the probe account needs on it.
const (
	heartbeatTable      = "failoverd.heartbeat"
	heartbeatPrivileges = "SELECT, INSERT, UPDATE"
)

// CreateHeartbeatSQL creates the heartbeat table for write probes. MySQL 8.0. Privilege: CREATE on its database.
var CreateHeartbeatSQL = []string{
	"CREATE DATABASE IF NOT EXISTS failoverd",
	"CREATE TABLE IF NOT EXISTS " + heartbeatTable + " (watcher VARCHAR(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL PRIMARY KEY," +
		" written DATETIME(6) NOT NULL COMMENT 'UTC, by the clock of the master') ENGINE = InnoDB COMMENT 'a row for each watcher of failoverd'",
}
