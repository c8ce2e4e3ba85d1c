package hosts

import (
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
)

// initWithoutBucket finds the commands for three hosts in firstPage.
const initWithoutBucket = "failoverd init --store file://"

// asRoot begins a script that has no certificate but those of its host.
const asRoot = "unset FAILOVERD_ENDPOINTS FAILOVERD_CA FAILOVERD_CERT FAILOVERD_KEY; "

// threeHosts types the page for three hosts without a bucket. db4 only runs the application, and does not share the directory.
func threeHosts(t *trial) {
	t.chain = t.site.Hosts[:3]
	t.run(t.db(1), "install -d -o failoverd -g failoverd /mnt/store")
	t.each(t.site.Hosts, "mkdir /srv/failoverd")
	t.each(t.chain, "echo '/mnt/store /srv/failoverd none bind 0 0' >>/etc/fstab; mount /srv/failoverd")
	t.typeCommands(blockCommands(t.TB, firstPage, initWithoutBucket))
	t.note("%s", t.setUp)

	said, err := t.try(t.desk(), "failoverd token create --role watcher | failoverd enroll --yes -")
	assert.Error(t, err)
	assert.Contains(t, said, "/srv/failoverd is not shared")
	t.run(t.desk(), `test ! -e /etc/failoverd/ca.crt
		failoverd token create --role web --product shop | failoverd enroll --yes -; ! grep ^store: /etc/failoverd/follow.yaml`)
	for _, command := range []string{"status", "backup ls shop", "backup now shop"} {
		said, err := t.try(t.desk(), asRoot+"failoverd "+command)
		assert.Error(t, err, command)
		assert.Contains(t, said, "watcher", "the refusal of %s at a web server says where it works", command)
	}
	t.createShop(t.db(1))
	t.app = startApplication(t.site, proxy)
	t.awaitWrites()
	t.mark()
	t.run(t.db(3), `systemctl daemon-reload; systemctl stop failoverd-dump; umount --lazy /srv/failoverd
		systemctl start failoverd-dump; mountpoint /srv/failoverd`)
	t.assertCommandsNeedNoFlags(t.chain...)

	require.NoError(t, t.db(1).PowerOff(t.Context()))
	t.awaitSuccessor(t.desk(), t.db(1))
	t.awaitWrites()
	require.NoError(t, t.db(1).Boot(t.Context()))
	t.assertPromotions(promote.Failover)
}

// assertCommandsNeedNoFlags has a backup taken at the last host, and finds it at each.
func (t *trial) assertCommandsNeedNoFlags(hosts ...*Host) {
	t.Helper()
	t.awaitScript(hosts[len(hosts)-1], asRoot+"failoverd backup now shop")
	for _, h := range hosts {
		_, err := t.try(h, asRoot+"failoverd status; failoverd backup ls shop -o json | jq -e 'length > 0'")
		assert.NoError(t, err)
	}
}

// assertClientIsNamed connects to the master from a host without a follower. A dry run must name that client, and not the application.
func (t *trial) assertClientIsNamed(from *Host) {
	t.Helper()
	master := t.master()
	t.run(from, "systemd-run --quiet --unit direct mysql -ushop -pShop-secret-1 -h "+master.Address+" -P "+t.sql(master, "SELECT @@port")+
		" -e 'DO SLEEP(600)'")
	defer t.run(from, "systemctl stop direct")
	t.awaitScript(t.desk(), `failoverd switchover shop --dry-run -o json | jq -e '.notes[] | select(test("left behind")) |
		contains("shop@`+from.Address+` (1)") and (contains("@`+t.desk().Address+` ") | not)'`)
}
