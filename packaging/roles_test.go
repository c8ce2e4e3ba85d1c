package packaging

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

// byAnsible is a machine that is everything at once, in a root without systemd.
const byAnsible = `
- hosts: all
  connection: local
  vars:
    failoverd_package: /tmp/failoverd_1.0.0_amd64.deb
    failoverd_start: false
    failoverd_parts: [watcher, database, dump, web]
    failoverd_mysql_packages: []
    failoverd_mysql_host: db5.example.net
    failoverd_mysql_server_id: 5
    failoverd_files: {ca.crt: /srv/ca.crt}
    failoverd_guard: {endpoints: ['w1:7480', 'w2:7480'], ca: /srv/ca.crt, cert: /srv/ca.crt, key: /srv/ca.crt}
    failoverd_secrets: {probe: a, control: b, replication: c}
    failoverd_accounts: {probe: {user: failoverd_probe, password: a}, control: {user: failoverd, password: b}, replication: {user: failoverd_repl, password: c}}
    failoverd_watcher: {id: w1, data: /var/lib/failoverd}
    failoverd_dump: {product: shop}
    failoverd_follow: {poll: 1s}
  roles: [failoverd]
`

// byPuppet is the same machine.
const byPuppet = `
class { 'failoverd': source => '/tmp/failoverd_1.0.0_amd64.deb', start => false, files => { 'ca.crt' => '/srv/ca.crt' },
  secrets => { 'probe' => Sensitive('a'), 'control' => Sensitive('b'), 'replication' => 'c' } }
class { 'failoverd::watcher': configuration => { 'id' => 'w1', 'data' => '/var/lib/failoverd' } }
class { 'failoverd::dump': configuration => { 'product' => 'shop' } }
class { 'failoverd::web': configuration => { 'poll' => '1s' } }
class { 'failoverd::database': packages => [], host => 'db5.example.net', server_id => 5, conf => $facts['conf'],
  guard => unless $facts['no_guard'] {
    { 'endpoints' => ['w1:7480', 'w2:7480'], 'ca' => '/srv/ca.crt', 'cert' => '/srv/ca.crt', 'key' => '/srv/ca.crt' } },
  accounts => {
  'probe' => { 'user' => 'failoverd_probe', 'password' => Sensitive('a') }, 'control' => { 'user' => 'failoverd', 'password' => 'b' },
  'replication' => { 'user' => 'failoverd_repl', 'password' => 'c' } } }
`

// what either has written.
const written = `
cd /etc/failoverd
grep -qx 'id: w1' watcher.yaml; grep -qx 'product: shop' dump.yaml; grep -qx 'poll: 1s' follow.yaml
stat -c '%U:%G %a %n' watcher.yaml ca.crt secrets/probe accounts.sql guard.key
head -n 1 guard.env
grep -c 'CREATE USER' accounts.sql
grep -hE '^(server_id|report_host|super_read_only|bind_address)' /etc/mysql/mysql.conf.d/zz-failoverd.cnf
ls /etc/systemd/system/mysql.service.d
systemctl is-enabled failoverd-watcher failoverd-dump failoverd-follow failoverd-guard
`

const asWritten = `root:failoverd 640 watcher.yaml
root:failoverd 640 ca.crt
root:root 600 secrets/probe
root:root 600 accounts.sql
root:root 600 guard.key
FAILOVERD_ENDPOINTS=w1:7480,w2:7480
3
server_id = 5
report_host = db5.example.net
bind_address = *
super_read_only = ON
bind_address = *
failoverd-accounts.conf
failoverd-rewind.conf
failoverd.conf
enabled
enabled
enabled
enabled
`

// likeOraclesRPM is an /etc/my.cnf that includes no directory. Its last line has no end.
const likeOraclesRPM = `printf '[mysqld]\ndatadir=/var/lib/mysql' >/etc/my.cnf; rm -rf /etc/my.cnf.d`

// withoutGuard sees that the rewind drop-in stays only beside a guard.env, and that Oracle's my.cnf gets the include once.
// apply runs a role that is given no guard, and /etc/my.cnf.d for the settings.
func withoutGuard(t *testing.T, d debian, apply string) {
	t.Helper()
	const rewind = "/etc/systemd/system/mysql.service.d/failoverd-rewind.conf"
	d.run(t, likeOraclesRPM+"\n"+apply)
	assert.FileExists(t, d.dir+rewind, "a guard.env that a person wrote")
	d.run(t, "rm /etc/failoverd/guard.env\n"+apply)
	assert.NoFileExists(t, d.dir+rewind)
	assert.Equal(t, "[mysqld]\ndatadir=/var/lib/mysql\n!includedir /etc/my.cnf.d\n", d.run(t, "cat /etc/my.cnf"))
	assert.FileExists(t, d.dir+"/etc/my.cnf.d/zz-failoverd.cnf")
}

func TestAnsibleAndPuppetInstallInACleanRoot(t *testing.T) {
	testenv.Long(t)
	require.Zero(t, os.Geteuid(), "only root can install packages, even in a directory")
	d := newDebian(t, "ansible-core", "python3-cffi-backend", "python3-apt", "puppet-agent")
	deb := one(t, build(t, "1.0.0")+"/*.deb")
	require.NoError(t, os.Rename(deb, filepath.Join(d.dir, "tmp/failoverd_1.0.0_amd64.deb")))
	for name, content := range map[string]string{"site.yml": byAnsible, "site.pp": byPuppet, "ca.crt": "certificate"} {
		require.NoError(t, os.WriteFile(filepath.Join(d.dir, "srv", name), []byte(content), 0o600))
	}
	output(t, nil, "cp", "-rL", "../deploy/ansible", "../deploy/puppet", filepath.Join(d.dir, "srv"))

	run := "ANSIBLE_NOCOLOR=1 ANSIBLE_ROLES_PATH=/srv/ansible/roles ansible-playbook --inventory localhost, /srv/site.yml"
	t.Log(d.run(t, run+" --check"))
	assert.NoDirExists(t, d.dir+"/etc/failoverd")
	t.Log(d.run(t, run))
	assert.Equal(t, asWritten, d.run(t, written))
	assert.Regexp(t, `ok=\d+ +changed=0 +unreachable=0 +failed=0`, d.run(t, run), "the second run changes nothing")
	withoutGuard(t, d, run+` -e '{"failoverd_guard": {}, "failoverd_mysql_conf": "/etc/my.cnf.d/zz-failoverd.cnf"}'`)

	d.run(t, "apt-get purge -y failoverd; rm -rf /etc/failoverd /etc/mysql /etc/systemd/system/mysql.service.d")
	// Facter would ask the metadata services of clouds.
	d.run(t, `mkdir -p /etc/facter /etc/puppetlabs/facter
		echo 'facts: {blocklist: [EC2, az_metadata, gce, "cloud.provider"]}' | tee /etc/facter/facter.conf /etc/puppetlabs/facter/facter.conf`)
	apply := func(flags string) string {
		return fmt.Sprintf("code=0; puppet apply --color=false --modulepath /srv/puppet --detailed-exitcodes %s /srv/site.pp || code=$?; "+
			"echo exit $code", flags)
	}
	assert.Contains(t, d.run(t, apply("--noop")), "exit 0\n")
	said := d.run(t, apply(""))
	t.Log(said)
	assert.Contains(t, said, "exit 2\n", "something changed and nothing failed")
	assert.Equal(t, asWritten, d.run(t, written))
	assert.Contains(t, d.run(t, apply("")), "exit 0\n", "the second run changes nothing")
	withoutGuard(t, d, "export FACTER_no_guard=yes FACTER_conf=/etc/my.cnf.d/zz-failoverd.cnf; "+apply("")+"; [ $code = 2 ]")
}
