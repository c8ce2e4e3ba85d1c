package hosts

import (
	"database/sql"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func switchovers(t *trial) {
	for range 3 {
		t.switchover()
		t.awaitWrites()
	}
	t.assertPromotions(promote.Switchover, promote.Switchover, promote.Switchover)
}

// restartsMySQL runs do, and requires that the hosts' mysqld is a new process of its unit afterwards, and that none had crashed.
func (t *trial) restartsMySQL(do func(), hosts ...*Host) {
	t.Helper()
	const invocation = "systemctl show --value --property InvocationID mysql"
	const crashes = "grep -c 'Starting XA crash recovery' /var/log/mysql/error.log || true"
	type state struct{ invocation, crashes string }
	before := map[*Host]state{}
	for _, h := range hosts {
		before[h] = state{t.run(h, invocation), t.run(h, crashes)}
	}
	do()
	for _, h := range hosts {
		t.awaitScript(h, "systemctl is-active mysql")
		assert.NotEqual(t, before[h].invocation, t.run(h, invocation), "MySQL of %s was not restarted", h.Name)
		assert.Equal(t, t.run(h, "systemctl show --value --property MainPID mysql"), t.run(h, "pidof mysqld"), h.Name)
		assert.Equal(t, before[h].crashes, t.run(h, crashes), "MySQL of %s did not shut down cleanly", h.Name)
	}
}

func restartMaster(t *trial) {
	master := t.master()
	t.restartsMySQL(func() { t.run(master, "systemctl restart mysql") }, master)
	t.assertPromotions(promote.Switchover)
}

func rebootMaster(t *trial) {
	master := t.master()
	t.restartsMySQL(func() { require.NoError(t, master.Reboot(t.Context())) }, master)
	t.assertPromotions(promote.Switchover)
}

func restartCandidate(t *trial) {
	candidate := t.seat(topology.Candidate)
	t.restartsMySQL(func() { t.run(candidate, "systemctl restart mysql") }, candidate)
	t.assertPromotions()
}

func aptAtReplica(t *trial) {
	t.reinstallMySQL(t.seat(topology.Slave))
	t.assertPromotions()
}

func aptAtMaster(t *trial) {
	t.reinstallMySQL(t.master())
	t.assertPromotions(promote.Switchover)
}

// reinstallMySQL also requires that the package's scripts leave no errant transaction, which would cost a clone.
func (t *trial) reinstallMySQL(h *Host) {
	cloned := t.lastClone(h)
	t.restartsMySQL(func() { t.run(h, "apt reinstall -y mysql-server") }, h)
	assert.Empty(t, t.run(h, "dpkg --audit"))
	t.awaitHealthy()
	assert.Equal(t, cloned, t.lastClone(h), "%s was cloned", h.Name)
}

func rollingRestart(t *trial) {
	t.restartsMySQL(func() { t.Log(t.run(t.desk(), "failoverd rolling-restart shop --yes")) }, t.site.Hosts...)
	t.assertPromotions(promote.Switchover)
}

func reinstallFailoverd(t *trial) {
	t.installAndRestart()
	t.assertPromotions()
	t.assertNoClientError()
}

func restartFollower(t *trial) {
	var held []*sql.Conn
	for range 130 { // their files need two messages
		c, err := t.app.db.Load().Conn(t.Context())
		require.NoError(t, err)
		defer c.Close()
		_, err = c.ExecContext(t.Context(), "SET @mine = 1")
		require.NoError(t, err)
		held = append(held, c)
	}
	for range 3 {
		t.run(t.desk(), "systemctl restart failoverd-follow")
		t.awaitWrites()
	}
	for _, c := range held {
		require.NoError(t, c.QueryRowContext(t.Context(), "SELECT @mine").Scan(new(int)))
	}
	t.assertNoClientError()
}

// assertNoClientError is about the writes of this scenario.
func (t *trial) assertNoClientError() {
	t.awaitWrites()
	for _, w := range t.app.Writes() {
		if w.Known.After(t.since) {
			assert.Empty(t, w.Error, "write %s", w.ID)
		}
	}
}

// installAndRestart is the rolling upgrade of docs/upgrading.md, to this tree's package.
func (t *trial) installAndRestart() {
	processes := func() (all []string) {
		for _, h := range t.site.Hosts {
			all = append(all, t.run(h, "systemctl show --property MainPID mysql "+strings.Join(unitsOf(h), " ")))
		}
		return all
	}
	before := processes()
	_, err := t.site.Install(t.Context(), t.thisPackage(), t.site.Hosts...)
	require.NoError(t, err)
	assert.Equal(t, before, processes(), "the package restarts nothing")

	var status api.Status
	require.NoError(t, t.ask(t.desk(), "status", &status))
	leads := slices.IndexFunc(t.site.Hosts, func(h *Host) bool { return strings.Contains(status.Leader.API, h.Address+":") })
	require.GreaterOrEqual(t, leads, 0, "no host is %+v", status.Leader)
	for _, h := range append(t.otherWatchers(t.site.Hosts[leads]), t.site.Hosts[leads]) {
		t.run(h, "systemctl restart failoverd-watcher")
		t.awaitScript(h, "failoverd status --endpoints "+h.Address+":7480 -o json | jq -e '.leader.id != \"\"'")
		t.awaitHealthy()
	}
	t.run(t.desk(), "systemctl restart failoverd-dump failoverd-follow")
	t.each(t.site.Hosts, "systemctl restart failoverd-guard")
	t.assertAllCameBack()
}

func removeAndInstall(t *trial) {
	h := t.seat(topology.Slave)
	units := strings.Join(unitsOf(h), " ")
	t.run(h, "apt remove -y failoverd")
	assert.Equal(t, "inactive\ninactive\nactive", t.run(h, "systemctl is-active "+units+" mysql"))
	t.restartsMySQL(func() { t.run(h, "systemctl restart mysql") }, h)
	t.awaitWrites()
	_, err := t.site.Install(t.Context(), t.thisPackage(), h)
	require.NoError(t, err)
	t.run(h, "systemctl start "+units)
	t.assertAllCameBack()
	t.assertPromotions()
}
