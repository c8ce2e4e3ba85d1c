package scratch

// Every statement that is sent to a scratch server, but by the adapters that fill and
// read it, is in this file.

// initializeSQL is run when a server is initialized. It creates the restore account and drops the passwordless root. The server reads each
// line as one statement.
const initializeSQL = `CREATE USER '%[1]s'@'127.0.0.1' IDENTIFIED BY '%[2]s';
GRANT ALL ON *.* TO '%[1]s'@'127.0.0.1' WITH GRANT OPTION;
GRANT PROXY ON ''@'' TO '%[1]s'@'127.0.0.1' WITH GRANT OPTION;
DROP USER root@localhost;
`

const (
	// withoutLogSQL to closeServerSQL drop the session's own account, and leave no GTID behind.
	withoutLogSQL  = `SET SESSION sql_log_bin = 0`
	openServerSQL  = `SET GLOBAL super_read_only = 0`
	dropOwnSQL     = `DROP USER CURRENT_USER()`
	closeServerSQL = `SET GLOBAL super_read_only = 1`

	// changeSourceSQL sets up replication for a test of a few seconds. MySQL 8.0.23.
	changeSourceSQL = `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?, SOURCE_PASSWORD = ?,
 SOURCE_AUTO_POSITION = 1, SOURCE_HEARTBEAT_PERIOD = 0.5, SOURCE_CONNECT_RETRY = 1, GET_SOURCE_PUBLIC_KEY = 1,
 SOURCE_SSL = ?, SOURCE_SSL_CA = ?, SOURCE_SSL_VERIFY_SERVER_CERT = ? FOR CHANNEL ''`
	startReplicaSQL = `START REPLICA FOR CHANNEL ''`
	executedSQL     = `SELECT @@GLOBAL.gtid_executed`
	// heartbeatThereSQL and heartbeatSQL read the table of the write probes; its times come from the master's clock.
	heartbeatThereSQL = `SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'failoverd' AND TABLE_NAME = 'heartbeat'`
	heartbeatSQL      = `SELECT COALESCE(CONCAT(MAX(written)), '') FROM failoverd.heartbeat`
	// linkSQL reads the state of replication. The applier's error comes from the coordinator or a worker.
	linkSQL = `SELECT c.SERVICE_STATE, a.SERVICE_STATE, c.LAST_ERROR_MESSAGE,
 COALESCE((SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_coordinator WHERE LAST_ERROR_NUMBER <> 0 LIMIT 1),
  (SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_worker WHERE LAST_ERROR_NUMBER <> 0 LIMIT 1), ''),
 c.COUNT_RECEIVED_HEARTBEATS
FROM performance_schema.replication_connection_status c
JOIN performance_schema.replication_applier_status a ON a.CHANNEL_NAME = c.CHANNEL_NAME
WHERE c.CHANNEL_NAME = ''`
)

// These statements recompute stored generated columns in a temporary database.
const (
	systemZoneSQL = `SELECT @@GLOBAL.system_time_zone`
	zoneSQL       = `SET SESSION time_zone = '%s'`
	// computedSQL lists the non-virtual columns of each table that has a stored generated column.
	computedSQL = `SELECT c.TABLE_SCHEMA, c.TABLE_NAME, c.COLUMN_NAME, c.EXTRA LIKE '%STORED GENERATED%', COALESCE(t.DATA_LENGTH, 0)
FROM information_schema.COLUMNS c JOIN information_schema.TABLES t USING (TABLE_SCHEMA, TABLE_NAME)
WHERE t.TABLE_TYPE = 'BASE TABLE' AND c.EXTRA NOT LIKE '%VIRTUAL GENERATED%' AND (c.TABLE_SCHEMA, c.TABLE_NAME) IN (
 SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.COLUMNS WHERE EXTRA LIKE '%STORED GENERATED%' AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema'))
ORDER BY c.TABLE_SCHEMA, c.TABLE_NAME, c.ORDINAL_POSITION`
	likeComputedSQL = `CREATE TABLE failoverd_drill.computed LIKE %s`
	sampleSQL       = `CREATE TABLE failoverd_drill.sample ENGINE = InnoDB AS SELECT %s FROM %s WHERE RAND() < %d / %d`
	computeSQL      = `INSERT INTO failoverd_drill.computed (%[1]s) SELECT %[1]s FROM failoverd_drill.sample`
	alikeSQL        = `SELECT (SELECT CONCAT(COUNT(%[1]s), ' ', COALESCE(SUM(CRC32(%[1]s)), 0)) FROM failoverd_drill.computed) = (SELECT ` +
		`CONCAT(COUNT(%[1]s), ' ', COALESCE(SUM(CRC32(%[1]s)), 0)) FROM failoverd_drill.sample)`
	forgetComputedSQL = `DROP TABLE failoverd_drill.computed, failoverd_drill.sample`
	dropComputedSQL   = `DROP DATABASE IF EXISTS failoverd_drill`
)

// makeComputedSQL creates the temporary database for recomputing generated columns. It relaxes the session to accept whatever the backed-up
// server once accepted.
var makeComputedSQL = []string{
	dropComputedSQL, `CREATE DATABASE failoverd_drill`,
	`SET SESSION sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO', sql_require_primary_key = 0, ` +
		`sql_generate_invisible_primary_key = 0, foreign_key_checks = 0, innodb_strict_mode = 0`,
}

// restoreAccountSQL creates the restore account when a server first starts on a physical backup, which has only the donor's accounts.
const restoreAccountSQL = `SET SESSION sql_log_bin = 0;
DROP USER IF EXISTS '%[1]s'@'127.0.0.1';
CREATE USER '%[1]s'@'127.0.0.1' IDENTIFIED BY '%[2]s';
GRANT ALL ON *.* TO '%[1]s'@'127.0.0.1' WITH GRANT OPTION;
`

// The statements that make a physical backup with CLONE. The account at the donor needs BACKUP_ADMIN, and SELECT and PROCESS for the
// checks.
const (
	// cloneBytesSQL is the size of all files that CLONE copies, but for the redo log.
	cloneBytesSQL = `SELECT CAST(COALESCE(SUM(FILE_SIZE), 0) AS SIGNED) + (SELECT CAST(COALESCE(SUM(TOTAL_EXTENTS * EXTENT_SIZE), 0) AS SIGNED)
 FROM information_schema.FILES WHERE TABLESPACE_NAME = 'innodb_system') FROM information_schema.INNODB_TABLESPACES`
	// otherEnginesSQL lists tables that CLONE brings without their rows. The engines that are left out hold none.
	otherEnginesSQL = `SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME, ' (', ENGINE, ')') FROM information_schema.TABLES
WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE NOT IN ('InnoDB', 'BLACKHOLE', 'FEDERATED', 'PERFORMANCE_SCHEMA')
 AND (TABLE_SCHEMA, TABLE_NAME) NOT IN (('mysql', 'general_log'), ('mysql', 'slow_log')) ORDER BY 1 LIMIT 5`
	encryptedSQL = `SELECT NAME FROM information_schema.INNODB_TABLESPACES WHERE ENCRYPTION = 'Y' ORDER BY 1 LIMIT 5`
	// outsideSQL lists files that CLONE writes to the same absolute path as at the donor.
	outsideSQL = `SELECT f.PATH FROM information_schema.INNODB_DATAFILES f JOIN information_schema.INNODB_TABLESPACES t USING (SPACE)
WHERE t.SPACE_TYPE IN ('Single', 'General') AND f.PATH LIKE '/%' AND f.PATH NOT LIKE CONCAT(@@GLOBAL.datadir, '%') ORDER BY 1 LIMIT 5`

	// cloneSettingsSQL lets definitions change during the copy, so that the donor's applier never waits for it. 8.0.27.
	cloneSettingsSQL = `SET GLOBAL super_read_only = OFF, GLOBAL clone_block_ddl = OFF, GLOBAL clone_valid_donor_list = ?,
 GLOBAL clone_max_concurrency = ?, GLOBAL clone_max_data_bandwidth = ?, GLOBAL clone_ssl_ca = ?`
	cloneSQL            = `CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? DATA DIRECTORY = ?`
	cloneTLS            = ` REQUIRE SSL`
	clonedSQL           = `SELECT COALESCE(SUM(DATA), 0) FROM performance_schema.clone_progress`
	unlinkSQL           = `RESET REPLICA ALL`
	linksSQL            = `SELECT COUNT(*) FROM mysql.slave_master_info WHERE Host <> ''`
	replicatedEventsSQL = `SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, SQL_MODE, TIME_ZONE, CHARACTER_SET_CLIENT, COLLATION_CONNECTION
FROM information_schema.EVENTS WHERE STATUS LIKE '%SIDE\_DISABLED'`
	// eventSessionSQL gives a session the settings of an event, since ALTER EVENT records them anew.
	eventSessionSQL = `SET SESSION sql_mode = ?, time_zone = ?, character_set_client = ?, collation_connection = ?`
	alterEventSQL   = `ALTER DEFINER = %s EVENT %s %s`
)
