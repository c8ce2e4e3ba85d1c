package hosts

import (
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/ledger"
)

// group is Group Replication on db1 to db3, the yardstick of BenchmarkOutages. No service of failoverd runs at its site.
type group struct{ *trial }

const groupPort = "33061"

// groupOptions have one primary, which is expelled as soon as MySQL allows. A member takes no writes between its start and its joining.
const groupOptions = `[mysqld]
server_id = %d
report_host = %s
gtid_mode = ON
enforce_gtid_consistency = ON
super_read_only = ON
replica_parallel_workers = 32
plugin_load_add = group_replication.so
group_replication_group_name = 6f1d3c52-7b0e-4a57-9c1a-2e5d8b4f7a10
group_replication_local_address = %[2]s:` + groupPort + `
group_replication_group_seeds = %s
group_replication_ip_allowlist = %[2]s/24
group_replication_recovery_get_public_key = ON
group_replication_start_on_boot = OFF
group_replication_member_expel_timeout = 0
`

const joinGroup = "START GROUP_REPLICATION USER = 'recovery', PASSWORD = 'Recovery-secret-1';"

func (g group) members() []*Host { return g.site.Hosts[:3] }

func (g group) form(from beginning) {
	g.boot(from)
	g.run(g.desk(), "systemctl stop $UNIT")
	var seeds []string
	for _, h := range g.members() {
		seeds = append(seeds, h.Address+":"+groupPort)
	}
	for i, h := range g.members() {
		require.NoError(g, h.OpenUsual(g.Context(), groupPort))
		g.run(h, "cat >>$OPTIONS <<END\n"+fmt.Sprintf(groupOptions, i+1, h.Address, strings.Join(seeds, ","))+"END\nsystemctl restart $UNIT")
		g.sql(h, `SET GLOBAL read_only = OFF; CREATE USER recovery IDENTIFIED BY 'Recovery-secret-1';
			GRANT REPLICATION SLAVE, CONNECTION_ADMIN ON *.* TO recovery; RESET BINARY LOGS AND GTIDS`)
	}
	first := g.members()[0]
	g.sql(first, "SET GLOBAL group_replication_bootstrap_group = ON;"+joinGroup+"SET GLOBAL group_replication_bootstrap_group = OFF")
	g.createShop(g.primary(first, 1))
	for _, h := range g.members()[1:] {
		g.sql(h, joinGroup)
	}
}

// primary waits until a member sees that so many are online.
func (g group) primary(asked *Host, online int) (primary *Host) {
	g.await("the group's members", func() error {
		said, err := g.try(asked, mysqlCommand("SELECT MEMBER_HOST FROM performance_schema.replication_group_members "+
			"WHERE MEMBER_STATE = 'ONLINE' ORDER BY MEMBER_ROLE = 'PRIMARY' DESC"))
		addresses := strings.Fields(said)
		for _, h := range g.members() {
			if err == nil && len(addresses) == online && h.Address == addresses[0] {
				primary = h
				return nil
			}
		}
		return fmt.Errorf("online are %q (error: %v)", said, err)
	})
	return primary
}

// measurePowerLoss has an application for each member that tries all the time, so that no router's delay counts against the group.
func (g group) measurePowerLoss() measurement {
	primary := g.primary(g.members()[0], 3)
	g.sql(primary, "TRUNCATE shop.ledger") // the rows of the run before
	var apps []*application
	var survivor *Host
	for _, h := range g.members() {
		apps = append(apps, startApplication(g.site, h.Address+":3306"))
		if h != primary {
			survivor = h
		}
	}
	since := func(at time.Time) (all ledger.Writes) {
		for _, app := range apps {
			all = append(all, app.Since(at)...)
		}
		return all
	}
	g.pause(3 * time.Second)
	g.since = time.Now()
	require.NoError(g, primary.PowerOff(g.Context()))
	off := time.Now()
	g.await("an acknowledged write", func() error { return errorIf(len(since(off).Acked()) == 0, "no member takes writes") })
	require.NoError(g, primary.Boot(g.Context()))
	g.awaitScript(primary, "systemctl is-active $UNIT")
	g.sql(primary, joinGroup)
	successor := g.primary(survivor, 3)
	for _, app := range apps {
		app.close()
	}
	return measurement{g.outageOf(since(time.Time{}), successor), successor != primary}
}
