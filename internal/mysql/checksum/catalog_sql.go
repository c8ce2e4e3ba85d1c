package checksum

import "github.com/failoverd/failoverd/internal/mysql/conn"

const userSchema = ` NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')`

// These statements read the data dictionary. They leave out when an object was made or altered.
const (
	placesSQL = `SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE = 'BASE TABLE'
		AND TABLE_SCHEMA` + userSchema + ` UNION ALL SELECT SCHEMA_NAME, '' FROM information_schema.SCHEMATA`
	brokenViewsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES
		WHERE TABLE_TYPE = 'VIEW' AND TABLE_SCHEMA` + userSchema + ` AND TABLE_COMMENT <> 'VIEW'`
	viewsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, DEFINER, SECURITY_TYPE, CHECK_OPTION, VIEW_DEFINITION FROM information_schema.VIEWS
		WHERE TABLE_SCHEMA` + userSchema
	routinesSQL = `SELECT ROUTINE_TYPE, ROUTINE_SCHEMA, ROUTINE_NAME, DEFINER, SECURITY_TYPE, IS_DETERMINISTIC, SQL_DATA_ACCESS, SQL_MODE,
		SHA2(ROUTINE_DEFINITION, 256) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA` + userSchema
	parametersSQL = `SELECT ROUTINE_TYPE, SPECIFIC_SCHEMA, SPECIFIC_NAME, PARAMETER_MODE, PARAMETER_NAME, DTD_IDENTIFIER
		FROM information_schema.PARAMETERS WHERE SPECIFIC_SCHEMA` + userSchema + ` ORDER BY ORDINAL_POSITION`
	triggersSQL = `SELECT ACTION_ORDER, TRIGGER_SCHEMA, TRIGGER_NAME, DEFINER, EVENT_OBJECT_TABLE, ACTION_TIMING, EVENT_MANIPULATION,
		SQL_MODE, SHA2(ACTION_STATEMENT, 256) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA` + userSchema
	// eventsSQL leaves out events that will never run again, which only the master drops or disables. A sleeping event is woken only if it
	// came from another server.
	eventsSQL = `SELECT CASE WHEN STATUS = 'ENABLED' THEN 'enabled' WHEN STATUS = 'DISABLED' OR ORIGINATOR = @@GLOBAL.server_id
		THEN 'disabled' END, EVENT_SCHEMA, EVENT_NAME, DEFINER, TIME_ZONE, EXECUTE_AT, INTERVAL_VALUE, INTERVAL_FIELD, STARTS, ENDS,
		ON_COMPLETION, SQL_MODE, SHA2(EVENT_DEFINITION, 256) FROM information_schema.EVENTS
		WHERE COALESCE(COALESCE(EXECUTE_AT, ENDS) > CONVERT_TZ(NOW(), '+00:00', TIME_ZONE) + INTERVAL 1 MINUTE, TRUE)`
	foreignKeysSQL = `SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME, DELETE_RULE,
		UPDATE_RULE FROM information_schema.REFERENTIAL_CONSTRAINTS`
	keyColumnsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, COLUMN_NAME, REFERENCED_COLUMN_NAME
		FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY ORDINAL_POSITION`
	toUTF8SQL = "SELECT CONVERT(CONVERT(X'%x' USING %s) USING utf8mb4)"
)

// These statements read the accounts. No hash of a password leaves the server.
const (
	pluginsSQL  = `SELECT PLUGIN_NAME FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'AUTHENTICATION' AND PLUGIN_STATUS = 'ACTIVE'`
	accountsSQL = `SELECT User, Host, plugin, SHA2(NULLIF(authentication_string, ''), 256), password_expired, ssl_type, ssl_cipher,
		x509_issuer, x509_subject, CONCAT('MAX_QUERIES_PER_HOUR ', max_questions, ' MAX_UPDATES_PER_HOUR ', max_updates,
		' MAX_CONNECTIONS_PER_HOUR ', max_connections, ' MAX_USER_CONNECTIONS ', max_user_connections),
		CASE WHEN password_lifetime IS NULL THEN 'DEFAULT' WHEN password_lifetime = 0 THEN 'NEVER'
		ELSE CONCAT('INTERVAL ', password_lifetime, ' DAY') END, IF(account_locked = 'Y', 'LOCK', 'UNLOCK'),
		SHA2(NULLIF(` + secondPassword + `, ''), 256) FROM mysql.user WHERE NOT ` + conn.IsBuiltInAccount
	// secondPassword is the hash that RETAIN CURRENT PASSWORD has kept.
	secondPassword = `User_attributes ->> '$.additional_password'`
	// linksSQL has an account, how it is linked to another, that one, and the option of the grant.
	linksSQL = `SELECT TO_USER, TO_HOST, '', FROM_USER, FROM_HOST, IF(WITH_ADMIN_OPTION = 'Y', ' WITH ADMIN OPTION', '') FROM mysql.role_edges
		UNION ALL SELECT User, Host, 'PROXY ON ', Proxied_user, Proxied_host, IF(With_grant, ' WITH GRANT OPTION', '') FROM mysql.proxies_priv
		UNION ALL SELECT USER, HOST, 'DEFAULT', DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST, '' FROM mysql.default_roles`
	revokesSQL = `SELECT User, Host, r.db, r.privilege FROM mysql.user, JSON_TABLE(User_attributes, '$.Restrictions[*]' COLUMNS (
		db VARCHAR(64) PATH '$.Database', NESTED PATH '$.Privileges[*]' COLUMNS (privilege VARCHAR(64) PATH '$'))) r`
	// copyAccountSQL is printed for a person. It runs a statement with the account's own hash in the middle.
	copyAccountSQL = "SET @s = (SELECT CONCAT(%s, IF(authentication_string <> '', CONCAT(' AS 0x', HEX(authentication_string)), ''), %s)\n" +
		"  FROM mysql.user WHERE User = %s AND Host = %s); PREPARE s FROM @s; EXECUTE s;"
	// swapPasswordsSQL is printed too. It makes an account's second password the first, and the first the second.
	swapPasswordsSQL = "SET @s = (SELECT CONCAT(%s, ' AS 0x', HEX(" + secondPassword + "), ' RETAIN CURRENT PASSWORD')\n" +
		"  FROM mysql.user WHERE User = %s AND Host = %s); PREPARE s FROM @s; EXECUTE s;"
)

// privilegesSQL each have the grantee, database, table or routine, kind of routine, privileges, column, and whether they may be granted on.
var privilegesSQL = []string{
	`SELECT GRANTEE, '', '', '', PRIVILEGE_TYPE, '', IS_GRANTABLE FROM information_schema.USER_PRIVILEGES`,
	`SELECT GRANTEE, TABLE_SCHEMA, '', '', PRIVILEGE_TYPE, '', IS_GRANTABLE FROM information_schema.SCHEMA_PRIVILEGES`,
	`SELECT GRANTEE, TABLE_SCHEMA, TABLE_NAME, '', PRIVILEGE_TYPE, '', IS_GRANTABLE FROM information_schema.TABLE_PRIVILEGES`,
	`SELECT GRANTEE, TABLE_SCHEMA, TABLE_NAME, '', PRIVILEGE_TYPE, COLUMN_NAME, IS_GRANTABLE FROM information_schema.COLUMN_PRIVILEGES`,
	`SELECT CONCAT('''', User, '''@''', CONVERT(Host USING utf8mb4), ''''), Db, Routine_name, Routine_type, Proc_priv, '', ''
		FROM mysql.procs_priv`,
}
