package hosts

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

const replicasPage = "../../docs/existing-replicas.md"

// oldChain makes db1 a master under writes, with replicas by file and position. sources has the source of db2, db3 and so on.
func (t *trial) oldChain(sources ...int) {
	t.chain = t.site.Hosts[:len(sources)+1]
	require.NoError(t, Each(t.chain, func(h *Host) error {
		_, err := t.try(h, `printf '[mysqld]\nbind-address = 0.0.0.0\nserver-id = `+h.Name[2:]+`\nlog_bin = mysql-bin\nrelay_log_recovery = ON\n`+
			`binlog_format = MIXED\nloose_default_authentication_plugin = mysql_native_password\n' >/etc/mysql/mysql.conf.d/shop.cnf
			systemctl restart mysql`)
		return err
	}))
	t.sql(t.db(1), "CREATE USER repl IDENTIFIED BY 'repl-secret'; GRANT REPLICATION SLAVE ON *.* TO repl")
	for i, source := range sources {
		t.sql(t.db(i+2), "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '"+t.db(source).Address+"', SOURCE_USER = 'repl', "+
			"SOURCE_PASSWORD = 'repl-secret', SOURCE_LOG_FILE = 'mysql-bin.000001', SOURCE_LOG_POS = 4, GET_SOURCE_PUBLIC_KEY = 1, "+
			"SOURCE_CONNECT_RETRY = 1; START REPLICA; SET PERSIST read_only = ON")
	}
	t.openShop()
	for _, h := range t.chain {
		t.awaitScript(h, "mysql -Ne 'SELECT id FROM shop.ledger LIMIT 1' | grep .")
	}
}

// fallBehindInTheSwitch holds a replica's applier up for a minute, from when init has logged in there with failoverd's own account.
func (t *trial) fallBehindInTheSwitch(h *Host) {
	t.run(h, `cat >/root/lag <<'END'
until mysql -Ne "SELECT 1 FROM performance_schema.users WHERE USER LIKE 'failoverd_probe%'" | grep -q 1 &&
	mysql -Ne 'SELECT 1 FROM failoverd.heartbeat'; do sleep 0.2; done
mysql -e 'LOCK TABLES shop.ledger READ; DO SLEEP(60)'
END
		systemd-run --setenv=HOME=/root bash /root/lag`)
}

var tokenOfHost = regexp.MustCompile(`(?s)# at (db\d) .*?failoverd enroll (fd1/\S+)`)

// enterAsThePageSays types the page's commands, each token at the host that init has named. It returns what they have said.
func (t *trial) enterAsThePageSays(beforeAuto func()) (said string) {
	exports := ""
	for _, l := range pageCommands(t.TB, replicasPage) {
		h, command := t.site.Host(l.host), storeInPage.ReplaceAllLiteralString(l.command, t.site.StoreURL())
		switch {
		case keysInPage.MatchString(command):
			exports = "export " + t.site.StoreKeys() + "; "
			continue
		case !slices.Contains(t.chain, h):
			continue
		case strings.HasPrefix(command, "failoverd init"):
			command = exports + command
		case strings.HasPrefix(command, "failoverd mode"):
			beforeAuto()
			command = t.withCopy(command)
		}
		for _, match := range tokenOfHost.FindAllStringSubmatch(said, -1) {
			if match[1] == h.Name {
				command = strings.Replace(command, "TOKEN", match[2], 1)
			}
		}
		now := t.typeIn(h, command)
		t.Logf("%s# %s\n%s", h.Name, l.command, now)
		if strings.Contains(command, "failoverd init") && len(t.chain) == 3 {
			assert.LessOrEqual(t, linesWithoutWaits(now), 40, "the lines of init for a shop with two replicas")
		} else if strings.Contains(command, "failoverd enroll") {
			assert.LessOrEqual(t, linesWithoutWaits(now), 25, "the lines of enroll")
		}
		if said += now; strings.Contains(command, "failoverd init") {
			t.shareOperator(t.db(1))
		}
	}
	return said
}

// printedWait matches what a step says while it waits. How often it does depends on the machine.
var printedWait = regexp.MustCompile(`(?m)^.*  … .*\n(    \S.*\n)*`)

func linesWithoutWaits(said string) int {
	return strings.Count(printedWait.ReplaceAllString(said, ""), "\n")
}

// assertDumpsAreEqual compares the servers by mysqldump, while the application waits.
func (t *trial) assertDumpsAreEqual() {
	defer t.app.Hold()()
	const dump = "mysqldump --set-gtid-purged=OFF --skip-comments --single-transaction shop | sha256sum"
	want := t.run(t.master(), dump)
	for _, h := range t.chain {
		t.awaitScript(h, fmt.Sprintf("set -o pipefail; test \"$(%s)\" = '%s'", dump, want))
	}
}

// fromOldChain returns the scenario of a shop whose replicas have these sources. It stays in each mode for quiet.
func fromOldChain(quiet time.Duration, sources ...int) func(*trial) {
	return func(t *trial) {
		t.oldChain(sources...)
		process := t.run(t.db(1), mysqldProcess)
		t.fallBehindInTheSwitch(t.db(3))
		var pager *pager
		said := t.enterAsThePageSays(func() { pager = t.addPager(); t.pause(quiet) })
		assert.Regexp(t, `… db3 \S+: it has applied its source's log to`, said)
		t.awaitHealthy()
		t.staysGreen(quiet)
		status := t.run(t.db(1), "failoverd status")
		t.Log(status)
		assert.LessOrEqual(t, len(strings.Split(strings.TrimSpace(status), "\n")), 12, "the lines of a healthy status")
		assert.Empty(t, pager.subjects())
		assert.Equal(t, process, t.run(t.db(1), mysqldProcess), "the master was restarted")
		assert.Empty(t, t.app.Writes().Errors())
		t.assertDumpsAreEqual()
		t.assertLinksAreVerified()
		t.assertDoctorWarnsOnlyOfThePast()
		t.killOldMasterAndRestore()
	}
}

// assertDoctorWarnsOnlyOfThePast allows for the shop's own accounts, and for settings that wait for a restart.
func (t *trial) assertDoctorWarnsOnlyOfThePast() {
	var findings []api.Finding
	require.NoError(t, t.ask(t.desk(), "doctor shop", &findings))
	for _, f := range findings {
		if f.Level != api.LevelOK {
			assert.Contains(t, []string{"restart-due", topology.ReqNative}, f.Check, "%s: %s", f.Server, f.Text)
			assert.NotContains(t, f.Found, "failoverd_")
		}
	}
}

func (t *trial) killOldMasterAndRestore() {
	if len(t.chain) < len(t.site.Hosts) { // the application's host has no proxy yet
		t.run(t.desk(), "failoverd enroll --yes "+t.token("--role web"))
	}
	t.app.writeTo(proxy)
	t.awaitWrites()
	t.mark()
	t.signalMaster("KILL")
	t.assertPromotions(promote.Failover)
	t.awaitWrites()
	moment := time.Now()
	t.awaitShipped(moment)
	t.run(t.desk(), "echo export "+t.site.StoreKeys()+" >>/mnt/operator.env")
	require.NoError(t, t.restoreHasAllUntil(moment, "--identity /mnt/safe/identity.txt --store '"+t.site.StoreURL()+"'"))
}

// oldChainInterrupted kills init at each step of the switch. The candidate has drifted, and is named before mode auto.
func oldChainInterrupted(t *trial) {
	t.oldChain(1, 2, 3)
	t.sql(t.db(2), "SET sql_log_bin = OFF; UPDATE shop.orders SET note = 'drift' WHERE id IN (7, 8, 40000)")

	t.sql(t.db(3), "STOP REPLICA IO_THREAD")
	t.sql(t.db(2), "FLUSH LOCAL LOGS")
	before := t.hostState(t.db(1))
	said, err := t.try(t.db(1), initCommand+" --wait 5s")
	require.Error(t, err, said)
	assert.Regexp(t, `error (db3|`+t.db(3).Address+`) +replica-(stopped|behind)`, said)
	assert.Equal(t, before, t.hostState(t.db(1)))
	t.sql(t.db(3), "START REPLICA")

	t.note("killed %d times", t.killAtEachStep(t.db(1), initCommand))
	said = t.enterAsThePageSays(func() {})
	_, said, _ = strings.Cut(said, "comes into rotation in mode auto")
	assert.Regexp(t, "(?s)db2: differs.*`shop`.`orders`.*failoverd server rebuild shop db2.*act on shop by itself", said)
	t.awaitAt(t.desk(), "the comparison of db2's replicas, at their new source", func(p api.Product) bool {
		return p.Protected && p.Open == nil
	})
	t.run(t.db(1), "failoverd server rebuild shop db2 --yes")
	t.awaitHealthy()
	assert.Empty(t, t.app.Writes().Errors())
	t.assertDumpsAreEqual()
}
