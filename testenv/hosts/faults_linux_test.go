package hosts

import (
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

func killMaster(t *trial) {
	t.signalMaster("KILL")
	t.assertPromotions(promote.Failover)
}

// signalMaster returns when the master has a successor.
func (t *trial) signalMaster(signal string) {
	master := t.master()
	t.run(master, "systemctl kill --kill-whom=main --signal="+signal+" $UNIT")
	t.awaitSuccessor(t.desk(), master)
}

// Nobody thaws the master, so the chain heals only if the guard kills it.
func freezeMaster(t *trial) {
	t.signalMaster("STOP")
	t.assertPromotions(promote.Failover)
}

// The hold-down lasts longer than the test waits.
func freezeInHoldDown(t *trial) {
	t.signalMaster("KILL")
	t.awaitHealthy()
	t.signalMaster("STOP")
	t.assertPromotions(promote.Failover, promote.Failover)
}

func powerLoss(t *trial) {
	t.losePowerAndRewind(0)
	t.switchover()
	t.losePowerAndRewind(8 * time.Second)
	t.assertPromotions(promote.Failover, promote.Switchover, promote.Failover)
}

// losePowerAndRewind has the master lose power with a commit that waits. After the boot its address comes late, as from a slow DHCP.
func (t *trial) losePowerAndRewind(late time.Duration) {
	master := t.master()
	cloned := t.lastClone(master)
	t.cutOffWithACommit(master)
	t.run(master, "ip address flush dev eth0")
	require.NoError(t, master.PowerOff(t.Context()))
	t.awaitSuccessor(t.desk(), master)
	require.NoError(t, master.Boot(t.Context()))
	require.NoError(t, testenv.Pause(t.Context(), late))
	t.run(master, "ip address add "+master.Address+"/24 dev eth0")
	t.awaitHealthy()
	assert.Equal(t, cloned, t.lastClone(master), "%s was cloned, not rewound", master.Name)
}

// cutOffWithACommit unplugs the master and lets a local client write. The ledger does not know that row, so it must never be seen.
// The client's exit status goes to the file client.
func (t *trial) cutOffWithACommit(master *Host) {
	require.NoError(t, t.site.Subnet.Unplug(t.Context(), master.Name))
	t.run(master, `rm -f client; setsid -f sh -c 'mysql -e "INSERT INTO shop.ledger VALUES (UUID())"; echo $? >client' &>/dev/null`)
	t.awaitScript(master, `mysql -Ne 'SHOW PROCESSLIST' | grep 'semi-sync ACK.*UUID\|handler commit.*UUID'`)
}

// lastClone is when a server's data last came by CLONE.
func (t *trial) lastClone(h *Host) string {
	return t.sql(h, "SELECT end_time FROM performance_schema.clone_status")
}

func (t *trial) awaitClone(h *Host, before string) {
	t.Helper()
	t.awaitScript(h, `now=$(mysql -Ne "SELECT end_time FROM performance_schema.clone_status WHERE state = 'Completed'")
		[[ $now && $now != '`+before+`' ]]`)
}

func stopCutOffMaster(t *trial) {
	master := t.master()
	t.cutOffWithACommit(master)
	t.run(master, "systemctl stop mysql")
	t.awaitScript(master, "test -s client")
	assert.NotEqual(t, "0", t.run(master, "cat client"), "a write that only the stopped master has was acknowledged")
	t.awaitSuccessor(t.desk(), master)
	require.NoError(t, t.site.Subnet.Plug(t.Context(), master.Name))
	t.run(master, "systemctl start mysql")
	t.assertPromotions(promote.Failover)
}

func errantRow(t *trial) {
	slave := t.seat(topology.Slave)
	cloned := t.lastClone(slave)
	t.sql(slave, "SET GLOBAL super_read_only = OFF; INSERT INTO shop.ledger VALUES ('errant'); SET GLOBAL super_read_only = ON")
	t.awaitClone(slave, cloned)
	t.assertPromotions()
}

// A replica skips what has its own server_id, so a former master cannot get its data back by replication.
func emptyDisk(t *trial) {
	former := t.master()
	t.switchover()
	if t.seat(topology.Slave) != former {
		t.run(t.desk(), "failoverd server make-candidate shop "+t.seat(topology.Slave).Name+" --yes")
		t.awaitHealthy()
	}
	t.run(former, `systemctl stop mysql
		find /var/lib/mysql -mindepth 1 -delete
		mysqld --no-defaults --initialize-insecure --user=mysql --datadir=/var/lib/mysql
		systemctl start mysql
		failoverd grants --config /etc/failoverd/watcher.yaml --product shop --init-file accounts.sql
		mysql <accounts.sql
		rm accounts.sql`)
	t.awaitClone(former, "")
	t.assertPromotions(promote.Switchover)
}

// otherWatchers are the hosts of watchers but one.
func (t *trial) otherWatchers(but *Host) []*Host {
	return slices.DeleteFunc(slices.Clone(t.site.Hosts[:3]), func(h *Host) bool { return h == but })
}

func (t *trial) cut(side []*Host, others []*Host) {
	for _, a := range side {
		for _, b := range others {
			require.NoError(t, t.site.Subnet.Cut(a.Name, b.Name))
		}
	}
}

// The application and the dump slave are on the master's side, so writes wait for the end of the split.
func cleanSplit(t *trial) {
	master := t.master()
	others := t.otherWatchers(master)
	t.cut([]*Host{master, t.desk()}, others)
	t.awaitSuccessor(others[0], master)
	require.NoError(t, t.site.Subnet.Heal())
	t.assertPromotions(promote.Failover)
}

// The dump slave still hears the master, which has lost its acker and two watchers.
func partialCut(t *trial) {
	master := t.master()
	t.cut([]*Host{master}, t.otherWatchers(master))
	t.awaitSuccessor(t.desk(), master)
	t.awaitWrites()
	require.NoError(t, t.site.Subnet.Heal())
	t.assertPromotions(promote.Failover)
}

func powerLossOfAll(t *trial) {
	require.NoError(t, Each(t.site.Hosts, func(h *Host) error { return h.PowerOff(t.Context()) }))
	require.NoError(t, Each(t.site.Hosts, func(h *Host) error { return h.Boot(t.Context()) }))
	t.assertAllCameBack()
}

func rebootAll(t *trial) {
	require.NoError(t, Each(t.site.Hosts, func(h *Host) error { return h.Reboot(t.Context()) }))
	t.assertAllCameBack()
}

func (t *trial) assertAllCameBack() {
	t.awaitHealthy()
	t.awaitAt(t.desk(), "the dump service", func(p api.Product) bool { return p.Backups != nil && !p.Backups.Away })
	for _, h := range t.site.Hosts {
		require.NoError(t, h.AwaitStarted(t.Context()))
		assert.Empty(t, t.run(h, "systemctl list-units --failed --no-legend"), h.Name)
		t.awaitScript(h, "for unit in "+strings.Join(unitsOf(h), " ")+"; do systemctl is-active $unit; done")
	}
}

// unitsOf are the services of failoverd that a host runs.
func unitsOf(h *Host) []string {
	if h.Name == "db4" {
		return []string{"failoverd-dump", "failoverd-follow", "failoverd-guard"}
	}
	return []string{"failoverd-watcher", "failoverd-guard"}
}
