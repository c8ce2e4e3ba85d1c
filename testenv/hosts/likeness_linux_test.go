package hosts

import (
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const copiedFile = "/etc/mysql/failoverd/conf.d/zz-failoverd-copied.cnf"

// pastOfTheMaster gives db1 settings of each kind that enroll has to treat in a way of its own.
const pastOfTheMaster = `systemctl stop mysql; find /var/lib/mysql -mindepth 1 -delete
mkdir -p /etc/systemd/system/mysql.service.d
printf '[Service]\nLimitNOFILE=19000\nEnvironment=TZ=JST-9\n' >/etc/systemd/system/mysql.service.d/shop.conf
cat >/etc/mysql/mysql.conf.d/shop.cnf <<'END'
[mysqld]
bind-address = 0.0.0.0
lower_case_table_names = 1
character_set_server = utf8mb4
collation_server = utf8mb4_unicode_ci
sql_mode = ""
max_connections = 9500
innodb_buffer_pool_size = 1G
innodb_print_ddl_logs = ON
report_password = sesame
plugin-load-add = mysql_no_login.so
END
mysqld --initialize-insecure --user=mysql; systemctl daemon-reload; systemctl start mysql
mysql <<'END'
INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'; ALTER USER root@localhost IDENTIFIED WITH auth_socket;
INSTALL PLUGIN connection_control SONAME 'connection_control.so'; SET PERSIST connection_control_failed_connections_threshold = 70;
INSERT INTO mysql.time_zone VALUES (1, 'N'); INSERT INTO mysql.time_zone_name VALUES ('Asia/Tokyo', 1);
INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 32400, 0, 'JST'); SET PERSIST time_zone = 'Asia/Tokyo';
CREATE DATABASE hook; CREATE PROCEDURE hook.hello() DO 0; CREATE ROLE everybody; GRANT EXECUTE ON hook.* TO everybody;
CREATE USER report@'web%.example.net'; SET PERSIST mandatory_roles = 'everybody', activate_all_roles_on_login = ON;
SET PERSIST init_connect = 'CALL hook.hello(); SET @key = "sesame #\\\\"'; SET PERSIST sql_auto_is_null = ON;
END`

const likenessSQL = `SELECT @@lower_case_table_names, @@GLOBAL.collation_server, @@GLOBAL.sql_mode, @@max_connections, @@table_open_cache,
	@@GLOBAL.time_zone, TIMEDIFF(NOW(), UTC_TIMESTAMP()), @@init_connect, @@mandatory_roles, @@GLOBAL.sql_auto_is_null, @@skip_name_resolve,
	@@connection_control_failed_connections_threshold, @@validate_password.length;
	SELECT PLUGIN_STATUS FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'mysql_no_login'`

// whenMySQLStops runs a command, and sends it a signal once it has stopped MySQL.
func whenMySQLStops(command, signal string) string {
	return "set -m; " + command + " & while systemctl -q is-active mysql && kill -0 $!; do sleep 0.05; done\n" +
		"kill -" + signal + " -- -$!; wait $!"
}

func likeTheMaster(t *trial) {
	t.run(t.db(1), pastOfTheMaster)
	tokens := tokensIn(t.run(t.db(1), initCommand))
	require.Len(t, tokens, 3)
	t.sql(t.db(1), "INSTALL COMPONENT 'file://component_validate_password'; SET PERSIST validate_password.length = 40")
	const identity = "SELECT @@server_uuid, @@lower_case_table_names, @@max_connections"

	// db2 comes from db1's disk image, and has less memory.
	uuid := t.sql(t.db(1), "SELECT @@server_uuid")
	t.run(t.db(2), "printf '[auto]\\nserver-uuid="+uuid+"\\n' >/var/lib/mysql/auto.cnf; mkdir -p /etc/systemd/system/mysql.service.d\n"+
		"printf '[Service]\\nMemoryMax=1536M\\n' >/etc/systemd/system/mysql.service.d/small.conf\n"+
		"systemctl daemon-reload; systemctl restart mysql")
	before := t.hostState(t.db(2))
	plan := t.run(t.db(2), "failoverd enroll --dry-run "+tokens[0])
	t.Log(plan)
	assert.Equal(t, before, t.hostState(t.db(2)))
	for _, text := range []string{"max_connections = 9500", "new data directory", "component_validate_password", "LimitNOFILE",
		"validate_password.length = 40", "connection_control_failed_connections_threshold = 70",
		"debugging: innodb_print_ddl_logs = ON", "innodb_buffer_pool_size is fitted"} {
		assert.Contains(t, strings.Join(strings.Fields(plan), " "), text)
	}
	said := t.run(t.db(2), "failoverd enroll --yes "+tokens[0])
	t.Log(said)
	assert.NotContains(t, plan+said, "sesame")
	assert.NotContains(t, said, "not quite like")
	assert.Equal(t, t.sql(t.db(1), likenessSQL), t.sql(t.db(2), likenessSQL))
	assert.Equal(t, "0\t512", t.sql(t.db(2), "SELECT @@innodb_print_ddl_logs, @@innodb_buffer_pool_size >> 20"))
	assert.Equal(t, "640 root mysql", t.run(t.db(2), "stat -c '%a %U %G' "+copiedFile))
	t.run(t.db(2), "setpriv --reuid nobody my_print_defaults client") // other users' clients pass over that file

	// db3 has a line that does not fit the master's, and its operator presses Ctrl-C.
	const conflict = "/etc/mysql/failoverd/conf.d/zzz.cnf"
	t.run(t.db(3), "mkdir -p /etc/mysql/failoverd/conf.d; printf '[mysqld]\\ncharacter_set_server = latin1\\n' >"+conflict)
	was := t.sql(t.db(3), identity)
	said, err := t.try(t.db(3), whenMySQLStops("failoverd enroll --yes "+tokens[1], "INT"))
	t.Log(said)
	require.Error(t, err)
	assert.Contains(t, strings.Join(strings.Fields(said), " "), "is not valid for CHARACTER SET 'latin1'")
	assert.Equal(t, was, t.sql(t.db(3), identity))
	t.run(t.db(3), "rm "+conflict+"; sed 's/^max_connections = .*/max_connections = 9400/' "+copiedFile+".failed >"+copiedFile)
	said = t.run(t.db(3), "failoverd enroll --yes "+tokens[1])
	t.Log(said)
	assert.Contains(t, strings.Join(strings.Fields(said), " "), "max_connections is 9400, not 9500", "a person's edit stays, and is named")

	// db4 is to have the time zone of the master's host, and its command is killed.
	t.sql(t.db(1), "SET PERSIST time_zone = SYSTEM")
	_, err = t.try(t.db(4), whenMySQLStops("failoverd enroll --yes "+tokens[2], "KILL"))
	require.Error(t, err)
	t.awaitScript(t.db(4), "flock --nonblock /etc/systemd/system true")
	t.Log(t.run(t.db(4), "failoverd enroll --yes "+tokens[2]))
	assert.Equal(t, t.sql(t.db(1), likenessSQL), t.sql(t.db(4), likenessSQL))
	t.each(t.site.Hosts, "! ls -A /var/lib/mysql /var/lib/failoverd-enroll | grep -e '^.failoverd' -e former")
}
