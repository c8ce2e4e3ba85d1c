package hosts

import (
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
)

func packageInstall(t *trial) {
	h := t.db(1)
	assert.Contains(t, t.run(h, "getent passwd failoverd"), ":/var/lib/failoverd:")
	for _, unit := range []string{"failoverd-watcher", "failoverd-dump", "failoverd-follow", "failoverd-guard"} {
		assert.Equal(t, "disabled\ninactive", t.run(h, "systemctl is-enabled "+unit+" || true; systemctl is-active "+unit+" || true"), unit)
		assert.Empty(t, t.run(h, "systemd-analyze verify --man=false "+unit+".service 2>&1 | grep failoverd || true"))
	}
	t.restartsMySQL(func() { t.run(h, "apt reinstall -y mysql-server") }, h)
	assert.Equal(t, "0\t127.0.0.1", t.sql(h, "SELECT @@read_only, @@bind_address"), "the package alone leaves MySQL as it is")
}

// The keys are copied as they were made, closed to the unit's user, and nobody gives --bootstrap.
func failedFirstStart(t *trial) {
	watchers := t.site.Hosts[:3]
	require.NoError(t, t.site.stage(t.Context(), "keys", t.db(1)))
	require.NoError(t, t.site.stage(t.Context(), "watcher_files", watchers...))
	t.each(watchers, "chmod 600 /etc/failoverd/*.key")
	said, err := t.try(t.db(1), "failoverd serve --check")
	assert.Error(t, err, "the check passes, though the unit cannot read the keys")
	assert.Contains(t, said, ".key")
	t.each(watchers, "! systemctl enable --now failoverd-watcher")

	t.each(watchers, "chmod 640 /etc/failoverd/*.key; failoverd serve --check; systemctl restart failoverd-watcher")
	const remedy = "failoverd watchers bootstrap"
	t.awaitScript(t.db(1), "journalctl --unit failoverd-watcher | grep '"+remedy+"'")
	t.awaitScript(t.db(1), "{ failoverd status 2>&1 || true; } | tr -s ' \n' ' ' | grep '"+remedy+"'")
	t.each(watchers, remedy)
	t.awaitScript(t.desk(), "failoverd status -o json | jq -e .leads")
}

func (t *trial) startByFiles() {
	t.setUpByFiles()
	t.awaitHealthy()
	t.createShop(t.db(1))
	t.app = startApplication(t.site, proxy)
	t.awaitWrites()
	t.mark()
}

func adoptDoctorAuto(t *trial) {
	t.startByFiles()
	t.run(t.desk(), "failoverd doctor shop")
	t.switchover()
	t.assertPromotions(promote.Switchover)
}

// The installation keeps its files, the old drop-ins included.
func upgradeByPackage(t *trial) {
	t.useNativeForeignKeys()
	t.startByFiles()
	t.upgradeUnchanged()
	restore(t)
	t.switchover()
	t.losePowerAndRewind(0)
	t.assertPromotions(promote.Switchover, promote.Failover)
}
