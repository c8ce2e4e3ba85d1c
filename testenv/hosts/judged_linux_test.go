package hosts

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

// judgedScenarios are faults of hosts, network, limits and accounts, and what only looks like one. No row says what status is to show.
var judgedScenarios = []scenario{
	{"fault-web-server-rejected", running, judged(perRequest, filtered(theMaster, "in", "ip saddr $DB4 tcp dport 3306 "+syn+" reject"))},
	{"fault-packets-dropped", running, judged(pooledTLS, filtered(theWebServer, "out", fromProxy+" drop"))},
	{"fault-packets-lost", running, judged(perRequest, filtered(theWebServer, "out", fromProxy+" numgen random mod 10 < 6 drop"))},
	{"fault-connections-reset", running, judged(pooled, filtered(theWebServer, "out", fromProxy+" reject with tcp reset"))},
	{"fault-follower-stopped", running, judged(pooled, ran(theWebServer, "systemctl stop "+follower, "systemctl start "+follower))},
	{"fault-follower-frozen", running, judged(pooled, ran(theWebServer, signal("STOP", follower), signal("CONT", follower)))},
	{"fault-follower-without-files", running, judged(perRequest, ran(theWebServer, fileLimit(follower, 8), fileLimit(follower, 10000)))},
	{"fault-master-without-files", running, judged(perRequest, ran(theMaster, fileLimit("$UNIT", 20), fileLimit("$UNIT", 10000)))},
	{"fault-master-starved", running, judged(pooled, starved)},
	{"fault-account-locked", running, judged(perRequestTLS, altered("ALTER USER shop ACCOUNT LOCK", "ALTER USER shop ACCOUNT UNLOCK"))},
	{"fault-password-changed", running, judged(perRequest,
		altered("ALTER USER shop IDENTIFIED BY 'Other-secret-2'", "ALTER USER shop IDENTIFIED BY 'Shop-secret-1'"))},
	{"fault-hourly-limit", running, judged(perRequest,
		altered("ALTER USER shop WITH MAX_UPDATES_PER_HOUR 5", "ALTER USER shop WITH MAX_UPDATES_PER_HOUR 0"))},
	{"fault-connections-used-up", running, judged(perRequest, connectionsUsedUp)},
	{"fault-init-connect-fails", running, judged(perRequestTLS,
		altered("SET GLOBAL init_connect = 'CALL shop.missing()'", "SET GLOBAL init_connect = ''"))},
	{"fault-table-renamed", running, judged(pooled, altered("RENAME TABLE shop.ledger TO shop.old", "RENAME TABLE shop.old TO shop.ledger"))},
	{"fault-table-locked", running, judged(pooled, held("LOCK TABLES shop.ledger READ"))},
	{"fault-rows-locked", running, judged(pooledTLS, held("BEGIN; SELECT COUNT(*) FROM shop.ledger FOR UPDATE"))},
	{"fault-slow-trigger", running, judged(perRequest,
		altered("CREATE TRIGGER shop.slow BEFORE INSERT ON shop.ledger FOR EACH ROW DO SLEEP(3)", "DROP TRIGGER shop.slow"))},
	{"fault-firewalls-reloaded-elsewhere", running, judged(pooled, ledBy(theSlave, firewallsReloaded))},
	{"fault-candidate-walled-in", running, judged(pooled, ledBy(theMaster, filtered(theCandidate, "in", "tcp dport 3306 "+syn+" drop")))},
	{"fault-master-walled-in-for-watchers", running, judged(pooled, ledBy(theSlave, filtered(theMaster, "in", toWatcher+" drop")))},
	{"fault-leader-walled-in-for-watchers", running, judged(pooled, ledBy(theMaster, filtered(theMaster, "in", toWatcher+" drop")))},
	{"fault-watcher-stopped", running, judged(pooled, ran(theSlave, "systemctl stop failoverd-watcher", "systemctl start failoverd-watcher"))},
	{"fault-guard-stopped", running, judged(pooled, ran(theCandidate, "systemctl stop failoverd-guard", "systemctl start failoverd-guard"))},

	{"fault-index-hidden", running, judged(phpWiki, indexHidden)},
	{"fault-key-at-maximum", running, judged(railsWiki, keyAtMaximum)},
	{"fault-beside-heartbeat", running, judged(phpWiki,
		besideHeartbeat(altered("REVOKE INSERT ON shop.* FROM shop", "GRANT INSERT ON shop.* TO shop")))},
	{"fault-master-starved-under-reads", running, judged(railsWiki, starved)},
	{"fault-index-hidden-prepared", running, judged(goWiki, indexHidden)},
	{"fault-key-at-maximum-prepared", running, judged(laravelWiki, keyAtMaximum)},
	{"fault-some-packets-lost", running, judged(laravelWiki, filtered(theWebServer, "out", fromProxy+" numgen random mod 4 < 1 drop"))},
	{"fault-column-renamed", running, judged(goWiki,
		altered("ALTER TABLE shop.revision RENAME COLUMN body TO content", "ALTER TABLE shop.revision RENAME COLUMN content TO body"))},

	{"alike-batch-job", running, lookAlike(goWiki, batchJob)},
	{"alike-optional-table", running, lookAlike(laravelWiki, optionalTable)},
	{"alike-queue-workers", running, lookAlike(phpWiki, queueWorkers)},
	{"alike-named-lock", running, lookAlike(railsWiki, namedLockAfterRush)},
	{"alike-quiet-night", running, lookAlike(pooled, quietNight)},
	{"alike-deployment", running, lookAlike(pooledTLS, deployments)},
	{"alike-exporter", running, lookAlike(perRequest, exporterWithWrongPassword)},
	{"alike-deadlocks", running, lookAlike(pooled, deadlocks)},
	{"alike-jobs", running, lookAlike(perRequest, jobs)},
	{"alike-switchover", running, lookAlike(perRequest, (*trial).switchover)},
	{"alike-rolling-restart", running, lookAlike(pooled, rollingRestart)},
	{"alike-follower-restart", running, lookAlike(pooled, func(t *trial) { t.run(t.desk(), "systemctl restart "+follower) })},
}

const (
	follower = "failoverd-follow"
	syn      = "tcp flags & (syn | ack) == syn"
	// fromProxy matches the packets of db4's proxy to MySQL, and not those of its own mysqld.
	fromProxy = "meta skuid 0 oifname != lo tcp dport 3306"
	// toWatcher matches new connections from other hosts. As with ufw and firewalld, a host still reaches itself.
	toWatcher = "iifname != lo tcp dport { 7480, 7481 } " + syn
)

// place chooses a host.
type place func(t *trial) *Host

func theMaster(t *trial) *Host    { return t.master() }
func theCandidate(t *trial) *Host { return t.seat(topology.Candidate) }
func theSlave(t *trial) *Host     { return t.seat(topology.Slave) }
func theWebServer(t *trial) *Host { return t.desk() }

func signal(name, unit string) string {
	return "systemctl kill --kill-whom=main --signal=" + name + " " + unit
}

// fileLimit sets the limit as the process's own user, for root in a container may not.
func fileLimit(unit string, files int) string {
	return fmt.Sprintf("pid=$(systemctl show -P MainPID %s); setpriv --clear-groups "+
		"$(awk '/^Uid/ { print \"--reuid\", $2 } /^Gid/ { print \"--regid\", $2 }' /proc/$pid/status) prlimit --pid $pid --nofile=%d:", unit,
		files)
}

// ran is a fault that one script begins, and another ends.
func ran(at place, begin, end string) fault {
	return func(t *trial, _ *Host) func() {
		h := at(t)
		t.run(h, begin)
		return func() { t.awaitScript(h, end) }
	}
}

// altered is a fault that statements at the master begin and end.
func altered(begin, end string) fault {
	return func(t *trial, master *Host) func() {
		t.sql(master, begin)
		return func() { t.sql(t.master(), end) }
	}
}

// filtered is a further rule in a host's firewall, in the chain in or out.
func filtered(at place, chain, rule string) fault {
	return func(t *trial, _ *Host) func() {
		h := at(t)
		nft := func(rules string) {
			cmd := exec.CommandContext(t.Context(), "ip", "netns", "exec", t.site.Subnet.ID()+"-"+h.Name, "nft", "-f", "-")
			cmd.Stdin = strings.NewReader(rules + "\n")
			require.NoError(t, run("change the firewall of "+h.Name, cmd))
		}
		nft(fmt.Sprintf("define DB4 = %s\ntable ip fault { chain %[2]sside { type filter hook %[2]sput priority 0; %s; }; }",
			t.desk().Address, chain, rule))
		return func() { nft("delete table ip fault") }
	}
}

// background runs a script at a host until the returned function is called.
func (t *trial) background(h *Host, script string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	cmd := h.Command(ctx, t.site.Assignments()+script)
	require.NoError(t, cmd.Start())
	return func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}
}

// held is a session at the master that runs statements, and then stays idle.
func held(statements string) fault {
	return func(t *trial, master *Host) func() {
		return t.background(master, "{ echo '"+statements+";'; sleep 900; } | mysql --unbuffered")
	}
}

// starved lets mysqld run for a tenth of the time, and never stand for so long that it looks dead.
func starved(t *trial, master *Host) func() {
	const pid = "pid=$(systemctl show -P MainPID $UNIT); "
	stop := t.background(master, pid+"while :; do kill -STOP $pid; sleep 0.45; kill -CONT $pid; sleep 0.02; done")
	return func() {
		stop()
		t.run(master, pid+"kill -CONT $pid")
	}
}

func connectionsUsedUp(t *trial, master *Host) func() {
	before := t.sql(master, "SELECT @@max_connections")
	t.sql(master, "SET GLOBAL max_connections = 40")
	stop := t.background(t.desk(), "for i in $(seq 40); do sleep 900 | mysql -ushop -pShop-secret-1 -h "+master.Address+" & done; sleep 900")
	return func() {
		stop()
		t.awaitScript(master, mysqlCommand("SET GLOBAL max_connections = "+before))
	}
}

// firewallsReloaded loads the rules from before failoverd, which open MySQL's port alone. Open connections stay.
func firewallsReloaded(t *trial, _ *Host) func() {
	watchers := t.site.Hosts[:3]
	require.NoError(t, Each(watchers, func(h *Host) error { return h.OpenOnly(t.Context(), "3306") }))
	return func() { require.NoError(t, Each(watchers, func(h *Host) error { return h.OpenUsual(t.Context()) })) }
}

// ledBy is a fault that begins while the watcher of a certain host leads.
func ledBy(at place, begin fault) fault {
	return func(t *trial, master *Host) func() {
		t.makeLeader(at(t))
		t.awaitGreen()
		return begin(t, master)
	}
}

// quietNight has no request of the application for a minute. A dump and a report run meanwhile, through the proxy.
func quietNight(t *trial) {
	defer t.app.Hold()()
	const client = " -ushop -pShop-secret-1 -h 127.0.0.1 -P 6446 "
	defer t.background(t.desk(), "mysql"+client+"-e 'SELECT SLEEP(900)' & mysql"+client+"-e 'SELECT SLEEP(900)' & "+
		"mysql"+client+"--quick -e 'SELECT * FROM shop.ledger a, shop.ledger b' | sleep 900")()
	t.staysGreen(time.Minute)
}

// deployments stop the application twice, and start it with new connections. A migration runs in between.
func deployments(t *trial) {
	for range 2 {
		resume := t.app.Hold()
		t.app.writeTo(proxy)
		stop := t.background(t.master(), mysqlCommand("CREATE TABLE IF NOT EXISTS shop.migrated (id INT PRIMARY KEY); "+
			"REPLACE INTO shop.migrated SELECT SLEEP(20)"))
		t.staysGreen(25 * time.Second)
		stop()
		resume()
		t.awaitWrites()
	}
}

// exporterWithWrongPassword tries each second, at the master and through the proxy, by day and then by night.
func exporterWithWrongPassword(t *trial) {
	defer t.background(t.desk(), "while :; do mysql -uexporter -pwrong -h "+t.master().Address+
		" || mysql -uexporter -pwrong -h 127.0.0.1 -P 6446 --ssl-mode=DISABLED --get-server-public-key || sleep 1; done")()
	t.staysGreen(30 * time.Second)
	defer t.app.Hold()()
	t.staysGreen(45 * time.Second)
}

// deadlocks makes one every few seconds, by day and then by night.
func deadlocks(t *trial) {
	master := t.master()
	t.sql(master, "CREATE TABLE IF NOT EXISTS shop.pair (id INT PRIMARY KEY, n INT); REPLACE INTO shop.pair VALUES (1, 0), (2, 0)")
	defer t.background(master, `cross() { mysql shop -e "BEGIN; UPDATE pair SET n = n + 1 WHERE id = $1; DO SLEEP(0.5);
		UPDATE pair SET n = n + 1 WHERE id = $2; COMMIT" || true; }; while :; do cross 1 2 & cross 2 1; wait; sleep 6; done`)()
	t.staysGreen(20 * time.Second)
	defer t.app.Hold()()
	t.staysGreen(30 * time.Second)
	require.NotEqual(t, "0", t.sql(master, "SELECT COUNT FROM information_schema.INNODB_METRICS WHERE NAME = 'lock_deadlocks'"))
}

// jobs are an import, then a dump with six threads, and beside it a job whose inserts all fail.
func jobs(t *trial) {
	master := t.master()
	t.sql(master, "CREATE TABLE IF NOT EXISTS shop.imported (id INT AUTO_INCREMENT PRIMARY KEY, n INT CHECK (n > 0))")
	repeated := func(statement, pause string) (stop func()) {
		return t.background(master, "while :; do echo '"+statement+";'; sleep "+pause+"; done | mysql --force shop")
	}
	stop := repeated("INSERT INTO imported (n) VALUES (1)", "0.005")
	t.staysGreen(15 * time.Second)
	stop()
	defer repeated("INSERT INTO imported (n) VALUES (0)", "0.03")()
	defer t.background(master, "for i in $(seq 6); do mysql -e 'SELECT SLEEP(45)' & done; wait")()
	t.staysGreen(45 * time.Second)
}
