package inherited

// neighbours work at the first server. Those named after Percona's tools send the kinds of statements that those send.
var neighbours = []Trait{
	{Name: "heartbeat-daemon", SQL: []string{"CREATE TABLE heartbeat (server_id INT UNSIGNED PRIMARY KEY, ts VARCHAR(26))"},
		Neighbour: `mysql -e 'REPLACE INTO legacy.heartbeat VALUES (@@server_id, NOW(6)); COMMIT'`, Holds: []string{table("heartbeat")}},
	{Name: "pt-table-checksum",
		SQL: []string{"CREATE TABLE checksums (chunk INT PRIMARY KEY, this_cnt INT)", "CREATE TABLE summed (id INT PRIMARY KEY)"},
		Neighbour: `mysql -e "SET binlog_format = STATEMENT, transaction_isolation = 'REPEATABLE-READ';
			REPLACE INTO legacy.checksums SELECT 1, COUNT(*) FROM legacy.summed; COMMIT"`, Holds: []string{table("checksums")}},
	{Name: "pt-online-schema-change", SQL: []string{"CREATE TABLE altered (id INT PRIMARY KEY)"},
		Neighbour: `mysql legacy -e 'DROP TABLE IF EXISTS _altered_new, _altered_old; CREATE TABLE _altered_new LIKE altered;
			RENAME TABLE altered TO _altered_old, _altered_new TO altered; DROP TABLE _altered_old'`, Holds: []string{table("altered")}},
	{Name: "nightly-mysqldump", Group: "tables in use", SQL: []string{"CREATE TABLE dumped (id INT PRIMARY KEY)"},
		Neighbour: "mysqldump --single-transaction --source-data=2 legacy dumped >/dev/null", Holds: []string{table("dumped")}},
	{Name: "log-rotation", Neighbour: "mysql -e 'FLUSH LOGS; FLUSH SLOW LOGS' && sleep 60"},
	// The read lock of mysqldump would wait for the report, and all writes for that lock.
	{Name: "long-report", Group: "tables in use",
		SQL:       []string{"CREATE TABLE reported (id INT PRIMARY KEY)", "INSERT INTO reported VALUES (1)"},
		Neighbour: "mysql -e 'SET max_execution_time = 0; SELECT SLEEP(300) FROM legacy.reported'", Holds: []string{table("reported")}},
	{Name: "change-data-capture",
		Neighbour: `mysqlbinlog --read-from-remote-server --stop-never --connection-server-id=5400 ` +
			`"$(mysql -NBe 'SHOW BINARY LOGS' | tail -n 1 | cut -f 1)" >/dev/null`, Notes: []string{"outside-replica"}},
	{Name: "filtered-replica", Outsider: []string{"replicate-ignore-table = shop.ledger"}, Notes: []string{"outside-replica"}},
}

// hosts are the traits that need a host of the server's own.
var hosts = []Trait{
	{Name: "included-files", Scope: HostsOnly,
		Shell: `mkdir -p /etc/mysql/site.d && cd /etc/mysql && printf '\n!includedir /etc/mysql/site.d/\n' >>my.cnf &&
			printf '[mysqld]\ntmp_table_size = 24M\n' >site.d/10-tuning.cnf && printf '[server]\ntmp-table-size = 48M\n' >site.d/zzz-later.cnf`,
		Holds: []string{"@@GLOBAL.tmp_table_size = 50331648"}},
	{Name: "other-data-directory", Scope: HostsOnly, Config: []string{"datadir = /srv/mysql"},
		Shell: "mkdir -p /srv && cp -a /var/lib/mysql /srv/mysql"},
	{Name: "other-port", Scope: HostsOnly, Config: []string{"port = 3307"}},
	{Name: "root-client-options", Scope: HostsOnly, Group: "root",
		Files: map[string]string{".my.cnf": "[client]\ndefault-character-set = latin1\n[mysql]\nsafe-updates\ntable\nverbose\n"}},
	{Name: "root-password", Scope: HostsOnly, Group: "root",
		Local: []string{"ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY " + password},
		Files: map[string]string{".my.cnf": "[client]\npassword = " + password + "\n"}},
	{Name: "one-image", Scope: HostsOnly,
		Image: `printf '[auto]\nserver-uuid=1a6e0000-dead-11e5-8000-00163e000000\n' >/var/lib/mysql/auto.cnf`},
}
