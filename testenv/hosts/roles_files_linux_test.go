package hosts

import (
	"fmt"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// databasesByAnsible keeps the settings where RPMs do. MySQL reads /etc/my.cnf on Debian too. The data directory is
// spelled otherwise than by default, so the guard is told of it.
const databasesByAnsible = `
databases:
  vars:
    failoverd_package: /mnt/failoverd.deb
    failoverd_mysql_conf: /etc/my.cnf.d/zz-failoverd.cnf
    failoverd_mysql_data: /var/lib/mysql/
    failoverd_mysql_address: "{{ ansible_host }}"
    failoverd_guard:
      endpoints: [%[3]q]
      ca: /mnt/files/ca.crt
      cert: /mnt/files/{{ inventory_hostname }}.crt
      key: /mnt/files/{{ inventory_hostname }}.key
  hosts:
    db1: {ansible_host: %[1]s}
    db4: {ansible_host: %[2]s}
`

const databaseByPuppet = `
class { 'failoverd::database': accounts => {}, host => '%s', conf => '/etc/my.cnf.d/zz-failoverd.cnf', data => '/var/lib/mysql/',
  guard => { 'endpoints' => ['%s'], 'ca' => '/mnt/files/ca.crt', 'cert' => '/mnt/files/db2.crt', 'key' => '/mnt/files/db2.key' } }
`

// rolesByFiles lets Ansible prepare db1 and db4, Puppet db2 and cloud-init db3, with certificates that a person made.
func rolesByFiles(t *trial) {
	stage := func(name string, hosts ...*Host) { require.NoError(t, t.site.stage(t.Context(), name, hosts...)) }
	endpoints := fmt.Sprintf("%s:7480,%s:7480,%s:7480", t.db(1).Address, t.db(2).Address, t.db(3).Address)
	stage("keys", t.db(1))
	t.each(t.site.Hosts, mysqlCommand("RESET BINARY LOGS AND GTIDS"))
	stage("accounts", t.site.Hosts...) // the hosts' MySQL has run before, so the roles would not take it for a new one
	t.run(t.db(3), "mv /etc/failoverd/accounts.sql /mnt; tar -cf /mnt/db3.tar -C /mnt/files ca.crt db3.crt db3.key")
	t.shareRoles(t.db(3))
	t.installAnsible(t.db(1), t.db(4))
	t.installPuppet(t.db(2))
	t.share("hosts.yml", fmt.Sprintf(databasesByAnsible, t.db(1).Address, t.db(4).Address, endpoints))
	manifest := fmt.Sprintf(databaseByPuppet, t.db(2).Address, endpoints)

	// As with Oracle's RPMs: no include, and no login for root. Debian's own bind-address is read later, and has to go.
	like := []*Host{t.db(1), t.db(2), t.db(4)}
	t.each(like, `printf '[mysqld]\n' >/etc/my.cnf; sed -i '/^bind-address/d' /etc/mysql/mysql.conf.d/mysqld.cnf
		printf '[client]\nuser=nobody\n' >~/.my.cnf`)
	said, err := t.playbook("-i /mnt/hosts.yml site.yml")
	require.Error(t, err)
	assert.Contains(t, said, "root cannot log in to MySQL on db1: ERROR 1045")
	assert.Regexp(t, "Notice: .*root cannot log in to MySQL", t.puppet(t.db(2), manifest, puppetFailed, puppetFailed|puppetChanged))
	t.each(like, "test ! -e /etc/systemd/system/mysql.service.d; rm ~/.my.cnf")

	_, err = t.playbook("-i /mnt/hosts.yml site.yml")
	require.NoError(t, err)
	t.assertAnsibleChangesNothing("-i /mnt/hosts.yml site.yml", 2)
	t.puppet(t.db(2), manifest, puppetChanged)
	t.puppet(t.db(2), manifest, puppetUnchanged)
	t.bootWithUserData(t.db(3), "database.yaml", "shop-5", "db3", "10.0.0.25", t.db(3).Address,
		"10.0.0.11:7480,10.0.1.11:7480,10.0.2.11:7480", endpoints)

	stage("link", t.site.Hosts...)
	stage("watcher", t.site.Hosts[:3]...)
	stage("inventory", t.db(1))
	t.awaitGuardedAt(t.desk())
	t.each(t.site.Hosts, "test -s /etc/systemd/system/mysql.service.d/failoverd-rewind.conf")
}

func (t *trial) assertAnsibleChangesNothing(arguments string, hosts int) {
	t.Helper()
	said, err := t.playbook(arguments)
	require.NoError(t, err)
	assert.Equal(t, hosts, strings.Count(said, " changed=0 "), said)
}

// awaitGuardedAt waits for a healthy chain in which the leader hears the guard of each server.
func (t *trial) awaitGuardedAt(h *Host) {
	t.Helper()
	t.awaitAt(h, "a healthy and protected chain of four", t.healthy)
	t.awaitScript(h, "failoverd rolling-restart shop --dry-run") // is refused while a guard is not heard
}
