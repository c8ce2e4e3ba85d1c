package hosts

import (
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
)

// upgradeUnchanged takes a backup with the released package, and upgrades to this tree's. No file and no seat may change.
func (t *trial) upgradeUnchanged() {
	t.awaitScript(t.desk(), "failoverd snapshot now shop")
	state := func() (all []string) {
		for _, h := range t.site.Hosts {
			all = append(all, t.run(h, `find /etc/failoverd /etc/systemd/system/mysql.service.d /etc/mysql/mysql.conf.d/zz-failoverd.cnf \
				-type f ! -name README | sort | xargs sha256sum`))
		}
		return append(all, t.run(t.desk(), "failoverd status shop -o json | jq '.products[0] | .mode, .epoch, .ackers, .servers[].seat'"))
	}
	before := state()
	assert.Contains(t, t.run(t.desk(), "failoverd version"), "failoverd 0.0.1")
	t.installAndRestart()
	assert.Contains(t, t.run(t.desk(), "failoverd version"), "failoverd 99.0.0")
	assert.Equal(t, before, state())
	t.assertPromotions()
}

// upgradeEnrolled upgrades an installation that 0.3.0 has set up with its own init and enroll, and then uses the later commands.
func upgradeEnrolled(t *trial) {
	t.setUpWithShop()
	t.upgradeUnchanged()
	t.Log(t.run(t.desk(), "failoverd doctor shop"))
	t.each(t.site.Hosts, "systemctl start failoverd-refresh")
	t.assertCommandsNeedNoFlags(t.site.Hosts...)
	t.assertWhole()

	logIn := `MYSQL_PWD=$(cat /etc/failoverd/secrets/control) mysql --no-defaults -h "$DB1" -u failoverd -e 'DO 0'`
	t.run(t.db(3), logIn)
	upgrade := t.since
	t.since = time.Now() // the proxy of 0.3.0 cuts its connections when it is restarted
	t.Log(t.run(t.db(1), asRoot+"failoverd passwords rotate shop --yes"))
	said, _ := t.try(t.db(3), logIn)
	assert.Contains(t, said, "Access denied", "the password that 0.3.0 has made")
	t.assertNoClientError()
	t.since = upgrade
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
