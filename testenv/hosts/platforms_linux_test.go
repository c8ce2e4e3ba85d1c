package hosts

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestFirewallOpensThePortsOfGettingStarted(t *testing.T) {
	page, err := os.ReadFile(firstPage)
	require.NoError(t, err)
	needs, _, _ := strings.Cut(string(page), "```")
	port := regexp.MustCompile(`\b\d{4,5}\b`)
	assert.Equal(t, port.FindAllString(needs, -1), port.FindAllString(ports+" "+dumpPorts, -1))
}

// wholeLife is what each platform must pass, from Getting started to the loss of all hosts.
func wholeLife(t *trial) {
	t.byName = true
	recipient := t.setUpEncrypted()
	t.mark()
	gettingStarted(t)
	t.signalMaster("KILL")
	t.awaitHealthy()
	slave := t.seat(topology.Slave)
	cloned := t.lastClone(slave)
	t.run(t.desk(), "failoverd server maintenance shop "+slave.Name+" --reason test --yes; failoverd server rebuild shop "+slave.Name+" --yes")
	t.awaitClone(slave, cloned)
	t.awaitHealthy()
	myCnfIsReplaced(t)
	t.judge()
	t.Log(t.run(t.desk(), "failoverd backup drill shop"))
	t.loseEverything(recipient, t.killInitInReplay)
}

// plainMyCnf is what a role of Ansible writes: one file, without !includedir.
const plainMyCnf = `rm $MY_CNF; printf '%s\n' '[mysqld]' datadir=/var/lib/mysql socket=$MYSQL_UNIX_PORT log-error=$ERROR_LOG \
	pid-file=/run/mysqld/mysqld.pid bind-address=127.0.0.1 skip-log-bin key_buffer_size=3M >$MY_CNF`

func myCnfIsReplaced(t *trial) {
	t.each(t.site.Hosts, plainMyCnf)
	rebootAll(t)
	t.awaitWrites()
	assert.Equal(t, "3", t.sql(t.db(1), "SELECT @@key_buffer_size >> 20"), "the site's own settings hold")
	t.awaitUnfitStarts(0)
}

func (t *trial) awaitUnfitStarts(n int) {
	t.Helper()
	t.awaitAt(t.desk(), "the guards' reports", func(p api.Product) bool { return len(p.Problems().Of(summary.StartUnfit)) == n })
}

func aptWithPlainMyCnf(t *trial) {
	slave := t.seat(topology.Slave)
	t.run(slave, "cp -a $MY_CNF my.cnf; "+strings.Replace(plainMyCnf, "skip-log-bin", "user=mysql", 1))
	aptAtReplica(t)
	t.run(slave, "mv my.cnf $MY_CNF; test ! -L /etc/my.cnf")
}

// dryRunsTellAll begins with an application on db1, a my.cnf of the site's own, and firewalls that are not open yet.
func dryRunsTellAll(t *trial) {
	first, second := t.db(1), t.db(2)
	const index = "SELECT COUNT(*) FROM app.wide FORCE INDEX (text)"
	assert.NotRegexp(t, "local-accounts|1290|of disk", t.run(first, initCommand+" --dry-run"), "nothing applies to an empty server")
	t.each(t.site.Hosts[:2], plainMyCnf+"; systemctl restart $UNIT")
	t.sql(first, `CREATE DATABASE app; CREATE USER app@localhost IDENTIFIED BY 'App-1-secret', reports@localhost IDENTIFIED BY 'App-2-secret';
		GRANT ALL ON app.* TO app@localhost, reports@localhost; CREATE DEFINER = reports@localhost VIEW app.v AS SELECT 1;
		CREATE TABLE app.wide (id SERIAL PRIMARY KEY, text VARCHAR(700), KEY (text)); SET cte_max_recursion_depth = 200000;
		INSERT INTO app.wide WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 120000) SELECT n, LPAD(n, 700, 0) FROM s`)
	t.run(first, `echo '0 3 * * * root mysql app -e "CALL tidy"' >/etc/cron.d/tidy`)
	plan := t.run(first, initCommand+" --dry-run")
	t.Log(plan)
	assert.Regexp(t, `(?s)63132.*set-gtid-purged.*/etc/cron.d/tidy.*MB\s+of\s+disk`, plan)
	finding := printedFinding.FindStringSubmatch(plan)
	require.Contains(t, finding, "local-accounts")
	t.sql(first, finding[3])
	tokens := tokensIn(t.run(first, initCommand))

	for _, closed := range []*Host{first, second} {
		require.NoError(t, closed.OpenOnly(t.Context(), "7480"))
		for _, port := range []string{"3306", "7481"} {
			t.refused(second, "failoverd enroll --dry-run "+tokens[0], "open TCP port "+port+" at "+closed.Address)
		}
		require.NoError(t, closed.OpenUsual(t.Context()))
	}
	t.run(second, "failoverd enroll --yes "+tokens[0])
	t.run(t.desk(), "failoverd enroll --yes "+tokens[2])
	t.run(first, modeAuto)
	t.awaitScript(t.desk(), "mysql -uapp -pApp-1-secret -h 127.0.0.1 -P 6446 -e 'TABLE app.v'")

	// The index is larger than /tmp, and the restore needs the binary log.
	t.shareOperator(first)
	t.awaitScript(t.desk(), "failoverd backup now shop")
	t.sql(first, "INSERT INTO app.wide VALUES ()")
	t.awaitShipped(time.Now())
	target := t.db(3)
	t.configureMySQL(target, "gtid_mode=ON enforce_gtid_consistency=ON")
	t.sql(target, codeBlock(t.TB, restorePage, "sql", "restorer"))
	const into = "echo PASSWORD >pw; failoverd backup restore shop --into $DB3:3306 --user restorer --password-file pw"
	require.NoError(t, t.desk().OpenOnly(t.Context(), ports))
	t.refused(t.desk(), into, "nothing was loaded, for the server cannot connect to "+t.desk().Address+":631")
	assert.Empty(t, t.sql(target, "SHOW DATABASES LIKE 'app'; SHOW REPLICA STATUS"))
	require.NoError(t, t.desk().OpenUsual(t.Context()))
	t.Log(t.run(t.desk(), into))
	assert.Equal(t, t.sql(first, index), t.sql(target, index))
	t.run(t.desk(), "failoverd backup drill shop")
}

// underAppArmor lets the dump server's kernel enforce the profile of Debian's package, which is also Ubuntu's. It enrolls before, for an
// emulated server answers too slowly for the watchers.
func underAppArmor(t *trial) {
	sid, err := PlatformNamed(debianSid)
	require.NoError(t, err)
	root, err := Root(t.Context(), sid, t.progress)
	require.NoError(t, err)
	profile, err := os.ReadFile(root + "/db1/etc/apparmor.d/usr.sbin.mysqld")
	require.NoError(t, err)
	first, confined := t.db(1), t.db(4)
	t.run(confined, "systemctl disable nginx /lib/systemd/system/php*-fpm.service; cd /etc/apparmor.d; touch local/usr.sbin.mysqld\n"+
		"cat >usr.sbin.mysqld <<'END'\n"+string(profile)+"\nEND")
	require.NoError(t, t.db(3).ShutDown(t.Context()))
	t.createShop(first)
	t.sql(first, codeBlock(t.TB, restorePage, "sql", "restorer")+"INSERT INTO shop.ledger VALUES ('a')")
	t.run(first, initCommand+" --no-tokens")
	t.run(t.db(2), "failoverd enroll --yes "+t.token("--role database"))
	t.run(confined, "failoverd enroll --yes "+t.token("--role dump"))
	t.awaitScript(confined, "failoverd backup now shop")
	t.sql(first, "INSERT INTO shop.ledger VALUES ('b'); DELETE FROM shop.ledger")
	t.awaitScript(confined, "failoverd backup log shop --kind delete --table shop.ledger | grep -o '[0-9a-f-]*-[0-9a-f]*:[0-9]*' >mistake")
	// Its own services would take the emulator's time. So the drill's server replicates from db1.
	t.run(confined, "systemctl disable $UNIT failoverd-{guard,dump,refresh.timer}; sed -i s/127.0.0.1/$DB1/ /etc/failoverd/dump.yaml")
	require.NoError(t, confined.ShutDown(t.Context()))

	require.NoError(t, confined.BootVirtual(t.Context(), t.progress))
	t.limit = 10 * time.Minute
	t.run(confined, "grep -F 'mysqld (enforce)' /sys/kernel/security/apparmor/profiles")
	t.refused(confined, "failoverd backup restore shop --new /srv/before", `"/srv/before/** rwk,"`)
	t.Log(t.run(confined, "failoverd backup drill shop"))
	t.Log(t.run(confined, "echo PASSWORD >pw; failoverd backup restore shop --table shop.ledger --before $(tail -n 1 mistake) "+
		"--into $DB1:3306 --user restorer --password-file pw --replace"))
	assert.Equal(t, "a\nb", t.sql(first, "TABLE shop.ledger"))
	page, err := os.ReadFile(restorePage)
	require.NoError(t, err)
	assert.Contains(t, t.run(confined, string(regexp.MustCompile(`failoverd backup restore shop --new \S+`).Find(page))), "restored in")
}
