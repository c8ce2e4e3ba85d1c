package hosts

import (
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// useNativeForeignKeys does beforehand what the upgrade notes ask on MySQL 9.6 and later. The set-up restarts each server.
func (t *trial) useNativeForeignKeys() {
	t.each(t.site.Hosts, `printf '[mysqld]\nloose_innodb_native_foreign_keys = ON\n' >/etc/mysql/conf.d/foreign-keys.cnf`)
}

// upgradeUnchanged takes a backup with the released package, and upgrades to this tree's. No file and no seat may change.
func (t *trial) upgradeUnchanged() {
	t.awaitScript(t.desk(), "failoverd backup now shop")
	state := func() (all []string) {
		for _, h := range t.site.Hosts {
			all = append(all, t.run(h, `find /etc/failoverd /etc/systemd/system/mysql.service.d /etc/mysql \
				-type f ! -name README ! -name machine | sort | xargs sha256sum`))
		}
		return append(all, t.run(t.desk(), "failoverd status shop -o json | jq '.products[0] | .mode, .epoch, .ackers, .servers[].seat'"))
	}
	// Else the timer adds the later watchers to a host's list meanwhile.
	t.each(t.site.Hosts, "if systemctl is-active --quiet failoverd-refresh.timer; then systemctl start failoverd-refresh; fi")
	before := state()
	assert.Contains(t, t.run(t.desk(), "failoverd version"), "failoverd 0.0.1")
	t.installAndRestart()
	assert.Contains(t, t.run(t.desk(), "failoverd version"), "failoverd 99.0.0")
	assert.Equal(t, before, state())
	t.assertPromotions()
}

// upgradeStaysGreen upgrades a healthy installation, at which no later problem may show. It waits
// for two rounds of the watchers' trials of each other's ports, the slowest of the later checks.
func upgradeStaysGreen(t *trial) {
	t.setUpWithShop()
	pager := t.addPager()
	t.awaitScript(t.desk(), "failoverd check state")
	t.upgradeUnchanged()
	t.staysGreen(90 * time.Second)
	t.Log(t.run(t.desk(), "failoverd check state"))
	assert.Empty(t, pager.subjects())
	t.assertNoClientError()
}

// upgradeEnrolled upgrades an installation that the release has set up with init and enroll, and then changes its passwords and hosts.
func upgradeEnrolled(t *trial) {
	t.useNativeForeignKeys()
	t.setUpWithShop()
	t.upgradeUnchanged()
	t.Log(t.run(t.desk(), "failoverd doctor shop"))
	t.each(t.site.Hosts, "systemctl start failoverd-refresh")
	t.assertCommandsNeedNoFlags(t.site.Hosts...)
	t.assertWhole()

	t.Log(t.run(t.db(1), asRoot+"failoverd passwords rotate shop --yes"))
	t.assertNoClientError()
	t.awaitScript(t.desk(), "failoverd backup now shop")

	t.Log(t.run(t.db(1), asRoot+"failoverd host remove db3 --yes"))
	t.chain = []*Host{t.db(1), t.db(2), t.db(4)}
	t.assertRevoked(t.db(3), "/etc/failoverd", "watcher", "guard")
	t.leave(t.db(3), "")
	assert.Empty(t, t.run(t.db(3), "systemctl list-units --no-legend --state active,activating 'failoverd*'"))
	assert.Len(t, t.hosts(), 3)
	t.awaitHealthy()
	t.switchover()
	t.assertPromotions(promote.Switchover)
}

// upgradeInTheSecondYear upgrades an installation on day 400. Then MySQL's certificates end, are lost, and are replaced by a
// person's. No step is done by hand, and no mysqld is restarted for a certificate.
func upgradeInTheSecondYear(t *trial) {
	const (
		day        = 24 * time.Hour
		serverCert = "/var/lib/mysql/server-cert.pem"
		reload     = "; mysql -e 'ALTER INSTANCE RELOAD TLS'"
	)
	t.useNativeForeignKeys()
	t.setUpWithShop()
	t.age(t.db(1), "/etc/failoverd/operator.crt", "ca", -35*day)
	t.upgradeUnchanged()
	t.assertCommandsNeedNoFlags(t.site.Hosts...)
	t.awaitScript(t.desk(), `failoverd doctor shop -o json | jq -e 'all(.check != "server-tls" and .check != "link-tls" or .level == "ok")'`)

	master, candidate, slave, dump := t.master(), t.seat(topology.Candidate), t.seat(topology.Slave), t.desk()
	const process = "systemctl show --property MainPID mysql"
	processes := t.run(candidate, process) + t.run(slave, process) + t.run(dump, process)
	t.age(candidate, serverCert, "issuer", 10*day)
	t.run(candidate, ":"+reload)
	t.run(slave, "cd /var/lib/mysql; for f in *.before-failoverd; do cp -p $f ${f%.*}; done"+reload)
	t.run(dump, `cd /var/lib/mysql; for f in server-cert server-key; do cp -p $f.pem.before-failoverd own-$f.pem; done
		mysql -e "SET GLOBAL ssl_cert = 'own-server-cert.pem', ssl_key = 'own-server-key.pem'"`+reload)
	t.Log(t.try(dump, "failoverd doctor shop"))
	for _, h := range []*Host{candidate, slave} {
		t.awaitScript(h, "journalctl -u failoverd-refresh | grep 'renewed "+serverCert+"'")
	}
	t.awaitScript(dump, "failoverd history shop -o json | grep -F '"+dump.Address+":3306 has another certificate'")
	t.awaitHealthy()
	assert.Equal(t, processes, t.run(candidate, process)+t.run(slave, process)+t.run(dump, process))
	assert.Equal(t, "own-server-cert.pem", t.sql(dump, "SELECT @@ssl_cert"))
	for _, h := range []*Host{master, candidate, slave} {
		t.run(dump, "mysql -ushop -pShop-secret-1 -h "+h.Address+" --ssl-mode=VERIFY_IDENTITY --ssl-ca=/etc/failoverd/ca.crt -e 'DO 1'")
	}
	killMaster(t)
}

// age signs the certificate in a host's file again, with both dates moved so that it has this much time left. signer is ca or issuer.
func (t *trial) age(h *Host, path, signer string, left time.Duration) {
	t.Helper()
	pair := []byte(t.run(t.db(1), "cat /etc/failoverd/"+signer+".crt /etc/failoverd/"+signer+".key"))
	aged, err := testenv.Aged([]byte(t.run(h, "cat "+path)), pair, left)
	require.NoError(t, err)
	t.run(h, "echo '"+string(aged)+"' >"+path)
}

// firstOperatorEndsUnused ages the operator.crt of init, which is there for people and scripts. Root's commands do not need it.
func firstOperatorEndsUnused(t *trial) {
	if *byFiles {
		return // init has not run
	}
	const cert = "/etc/failoverd/operator.crt"
	first := t.db(1)
	t.run(first, "cp /etc/failoverd/operator.{crt,key} .")
	t.age(first, cert, "ca", -24*time.Hour)
	t.run(first, asRoot+"failoverd tls refresh")
	assert.NotContains(t, t.run(first, asRoot+"failoverd status; failoverd doctor shop"), "operator root")
	t.run(first, asRoot+"FAILOVERD_CERT=operator.crt FAILOVERD_KEY=operator.key failoverd token ls; cp operator.crt "+cert)
}
