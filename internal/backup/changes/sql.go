package changes

import (
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// The statements that this package sends, with the privileges that they need. All work since MySQL 8.0.22.
const (
	setsSQL = `SELECT @@GLOBAL.server_uuid, @@GLOBAL.gtid_executed, @@GLOBAL.gtid_purged, NOT @@GLOBAL.read_only, @@GLOBAL.super_read_only`
	// linkSQL reads the replication link's state. The heartbeat's age is NULL before the first heartbeat. Named channels of a writable server
	// are ignored: they import into a master. Privilege: SELECT on performance_schema.
	linkSQL = `SELECT s.SOURCE_UUID, s.SERVICE_STATE = 'ON', s.RECEIVED_TRANSACTION_SET, s.LAST_QUEUED_TRANSACTION,
 IF(s.LAST_HEARTBEAT_TIMESTAMP > '2000-01-01', TIMESTAMPDIFF(MICROSECOND, s.LAST_HEARTBEAT_TIMESTAMP, NOW(6)), NULL),
 a.SERVICE_STATE = 'ON', d.DESIRED_DELAY > 0
FROM performance_schema.replication_connection_configuration c
JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME)
JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
JOIN performance_schema.replication_applier_configuration d USING (CHANNEL_NAME)
WHERE c.HOST <> '' AND (c.CHANNEL_NAME = '' OR @@GLOBAL.read_only) ORDER BY c.CHANNEL_NAME LIMIT 1`
	// Privilege: REPLICATION SLAVE.
	replicasSQL = `SHOW REPLICAS`
	engineSQL   = `SELECT COALESCE(ENGINE, '') FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`

	// The rest is for a replay, whose account has all privileges. otherSourcesSQL names a replication source other than a replay's.
	otherSourcesSQL = `SELECT CONCAT(HOST, ':', PORT) FROM performance_schema.replication_connection_configuration WHERE HOST <> '' AND ` +
		`USER <> '` + binlog.ReplayUser + `' LIMIT 1`
	// unusedSQL is true for a server with GTIDs, and without databases or a source of its own.
	unusedSQL = `SELECT @@GLOBAL.gtid_mode = 'ON' AND NOT EXISTS (` + otherSourcesSQL + `) AND NOT EXISTS (SELECT 1
 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema'))`
	serverSQL       = `SELECT @@GLOBAL.version, @@GLOBAL.gtid_executed`
	changeSourceSQL = `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = %d, SOURCE_USER = ?, SOURCE_PASSWORD = ?, ` +
		`SOURCE_AUTO_POSITION = 1, SOURCE_SSL = %d, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 3, ` +
		`SOURCE_HEARTBEAT_PERIOD = 0, SOURCE_DELAY = 0, SOURCE_SSL_CA = ?`
	// noFiltersSQL removes the server's own replication filters from the link, because they would silently skip transactions.
	noFiltersSQL = `CHANGE REPLICATION FILTER REPLICATE_DO_DB = (), REPLICATE_IGNORE_DB = (), REPLICATE_DO_TABLE = (),
 REPLICATE_IGNORE_TABLE = (), REPLICATE_WILD_DO_TABLE = (), REPLICATE_WILD_IGNORE_TABLE = (%s), REPLICATE_REWRITE_DB = () FOR CHANNEL ''`
	onlyTablesSQL    = `CHANGE REPLICATION FILTER REPLICATE_DO_TABLE = (%s) FOR CHANNEL ''`
	ignoreTablesSQL  = `CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (%s) FOR CHANNEL ''`
	startReplicaSQL  = `START REPLICA`
	startReceiverSQL = `START REPLICA IO_THREAD`
	startApplierSQL  = `START REPLICA SQL_THREAD`
	startBeforeSQL   = `START REPLICA SQL_THREAD UNTIL SQL_BEFORE_GTIDS = '%s'`
	startThroughSQL  = `START REPLICA SQL_THREAD UNTIL SQL_AFTER_GTIDS = '%s'`
	skipSQL          = `SET GLOBAL gtid_purged = '+%s'`
	stopReplicaSQL   = `STOP REPLICA`
	forgetSourceSQL  = `RESET REPLICA ALL`
	syncBinlogSQL    = `FLUSH NO_WRITE_TO_BINLOG BINARY LOGS`
	syncEnginesSQL   = `FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS`
	waitExecutedSQL  = `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?)`
	// threadsSQL reads the state of receiver and applier. The last two columns are a transaction being applied, and its worker's state.
	threadsSQL = `SELECT c.SERVICE_STATE <> 'OFF', c.LAST_ERROR_MESSAGE, a.SERVICE_STATE <> 'OFF', COALESCE(w.gtid, ''), COALESCE(w.state, '')
FROM performance_schema.replication_connection_status c JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
LEFT JOIN (SELECT APPLYING_TRANSACTION AS gtid, PROCESSLIST_STATE AS state
 FROM performance_schema.replication_applier_status_by_worker LEFT JOIN performance_schema.threads USING (THREAD_ID)
 WHERE APPLYING_TRANSACTION <> '' ORDER BY APPLYING_TRANSACTION_START_APPLY_TIMESTAMP LIMIT 1) w ON TRUE
WHERE CHANNEL_NAME = ''`
	// applierErrorsSQL reads why the applier stopped. The coordinator only says that a worker failed, and with error 3030 a
	// worker only says that another did.
	applierErrorsSQL = `SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE, gtid FROM (
 SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE, APPLYING_TRANSACTION AS gtid, APPLYING_TRANSACTION_START_APPLY_TIMESTAMP AS began
 FROM performance_schema.replication_applier_status_by_worker
 UNION ALL SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE, '', NULL FROM performance_schema.replication_applier_status_by_coordinator) e
WHERE LAST_ERROR_NUMBER <> 0 ORDER BY LAST_ERROR_NUMBER = 3030, gtid = '', began`
	applierErrorSQL = applierErrorsSQL + ` LIMIT 1`

	brokenStandInsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.VIEWS
WHERE LOCATE('` + snapshot.BrokenViewTable + `', VIEW_DEFINITION)`
	firesAfterOthersSQL = `SELECT ACTION_ORDER > 1 FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ? AND TRIGGER_NAME = ?`
	tableThereSQL       = `SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`
	// withoutTransactionsSQL lists the users' tables whose changes cannot be rolled back.
	withoutTransactionsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES
WHERE ENGINE NOT IN ('InnoDB', 'PERFORMANCE_SCHEMA') AND TABLE_SCHEMA <> 'mysql'`
	defaultEngineSQL = `SELECT @@GLOBAL.default_storage_engine`
	// hasKeySQL also counts a unique key of NOT NULL columns.
	hasKeySQL = `SELECT COUNT(*) > 0 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND COLUMN_KEY = 'PRI'`
	// An empty table stands in for one that was left out, for the length of a statement. It is known by its column.
	makeStandInSQL = `CREATE TABLE %s (failoverd_left_out INT PRIMARY KEY)`
	standInsSQL    = `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME = 'failoverd_left_out_view' FROM information_schema.COLUMNS
WHERE COLUMN_NAME IN ('failoverd_left_out', 'failoverd_left_out_view')`
	makeStandInViewSQL = `CREATE SQL SECURITY INVOKER VIEW %s AS SELECT 1 AS failoverd_left_out_view`
	dropStandInViewSQL = `DROP VIEW %s`
	// A foreign key to a table that does not exist stands in for one that could not be made, until the statement that drops it.
	makeStandInKeySQL = `ALTER TABLE %s ADD CONSTRAINT %s FOREIGN KEY (%[3]s) REFERENCES failoverd_left_out (%[3]s)`
	dropStandInSQL    = `DROP TABLE %s`
	withoutLogSQL     = `SET SESSION sql_log_bin = 0, foreign_key_checks = 0`

	// Both list columns in their order: database, table, name, column, and whether it is not unique. A prefix is no column.
	indexColumnsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, IF(SUB_PART IS NULL, COALESCE(COLUMN_NAME, ''), ''), NON_UNIQUE
FROM information_schema.STATISTICS WHERE INDEX_TYPE = 'BTREE' ORDER BY 1, 2, 3, SEQ_IN_INDEX`
	foreignColumnsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, COLUMN_NAME, TRUE
FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY 1, 2, 3, ORDINAL_POSITION`
	twinsSQL = `SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS
WHERE LOCATE('` + twinPrefix + `', CONSTRAINT_NAME) = 1`
	showCreateSQL     = `SHOW CREATE TABLE %s`
	dropIndexSQL      = `ALTER TABLE %s DROP INDEX %s`
	renameIndexSQL    = `ALTER TABLE %s RENAME INDEX %s TO %s`
	twinKeySQL        = `ALTER TABLE %s DROP INDEX %s, ADD CONSTRAINT %s FOREIGN KEY (%s) REFERENCES %s (%s)`
	dropForeignKeySQL = `ALTER TABLE %s DROP FOREIGN KEY %s`
)
