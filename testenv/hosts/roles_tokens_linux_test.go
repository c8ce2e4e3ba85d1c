package hosts

import (
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// ansibleEnrolls runs the example of an inventory against four stock hosts. db3 has no MySQL yet.
func ansibleEnrolls(t *trial) {
	t.shareRoles(t.site.Hosts...)
	t.run(t.db(3), "apt-get purge -y mysql-server; rm -rf /var/lib/mysql")
	t.installAnsible(t.site.Hosts...)
	t.share("hosts.yml", t.example("ansible/enroll-hosts.yml",
		"s3://example-failoverd/prod?region=eu-central-1", t.site.Store.URL("site"), "web1", "db4",
		"10.0.0.11", t.db(1).Address, "10.0.1.11", t.db(2).Address, "10.0.2.11", t.db(3).Address, "10.0.2.12", t.db(4).Address))
	t.share("vault.yml", fmt.Sprintf("{failoverd_package: /mnt/failoverd.deb, failoverd_targets: {php: /etc/shop/db.php}, "+
		"failoverd_s3: {id: %q, key: %q}}", t.site.Store.AccessKey, t.site.Store.SecretKey))
	const arguments = "-i /mnt/hosts.yml -e @/mnt/vault.yml enroll.yml"

	said, err := t.playbook(arguments + " --check")
	require.NoError(t, err)
	assert.Contains(t, said, "db1 founds the installation")
	assert.Contains(t, said, "db4 becomes dump and web")
	t.each(t.site.Hosts, "test ! -e /etc/failoverd")

	// The first run fails at db3. It tells the reason of enroll, and the next one goes on from there.
	t.share("wrong.yml", `failoverd_address: "{{ 'no good' if inventory_hostname == 'db3' else ansible_host }}"`)
	failed, err := t.playbook(arguments + " -vvv -e @/mnt/wrong.yml")
	require.Error(t, err)
	require.Regexp(t, `\[db3\]: FAILED(?s:.*)failoverd enroll failed.*no good`, failed)
	t.run(t.db(4), "test ! -e /etc/failoverd/enrolled")
	said, err = t.playbook(arguments + " -vvv")
	require.NoError(t, err)
	t.awaitGuardedAt(t.db(1))
	assert.Equal(t, t.run(t.db(1), "sha256sum </etc/failoverd/identity.txt"), t.run(t.desk(), "sha256sum <~/failoverd-identity.txt"))
	t.awaitScript(t.db(4), "grep -F "+t.db(1).Address+" /etc/shop/db.php")
	t.run(t.db(4), "test ! -e /etc/failoverd/secrets/aws") // the follower has not got the watchers' keys
	t.assertNoSecretIn(failed + said)

	t.assertAnsibleChangesNothing(arguments, 4)
	t.assertAnsibleChangesNothing(arguments+" --check", 4)

	said, err = t.playbook(arguments + ` --limit db4 -e '{"failoverd_first_watcher": "db4", "failoverd_parts": ["watcher"]}'`)
	require.Error(t, err)
	assert.Contains(t, said, "db4 would found a new installation, but db1 and db2 and db3 already")
}

// puppetAndCloudInitEnroll adds to a first watcher: db2 and db4 by Puppet, db3 by cloud-init.
func puppetAndCloudInitEnroll(t *trial) {
	t.shareRoles(t.site.Hosts[1:]...)
	t.installPuppet(t.db(2), t.db(4))
	t.run(t.db(1), `export $KEYS; failoverd init --store "$STORE" --product shop --yes --no-tokens`)
	class := func(roles, more string) string {
		return fmt.Sprintf("class { 'failoverd::enroll': roles => [%s], %s }", roles, more)
	}
	token := func(roles string) string { return "token => Sensitive('" + t.tokenOfShop(roles) + "')" }

	said := t.puppet(t.db(2), class("watcher, database", token("web")), puppetFailed|puppetChanged)
	t.run(t.db(2), "test ! -e /etc/failoverd/enrolled")
	manifest := class("watcher, database", token("watcher,database")+", zone => 'b'")
	said += t.puppet(t.db(2), manifest, puppetChanged)
	t.puppet(t.db(2), manifest, puppetUnchanged)
	t.puppet(t.db(2), class("watcher, database", ""), puppetUnchanged)
	t.run(t.db(2), "test ! -e /run/failoverd-enroll.token")

	t.bootWithUserData(t.db(3), "enroll.yaml", "TOKEN", t.tokenOfShop("watcher,database"))
	t.run(t.db(3), "test -e /etc/failoverd/enrolled; test ! -e /etc/failoverd/token")

	own := fmt.Sprintf(", proxy => '127.0.0.1:7446', targets => { 'php' => '/etc/shop/db.php' }, "+
		"s3 => { 'id' => '%s', 'key' => Sensitive('%s') }", t.site.Store.AccessKey, t.site.Store.SecretKey)
	said += t.puppet(t.db(4), class("dump, web", token("dump,web")+own), puppetChanged)
	t.run(t.db(4), "test -s /etc/failoverd/secrets/aws")
	copied := t.run(t.db(1), "cat /etc/failoverd/identity.txt")
	t.puppet(t.db(2), "class { 'failoverd::mode': product => shop }", puppetFailed)
	manifest = "class { 'failoverd::mode': product => shop, identity => Sensitive(file('/mnt/copy.txt')) }"
	t.share("copy.txt", copied)
	said += t.puppet(t.db(2), manifest, puppetChanged)
	t.puppet(t.db(2), manifest, puppetUnchanged)
	t.awaitGuardedAt(t.db(1))
	t.awaitScript(t.db(4), "grep -F "+t.db(1).Address+" /etc/shop/db.php; ss -ltn | grep -F 127.0.0.1:7446")
	t.assertNoSecretIn(said + t.run(t.db(2), "cat $(puppet config print lastrunreport)"))
}

// tokenOfShop creates a token on the first watcher.
func (t *trial) tokenOfShop(roles string) string {
	t.Helper()
	var created struct{ Token string }
	require.NoError(t, json.Unmarshal([]byte(t.run(t.db(1), "failoverd token create -o json --product shop --role "+roles)), &created))
	return created.Token
}

// assertNoSecretIn looks for tokens and the key for S3 in what a tool said, and in the hosts' journals.
func (t *trial) assertNoSecretIn(said string) {
	t.Helper()
	for _, h := range t.site.Hosts {
		said += t.run(h, "journalctl --no-pager --output verbose --all")
	}
	for what, secret := range map[string]string{
		"a token":        `/[A-Z2-7]{52}/[A-Z2-7]{26}`,
		"the identity":   `AGE-SECRET-KEY-1`,
		"the key for S3": regexp.QuoteMeta(t.site.Store.SecretKey),
	} {
		if at := regexp.MustCompile(secret).FindStringIndex(said); at != nil {
			t.Errorf("%s is in a log, after: %s", what, said[max(0, at[0]-300):at[0]])
		}
	}
}
