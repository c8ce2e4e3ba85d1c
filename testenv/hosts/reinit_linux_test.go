package hosts

import (
	"strings"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

// The slave's data dictionary is overwritten, so mysqld fails at each of systemd's tries.
func dataBeyondRepair(t *trial) {
	const reinit = topology.ReinitCommand + " --yes"
	refused := func(h *Host, script, reason string) {
		said, err := t.try(h, script+" 2>&1")
		if assert.Error(t, err, said) {
			assert.Contains(t, strings.Join(strings.Fields(said+err.Error()), " "), reason)
		}
	}
	broken := t.seat(topology.Slave)
	refused(t.master(), reinit, "is the master")
	refused(broken, reinit, "runs, and answers the watchers")
	t.run(broken, `systemctl stop mysql
		dd if=/dev/urandom of=/var/lib/mysql/mysql.ibd bs=1M count=4 conv=notrunc status=none
		echo mine >/var/lib/mysql/notes.txt
		systemctl start --no-block mysql`)
	t.awaitAt(t.desk(), "status names the command", func(api.Product) bool { // maybe below an earlier scenario's problem
		said, _ := t.try(t.desk(), "failoverd status shop || true")
		return strings.Contains(strings.Join(strings.Fields(said), " "), topology.ReinitCommand)
	})
	refused(t.desk(), "failoverd server rebuild shop "+broken.Name+" --yes", topology.ReinitCommand)

	said := t.run(broken, reinit)

	t.Log(said)
	assert.Contains(t, said, "is back in rotation")
	assert.Equal(t, "mine", t.run(broken, "cat /var/lib/mysql/notes.txt"))
	if !strings.Contains(said, "has no room") { // which depends on this machine's disk
		t.run(broken, "test -s /var/lib/mysql/.failoverd-old-*/mysql.ibd")
	}
	assert.Contains(t, t.run(broken, "journalctl --output cat _SYSTEMD_INVOCATION_ID=$(systemctl show --value --property InvocationID $UNIT)"),
		"the old doublewrite files were removed")
	t.assertPromotions()
}
