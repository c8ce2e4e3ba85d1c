package load

// This file has the statements that only a Script sends.

// scriptDatabase is the database for the state that the parts of a Script share. It exists until the load is finished.
const scriptDatabase = "failoverd_export"

// scriptGlobals are set for every load, and replayGlobals while the binary log is applied. With other values, the server would refuse or
// change definitions that the source accepted.
var (
	scriptGlobals = map[string]string{"max_allowed_packet": "1073741824", "log_bin_trust_function_creators": "ON"}
	replayGlobals = map[string]string{"innodb_strict_mode": "OFF", "restrict_fk_on_non_standard_key": "OFF",
		"sql_require_primary_key": "OFF", "sql_generate_invisible_primary_key": "OFF"}
)

// SQL conditions that the script tests.
const (
	databaseExistsSQL = `EXISTS (SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = %s)`
	noExportSQL       = `NOT EXISTS (SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = '` + scriptDatabase + `')`
	accountExistsSQL  = `EXISTS (SELECT 1 FROM mysql.user WHERE User = ? AND Host = ?)`
	lacksGTIDsSQL     = `GTID_SUBSET(@@GLOBAL.gtid_executed, GTID_SUBTRACT(@@GLOBAL.gtid_executed, %s))`
	hasGTIDsSQL       = `GTID_SUBSET(%s, @@GLOBAL.gtid_executed)`
	hasEngineSQL      = `EXISTS (SELECT 1 FROM information_schema.ENGINES WHERE SUPPORT <> 'NO' AND LOWER(ENGINE) = %[1]s) AND ` +
		`NOT FIND_IN_SET(%[1]s, LOWER(REPLACE(@@GLOBAL.disabled_storage_engines, ' ', '')))`
	partExistsSQL = `EXISTS (SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = %[1]s) OR ` +
		`EXISTS (SELECT 1 FROM mysql.component WHERE component_urn = %[1]s) OR EXISTS (SELECT 1 FROM mysql.func WHERE name = %[1]s) OR ` +
		`EXISTS (SELECT 1 FROM mysql.servers WHERE Server_name = %[1]s)`
)

// The stored procedure "attempt" runs a statement and prints a note if it fails. It hides the text of a syntax error, which may quote a
// password hash.
const (
	attemptSQL       = `CALL %s(%s, %s)`
	attemptProcedure = scriptDatabase + ".attempt"
	makeAttemptSQL   = `CREATE PROCEDURE %s(what TEXT CHARACTER SET utf8mb4, statement LONGBLOB) SQL SECURITY INVOKER
BEGIN
  DECLARE last, number INT;
  DECLARE message TEXT CHARACTER SET utf8mb4;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    GET DIAGNOSTICS last = NUMBER;
    GET DIAGNOSTICS CONDITION last number = MYSQL_ERRNO, message = MESSAGE_TEXT;
    IF number IN (%s) THEN
      RESIGNAL;
    ELSEIF what <> '' THEN
      SELECT CONCAT(what, ' could not be made: ', IF(number = 1064, 'this version does not know a part of it', message)) AS note;
    END IF;
  END;
  IF statement IS NOT NULL THEN
    SET @statement = statement, character_set_client = COALESCE(@client, 'utf8mb4'),
      collation_connection = COALESCE(@collation, 'utf8mb4_0900_ai_ci');
    PREPARE attempt FROM @statement;
    EXECUTE attempt;
    DEALLOCATE PREPARE attempt;
  END IF;
END`
)

// The table "later" holds the statements that the script's last part runs. The statement that gives the loading account the source's
// password is stored with the current password, and is skipped if the binary log has changed that.
const (
	makeLaterSQL = `CREATE TABLE ` + scriptDatabase +
		`.later (n INT AUTO_INCREMENT PRIMARY KEY, what TEXT NOT NULL, statement LONGBLOB, password BLOB) ENGINE = InnoDB`
	rememberGlobalSQL = `INSERT INTO ` + scriptDatabase + `.later (what, statement) SELECT CONCAT('the former ', VARIABLE_NAME), ` +
		`CONCAT('SET GLOBAL ', VARIABLE_NAME, ' = ', IF(VARIABLE_VALUE REGEXP '^[0-9]+$', VARIABLE_VALUE, QUOTE(VARIABLE_VALUE))) ` +
		`FROM performance_schema.global_variables WHERE VARIABLE_NAME = %s AND VARIABLE_VALUE <> 'DISABLED'`
	isSelfSQL     = `CAST(CURRENT_USER() AS BINARY) = CAST(CONCAT(User, '@', Host) AS BINARY)`
	alterLaterSQL = `INSERT INTO ` + scriptDatabase + `.later (what, statement, password) SELECT CONCAT('account ', CURRENT_USER()), ` +
		`CONCAT('ALTER', @account), authentication_string FROM mysql.user WHERE User = ? AND Host = ? AND ` + isSelfSQL
	markLoadedSQL   = `INSERT INTO ` + scriptDatabase + `.later (what) VALUES ('loaded')`
	isLoadedSQL     = `EXISTS (SELECT 1 FROM ` + scriptDatabase + `.later WHERE statement IS NULL)`
	runLaterSQL     = `CALL ` + scriptDatabase + `.run_later()`
	makeRunLaterSQL = `CREATE PROCEDURE ` + scriptDatabase + `.run_later() SQL SECURITY INVOKER
BEGIN
  DECLARE one_what TEXT;
  DECLARE one_statement LONGBLOB;
  DECLARE every CURSOR FOR SELECT what, statement FROM later WHERE password IS NULL OR
    password = (SELECT CAST(authentication_string AS BINARY) FROM mysql.user WHERE ` + isSelfSQL + `) ORDER BY n;
  DECLARE EXIT HANDLER FOR NOT FOUND BEGIN END;
  OPEN every;
  LOOP
    FETCH every INTO one_what, one_statement;
    CALL attempt(one_what, one_statement);
  END LOOP;
END`
)

// Queries that print a note for each row.
const (
	otherAccountsSQL = `SELECT CONCAT('account ', User, '@', Host, ' is not of the snapshot: it was there before and still is') AS note ` +
		`FROM (` + accountsSQL + `) AS here WHERE CONCAT(User, '@', Host) NOT IN (%s)`
	wakeEventsSQL = `SELECT CONCAT('an event stays disabled, for the backup does not know whether it is enabled at the master. ', ` +
		`'If it must run: ', wake) AS note FROM (` + enableEventsSQL + `) AS asleep (wake)`
)

// compareGlobalSQL prints a note if a global variable differs from its value at the source.
const compareGlobalSQL = `SELECT CONCAT(VARIABLE_NAME, ' is ', QUOTE(%[3]s), ' here and ', QUOTE(%[2]s), ' at the source') ` +
	`AS note FROM performance_schema.global_variables WHERE VARIABLE_NAME = %[1]s AND %[3]s <> %[2]s`

// Statements that add a time zone. @zone is its new ID, or NULL if the server has the zone already. The rows come from zoneRows.
const (
	nextZoneSQL = `SET @zone = IF(EXISTS (SELECT 1 FROM mysql.time_zone_name WHERE Name = %s), NULL, (` + lastZoneSQL + `) + 1)`
	zoneRowsSQL = `%sSELECT @zone, %s FROM (VALUES ROW%s) AS v WHERE @zone IS NOT NULL`
)
