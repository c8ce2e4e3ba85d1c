package doctor

// The statements that only doctor sends. A comment names the first MySQL version that runs it, and the privilege that it needs.
const (
	// versionSQL works on every MySQL and MariaDB.
	versionSQL = `SELECT VERSION()`

	// dropInMarkersSQL looks for the marker rows that the systemd drop-ins deploy/mysqld-stop.conf and mysqld-rewind.conf insert.
	// It also reads the socket of a mysqld that has the temporary init file and socket which Debian's postinst gives to its own.
	// Any version. Privilege: SELECT on performance_schema.
	dropInMarkersSQL = `SELECT /*+ SET_VAR(group_concat_max_len = 1024) */ GROUP_CONCAT(USER), ` +
		`IF(@@GLOBAL.init_file LIKE '%/mysql-files/tmp.%', @@GLOBAL.socket, NULL) ` +
		`FROM performance_schema.setup_actors WHERE USER LIKE 'failoverd-%'`

	// ownAccountSQL shows the definition of the session's own account, which needs no privilege. 8.0.
	ownAccountSQL = `SHOW CREATE USER CURRENT_USER()`

	// passwordLifetimeSQL reads the default password lifetime in days; 0 means no limit. 5.7.
	passwordLifetimeSQL = `SELECT @@GLOBAL.default_password_lifetime`

	// namedHostsSQL lists the accounts whose host is a DNS name. 5.7. Privilege: conn.AccountsPrivilege.
	namedHostsSQL = `SELECT CONCAT(User, '@', Host) FROM mysql.user WHERE Host REGEXP '[a-z]' AND Host NOT LIKE '%:%' AND Host <> ` +
		`'localhost' ORDER BY 1`

	// keysSQL reads whether TLS is required, and the RSA key for logins without it. 8.0. Privilege: SELECT on performance_schema.
	keysSQL = `SELECT @@GLOBAL.require_secure_transport, COALESCE((SELECT VARIABLE_VALUE FROM performance_schema.global_status ` +
		`WHERE VARIABLE_NAME = 'Caching_sha2_password_rsa_public_key'), '')`

	skipNameResolveSQL = `SELECT @@GLOBAL.skip_name_resolve`

	// acknowledgedSQL counts the commits that semi-sync has acknowledged, with either kind of plugin. It has no row while no commit waits.
	// 8.0. Privilege: SELECT on performance_schema.
	acknowledgedSQL = `SELECT SUM(IF(VARIABLE_NAME LIKE '%yes_tx', VARIABLE_VALUE, 0)) FROM performance_schema.global_status ` +
		`WHERE VARIABLE_NAME LIKE 'Rpl_semi_sync%' HAVING SUM(VARIABLE_NAME LIKE '%wait_sessions' AND VARIABLE_VALUE <> '0')`

	// instanceSQL reads hostname, port and datadir. They tell a server from a copy of it with the same UUID. Any version.
	instanceSQL = `SELECT CONCAT_WS(' ', @@GLOBAL.hostname, @@GLOBAL.port, @@GLOBAL.datadir)`

	// replicasSQL lists the connected replicas with the addresses that they report. 8.0.22. Privilege: REPLICATION SLAVE.
	replicasSQL = `SHOW REPLICAS`

	// dumpThreadsSQL lists the client addresses of the account's Binlog Dump threads. It finds replicas without report_host. 8.0.22.
	dumpThreadsSQL = `SELECT HOST FROM performance_schema.processlist WHERE COMMAND LIKE 'Binlog Dump%'`
)
