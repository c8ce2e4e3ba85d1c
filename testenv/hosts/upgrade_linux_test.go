package hosts

import (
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

// upgradeEnrolled upgrades an installation that 0.3.0 has set up with its own init and enroll.
func upgradeEnrolled(t *trial) {
	t.setUpAsThePageSays()
	t.createShop(t.db(1))
	t.ledger = startLedger(t.site, proxy)
	t.awaitWrites()
	t.mark()
	t.upgradeUnchanged()
	t.run(t.desk(), "failoverd doctor shop")
	t.each(t.site.Hosts, "systemctl start failoverd-refresh")
	t.assertCommandsNeedNoFlags(t.site.Hosts...)
	t.switchover()
	t.assertPromotions(promote.Switchover)
}
