package hosts

import (
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

// initStandby founds the site eu, with a store of its own.
const initStandby = `export $KEYS; failoverd init --yes --product shop --store "${STORE/\/site\?//eu?}" --site eu `

// twoSites has db1 and db2 as the site us, and db3 and db4 as eu. The application keeps the proxy of db4 throughout.
func twoSites(t *trial) {
	us, eu := t.db(1), t.db(3)
	t.foundFirstSite()
	t.run(us, "cp /etc/failoverd/ca.crt /mnt/us-ca.crt")
	said := t.foundStandby(eu, "--peer us=$DB1,$DB2 --peer-ca /mnt/us-ca.crt", "mysql")
	assert.Contains(t, said, "failoverd peer set shop --site us eu=")
	assert.Contains(t, t.sql(eu, "SELECT SOURCE FROM performance_schema.clone_status"), t.db(2).Address, "the acker is the donor")
	t.completeStandby()
	t.run(t.db(4), "cmp /mnt/us-ca.crt "+api.PeerCAFile)
	t.run(us, "failoverd peer set shop --site us eu=$DB3")
	t.awaitAt(us, "the standby's other host", func(p api.Product) bool { return len(p.Site.Peer.Hosts) == 2 })
	t.run(eu, "cp /etc/failoverd/ca.crt /mnt/eu-ca.crt")
	t.each([]*Host{us, t.db(2)}, "systemctl start failoverd-refresh; cmp /mnt/eu-ca.crt "+api.PeerCAFileOf("shop"))
	t.run(us, "failoverd peer set shop --site us eu=$DB3,$DB4 --peer-ca "+api.PeerCAFileOf("shop"))
	t.startWritesAtStandby()

	const rotate = "failoverd passwords rotate shop --yes --wait 1m"
	for _, turn := range []struct {
		writing, standby *Host
		to               string
	}{{us, eu, "eu"}, {eu, us, "us"}} {
		t.assertRefused(turn.standby, rotate, "does not write")
		t.run(turn.writing, rotate)
		t.switchSites(turn.writing, turn.to)
	}
	t.run(us, rotate)
	t.endWrites(us)

	t.assertRefused(eu, "failoverd leave --yes --master", "standby")
	t.run(eu, "failoverd leave --yes")
	assert.Equal(t, "1\t1", t.sql(eu, "SELECT @@read_only, COUNT(*) > 0 FROM failoverd.heartbeat"))
	t.assertRefused(eu, "failoverd init --yes --product shop --store file:///srv/other", "standby")
}

// standbyFromBackup seeds db4 from the backups of a site that goes on writing them.
func standbyFromBackup(t *trial) {
	t.foundFirstSite()
	t.run(t.db(3), "failoverd enroll --yes "+t.token("--role dump"))
	t.awaitScript(t.db(3), "failoverd backup now shop")
	t.assertRefused(t.db(4), initCommand+" --site eu --peer us=$DB1,$DB2", "a store of its own")
	t.keepIdentity()
	said := t.foundStandby(t.db(4), `--peer us=$DB1,$DB2 --from-backup --backup-store "$STORE" --identity /mnt/safe/identity.txt`, "mysql")
	assert.NotContains(t, said, "--backup-store", "the standby's backups go to its own store")
	assert.Equal(t, "8", t.sql(t.db(4), "SELECT COUNT(*) FROM mysql.user WHERE User LIKE 'failoverd%'"))
	t.sql(t.db(4), "SELECT * FROM shop.ledger")
}

// fromForeignSource moves the writes from db1, whose administrator lacks SUPER, to db3 and db4. db1 then follows them.
func fromForeignSource(t *trial) {
	source, eu := t.db(1), t.db(3)
	t.chain = []*Host{source, eu, t.db(4)}
	const settings = "gtid_mode=ON enforce_gtid_consistency=ON max_connections=321"
	t.configureMySQL(source, settings+" binlog_ignore_db=crm")
	t.createShop(source)
	t.sql(source, `CREATE TABLE shop.ticks (id SERIAL); CREATE EVENT shop.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO shop.ticks VALUES ()`)
	t.sql(source, `CREATE USER admin IDENTIFIED BY 'admin-secret'; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, RELOAD, PROCESS,
		LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT, SHOW VIEW, CREATE USER, EVENT, TRIGGER ON *.* TO admin WITH GRANT OPTION`)
	const asAdmin = " --no-defaults -h $DB1 -u admin -padmin-secret"
	t.sql(eu, "CREATE USER shop IDENTIFIED BY 'Shop-secret-1'; GRANT ALL ON shop.* TO shop; SET GLOBAL event_scheduler = OFF; "+
		"RESET MASTER")
	t.run(eu, "mysqldump"+asAdmin+" --single-transaction --set-gtid-purged=ON --routines --events --databases shop | mysql")
	t.foundStandby(eu, "--peer $DB1", "mysql"+asAdmin, func() {
		t.assertRefused(eu, initStandby+"--peer $DB1", "binlog_ignore_db = crm")
		t.configureMySQL(source, settings)
	})
	t.completeStandby()
	t.startWritesAtStandby()

	t.sql(source, "SET GLOBAL event_scheduler = OFF, GLOBAL read_only = ON")
	t.switchSites(eu, "eu")
	t.sql(eu, "CREATE USER back IDENTIFIED BY 'back-secret'; GRANT REPLICATION SLAVE ON *.* TO back")
	t.sql(source, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '"+t.db(4).Address+"', SOURCE_USER = 'back', "+
		"SOURCE_PASSWORD = 'back-secret', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1, SOURCE_CONNECT_RETRY = 1; START REPLICA")
	t.run(eu, "failoverd passwords rotate shop --yes --wait 1m")
	t.endWrites(eu)
}

// fromRDS gives a running installation a further product, from db1 and its read replica db2. Their administrator can take no global lock.
func fromRDS(t *trial) {
	source, replica, eu := t.db(1), t.db(2), t.db(3)
	t.chain = []*Host{eu, t.db(4)}
	const settings = "gtid_mode=ON enforce_gtid_consistency=ON max_connections=321 binlog_expire_logs_seconds=0 "
	t.configureMySQL(source, settings+"server_id=8")
	t.configureMySQL(replica, settings+"server_id=9 read_only=ON")
	t.createShop(source)
	const zoneUTC = `INSERT INTO mysql.time_zone VALUES (1, 'N'); INSERT INTO mysql.time_zone_name VALUES ('UTC', 1);
		INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 0, 0, 'UTC');`
	t.sql(source, zoneUTC+`SET GLOBAL time_zone = 'UTC', SESSION time_zone = 'UTC';
		CREATE TABLE mysql.rds_configuration (name VARCHAR(99) PRIMARY KEY, value TEXT);
		CREATE EVENT shop.runs ON SCHEDULE EVERY 1 DAY DO DO 1; CREATE EVENT shop.rests ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1;
		CREATE USER rdsadmin, admin IDENTIFIED BY 'admin #secret'; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, PROCESS,
		REPLICATION SLAVE, REPLICATION CLIENT, SHOW VIEW, CREATE USER, EVENT, TRIGGER ON *.* TO admin WITH GRANT OPTION`)
	t.sql(replica, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '"+source.Address+"', SOURCE_USER = 'admin', "+
		"SOURCE_PASSWORD = 'admin #secret', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA")
	t.run(source, "cp /var/lib/mysql/{ca,server-cert,server-key}.pem /mnt")
	t.run(replica, "cp /mnt/{ca,server-cert,server-key}.pem /var/lib/mysql; "+mysqlCommand("ALTER INSTANCE RELOAD TLS"))
	t.run(eu, `export $KEYS; failoverd init --yes --store "$STORE"; umask 077; echo 'admin #secret' >/root/admin`)
	enroll := "failoverd enroll --yes --site eu --peer $DB1 --peer-ca /mnt/ca.pem --peer-user admin --peer-password-file /root/admin " +
		t.run(eu, "failoverd token create --product shop --role database 2>/dev/null")

	const invalidView = "CREATE TABLE shop.gone (n INT); CREATE VIEW shop.invalid AS SELECT n FROM shop.gone; DROP TABLE shop.gone"
	t.sql(source, invalidView)
	assert.Contains(t, t.assertRefused(eu, enroll+" --dry-run", "CALL mysql.rds_set_configuration"), "shop.invalid")
	t.sql(source, "INSERT INTO mysql.rds_configuration VALUES ('binlog retention hours', 168)")
	t.assertRefused(eu, enroll, "mysql_tzinfo_to_sql")
	t.sql(eu, "SET sql_log_bin = 0; "+zoneUTC)
	copied := t.sql(source, "DROP VIEW shop.invalid; SELECT @@gtid_executed") // the copy is older than failoverd's accounts
	t.sql(replica, "DO WAIT_FOR_EXECUTED_GTID_SET('"+copied+"', 60); STOP REPLICA IO_THREAD")
	t.assertRefused(eu, enroll, "CALL mysql.rds_stop_replication")
	t.sql(eu, "CREATE DATABASE shop")
	t.assertRefused(eu, enroll+" --dump-from $DB2", "needs an empty MySQL")
	t.sql(eu, "DROP DATABASE shop")
	t.assertRefused(eu, enroll+" --dump-from $DB2", "still replicates")
	t.sql(replica, "STOP REPLICA; SET sql_log_bin = 0; "+invalidView)
	t.assertRefused(eu, enroll+" --dump-from $DB2", "invalid views")
	t.sql(replica, "SET sql_log_bin = 0; DROP VIEW shop.invalid")
	t.sql(source, "ALTER USER rdsadmin IDENTIFIED BY 'Another-1'; CREATE USER later")
	t.assertRefused(eu, enroll+" --dump-from $DB1", "denies the global read lock")
	t.run(eu, enroll+" --dump-from $DB2")
	t.completeStandby()
	t.startWritesAtStandby()

	t.sql(source, "SET GLOBAL read_only = ON")
	t.switchSites(eu, "eu")
	assert.Equal(t, "N\nY\nDISABLED\nENABLED\n1", t.sql(eu, `SELECT account_locked FROM mysql.user WHERE User IN ('later', 'rdsadmin')
		ORDER BY User; SELECT STATUS FROM information_schema.EVENTS ORDER BY EVENT_NAME; SELECT @@binlog_expire_logs_seconds > 0`))
	t.endWrites(eu)
}

// foundFirstSite makes db1 and db2 a protected chain with a setting that is not the default.
func (t *trial) foundFirstSite() {
	t.sql(t.db(1), "SET PERSIST max_connections = 321")
	t.run(t.db(1), initCommand)
	t.createShop(t.db(1))
	t.run(t.db(2), "failoverd enroll --yes "+t.token("--role database"))
	t.run(t.db(1), modeAuto)
	t.awaitAt(t.db(1), "protection", func(p api.Product) bool { return p.Protected })
}

// foundStandby runs init until it asks for the SQL, runs that at db1 with the client, then meanwhile, and init again.
// It returns what that said.
func (t *trial) foundStandby(h *Host, flags, client string, meanwhile ...func()) string {
	const script = "/var/lib/failoverd-enroll/init/peer.sql"
	asked := t.assertRefused(h, initStandby+flags+" --wait 1s", script)
	assert.Equal(t, "600", t.run(h, "cp "+script+" /mnt; stat -c %a "+script))
	t.assertRefused(h, initCommand, "standby site eu")
	t.run(t.db(1), client+" </mnt/peer.sql")
	for _, do := range meanwhile {
		do()
	}
	said := t.run(h, initStandby+flags+"; test ! -e "+script)
	t.Log(asked, said)
	for password := range strings.FieldsSeq(t.run(h, `grep -oP "password BY '\K[^']+" /mnt/peer.sql`)) {
		assert.False(t, strings.Contains(asked+said, password), "init has printed a password")
	}
	t.assertStandsBy(h)
	return said
}

// completeStandby enrolls db4 at db3, and starts the feed.
func (t *trial) completeStandby() {
	t.run(t.db(4), "failoverd enroll --yes "+t.run(t.db(3), "failoverd token create --product shop --role watcher,database,web 2>/dev/null"))
	t.run(t.db(3), modeAuto)
	t.assertStandsBy(t.db(3), t.db(4))
}

func (t *trial) assertStandsBy(hosts ...*Host) {
	t.Helper()
	for _, h := range hosts {
		assert.Equal(t, "1\t0\t321\t0", t.sql(h, "SELECT @@super_read_only, LOCATE(@@server_uuid, @@gtid_executed), @@max_connections, "+
			"@@skip_replica_start"), "%s is read-only, has no GTID of its own, and has the peer's settings", h.Name)
	}
}

func (t *trial) assertRefused(h *Host, script, reason string) string {
	t.Helper()
	said, err := t.try(h, script)
	require.Error(t, err, said)
	require.Contains(t, strings.Join(strings.Fields(said), " "), reason)
	return said
}

func (t *trial) startWritesAtStandby() {
	t.app = startApplication(t.site, proxy)
	t.awaitWrites()
	t.since = time.Now()
}

func (t *trial) switchSites(at *Host, to string) {
	t.Helper()
	t.awaitScript(at, "failoverd switchover shop --dry-run --to-site "+to)
	t.run(at, "failoverd switchover shop --yes --reason test --to-site "+to)
	t.awaitWrites()
}

// endWrites judges the rows of both sites, which are no one chain.
func (t *trial) endWrites(master *Host) {
	t.awaitWrites()
	t.judgeRows(master)
	t.app.close()
	t.app = nil
}
