package sites

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/sites"
)

func TestProductMovesInFromAForeignSourceAndOutAgain(t *testing.T) {
	testenv.Long(t)
	ctx, past := t.Context(), e2e.Site(t, inherited.Bed{})
	chain := e2e.Must(testenv.NewChain(ctx, past.Chain(testenv.Options{Servers: sites.Servers("rds", 1, 10)})))
	t.Cleanup(func() { assert.NoError(t, chain.Close()) })
	b, rds := &pair{T: t}, chain.Servers[0]
	for _, statement := range append(mysql.HeartbeatTableSQL(mysql.Credentials{Probe: mysql.Account{User: "probe"}}), ledger.CreateTable,
		"CREATE TABLE mysql.rds_heartbeat2 (id INT PRIMARY KEY, value BIGINT)", "INSERT INTO mysql.rds_heartbeat2 VALUES (1, 0)") {
		b.must(rds.Exec(ctx, statement))
	}
	for _, statement := range []string{"REVOKE ALL, GRANT OPTION FROM control, probe, repl",
		"GRANT REPLICATION SLAVE ON *.* TO repl"} {
		b.must(e2e.ExecWithoutBinlog(ctx, rds, false, statement)) // what is left, an administrator without SUPER can grant
	}
	b.load = e2e.Must(sites.NewLoad(ctx, rds))
	beats, stopBeats := context.WithCancel(ctx)
	defer stopBeats()
	go func() {
		for testenv.Pause(beats, 200*time.Millisecond) == nil {
			_ = rds.Exec(beats, "UPDATE mysql.rds_heartbeat2 SET value = value + 1 WHERE id = 1") // it fails only at the end
		}
	}()
	o := options("eu", 3, 20)
	o.Chain = past.Chain(o.Chain)
	o.Chain.Prepare = nil // the new servers get the settings of the source, and its data only by the dump
	b.eu = sites.Site{Name: "eu", Stage: e2e.NewStageAt(t, nil, sites.Standby(o, byDump(t, rds)))}
	t.Cleanup(b.load.Stop)
	b.must(b.eu.AwaitSeen(ctx))
	b.at(b.eu).MustType("peer set shop --standby --site eu " + rds.Addr())
	b.must(b.eu.Client.SetMode(ctx, "shop", topology.Auto))
	b.must(b.eu.AwaitRole(ctx, topology.SiteStandby))
	b.startClients(b.eu)
	b.must(b.load.Start(ctx, sites.Pinned, rds.Addr(), 50*time.Millisecond, true))
	b.failOver(b.eu)
	b.must(b.eu.AwaitRole(ctx, topology.SiteStandby))

	feed := " FOR CHANNEL '" + topology.FeedChannel + "'"
	b.must(e2e.ExecWithoutBinlog(ctx, rds, false, "CREATE USER unlogged"))
	b.must(rds.Exec(ctx, "DROP USER unlogged"))
	b.awaitRule(b.eu, topology.RuleFeedBroken, "its applier")
	_, out := b.at(b.eu).Type("peer rejoin shop --yes")
	assert.Regexp(t, "cannot be cloned without GRANT BACKUP_ADMIN.* a new dump", out)
	assert.Equal(t, topology.SiteStandby, e2e.Must(b.eu.Status(ctx)).Site.Role, "it was not fenced")
	for _, server := range b.eu.Chain.Servers {
		b.must(e2e.ExecWithoutBinlog(ctx, server, true, "CREATE USER unlogged"))
	}
	b.must(b.eu.Master(ctx).Exec(ctx, "START REPLICA SQL_THREAD"+feed))
	b.must(b.eu.AwaitRole(ctx, topology.SiteStandby))

	const yearly = " ON SCHEDULE EVERY 1 YEAR STARTS NOW() + INTERVAL 1 YEAR DO DELETE FROM shop.ledger"
	for _, statement := range []string{"CREATE EVENT shop.kept" + yearly, "CREATE EVENT shop.ended" + yearly,
		"ALTER EVENT shop.ended DISABLE"} {
		b.must(rds.Exec(ctx, statement))
	}
	b.must(b.eu.Await(ctx, "the missing privilege", func(p api.Product) bool { return strings.Contains(p.Site.Unshared, "GRANT EVENT") }))
	b.must(e2e.ExecWithoutBinlog(ctx, rds, false, "GRANT EVENT ON *.* TO probe"))
	b.must(b.eu.Await(ctx, "the source's events", func(p api.Product) bool { return p.Site.Unshared == "" }))

	assert.Contains(t, b.at(b.eu).MustType("switchover shop --to-site eu --dry-run"), "still takes writes")
	code, out := b.at(b.eu).Type("switchover shop --to-site eu --yes")
	require.Equal(t, e2e.ExitRefused, code)
	assert.Contains(t, out, "set read_only = ON")
	b.must(rds.Exec(ctx, "SET GLOBAL read_only = ON")) // in RDS, by the parameter group
	const unbound = "DROP TABLE IF EXISTS shop.late"   // root has SUPER
	writes, stopWrites := context.WithCancel(ctx)
	var writing sync.WaitGroup
	writing.Go(func() {
		for testenv.Pause(writes, 200*time.Millisecond) == nil {
			assert.NoError(t, rds.Exec(ctx, unbound))
		}
	})
	_, out = b.at(b.eu).Type("switchover shop --to-site eu --yes")
	stopWrites()
	writing.Wait()
	require.Contains(t, out, "still takes writes, such as")
	b.at(b.eu).MustType("switchover shop --to-site eu --yes")
	b.must(b.load.AwaitWrites(ctx, "eu"))
	b.at(b.eu).StatusPrints("Anything lost: No")
	var events string
	b.must(b.eu.Master(ctx).DB().QueryRowContext(ctx, `SELECT GROUP_CONCAT(EVENT_NAME, ' ', STATUS ORDER BY EVENT_NAME)
		FROM information_schema.EVENTS WHERE EVENT_NAME IN ('ended', 'kept')`).Scan(&events))
	assert.Equal(t, "ended DISABLED,kept ENABLED", events)
	b.must(rds.Exec(ctx, unbound))
	b.awaitRule(b.eu, topology.RulePeerWritten, "DROP TABLE")
	b.at(b.eu).StatusPrints("Anything lost: Yes")
	b.at(b.eu).MustType("peer set shop --site eu " + rds.Addr())

	b.must(rds.Follow(ctx, b.eu.InSeat(ctx, topology.Candidate), false)) // in RDS, by its procedures
	b.must(b.eu.AwaitRole(ctx, topology.SiteWriting))
	b.at(b.eu).Type("status shop")
	b.at(b.eu).MustType("switchover shop --to-site peer --yes")
	b.must(errors.Join(rds.Exec(ctx, "STOP REPLICA"), rds.Exec(ctx, "RESET REPLICA ALL"), rds.Exec(ctx, "SET GLOBAL read_only = OFF")))
	b.must(b.load.AwaitWrites(ctx, "eu"))
	b.must(b.eu.Await(ctx, "the feed", func(p api.Product) bool { return p.Site.FeedSource == rds.Addr() }))
	b.judge(rds, b.eu.Chain.Servers...)
}

func TestProductMovesInFromAChainOfAnotherFailoverTool(t *testing.T) {
	testenv.Long(t)
	ctx, past := t.Context(), e2e.SiteOf(t, "semi-sync-everywhere,events", inherited.Bed{Adopts: true})
	chain := e2e.Must(testenv.NewChain(ctx, past.Chain(testenv.Options{Servers: sites.Servers("mha", 3, 10)})))
	t.Cleanup(func() { assert.NoError(t, chain.Close()) })
	b, master, acker, retired := &pair{T: t}, chain.Servers[0], chain.Servers[1], chain.Servers[2]
	for _, statement := range mysql.HeartbeatTableSQL(mysql.Credentials{Probe: mysql.Account{User: "probe"}}) {
		b.must(master.Exec(ctx, statement))
	}
	b.eu = sites.Site{Name: "eu", Stage: e2e.NewStageAt(t, nil, sites.Standby(options("eu", 2, 20), byDump(t, master)))}
	b.must(b.eu.AwaitSeen(ctx))
	b.at(b.eu).MustType("peer set shop --standby --site eu " + master.Addr() + "," + acker.Addr() + "," + retired.Addr())
	b.must(b.eu.Client.SetMode(ctx, "shop", topology.Auto))
	b.must(b.eu.AwaitRole(ctx, topology.SiteStandby))
	assert.NotEqual(t, master.Addr(), e2e.Must(b.eu.Status(ctx)).Site.FeedSource)

	b.must(errors.Join(retired.Exec(ctx, "SET GLOBAL rpl_semi_sync_replica_enabled = OFF"), retired.Exec(ctx, "STOP REPLICA")))
	b.must(b.eu.Await(ctx, "the acker", func(p api.Product) bool { return p.Site.FeedSource == acker.Addr() }))
	b.must(retired.Exec(ctx, "FLUSH PRIVILEGES"))
	b.must(b.eu.Await(ctx, "the errant GTID, before writes stop", func(p api.Product) bool {
		return p.Site.Switch.Answer == topology.No && strings.Contains(p.Site.Switch.Text, retired.Addr()+" is writable, or has transactions")
	}))
	b.at(b.eu).MustType("peer set shop --site eu " + master.Addr() + "," + acker.Addr())
	b.must(b.eu.Master(ctx).Exec(ctx, "FLUSH PRIVILEGES"))
	b.awaitLog(b.eu, "changed nothing")
	b.must(b.eu.AwaitRole(ctx, topology.SiteStandby))

	b.must(master.Exec(ctx, "SET GLOBAL super_read_only = ON"))
	b.awaitRule(b.eu, topology.RuleNoSiteWrites, "")
	assert.Contains(t, b.at(b.eu).MustType("switchover shop --to-site eu --yes"), "the peer must skip")
	b.awaitRule(b.eu, topology.RuleHealthy, "")
	_, out := b.at(b.eu).Type("status shop")
	skip := regexp.MustCompile(`SET GLOBAL gtid_purged = '.+?'`).FindString(out)
	require.NotEmpty(t, skip)
	b.must(errors.Join(master.Exec(ctx, skip), acker.Exec(ctx, skip), master.Exec(ctx, "SET GLOBAL rpl_semi_sync_replica_enabled = OFF")))
	b.must(master.Follow(ctx, b.eu.InSeat(ctx, topology.Candidate), false))
	b.must(b.eu.AwaitRole(ctx, topology.SiteWriting))
	assert.Contains(t, b.at(b.eu).MustType("switchover shop --to-site peer --yes"), "ALTER EVENT")
}

// byDump returns a seed that loads one mysqldump of the source's own databases. It goes past broken views, as a person would.
func byDump(t *testing.T, source *testenv.Server) func(context.Context, *testenv.Server) error {
	var databases string
	require.NoError(t, source.DB().QueryRowContext(t.Context(), `SELECT GROUP_CONCAT(SCHEMA_NAME) FROM information_schema.SCHEMATA
		WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`).Scan(&databases))
	dump, err := exec.CommandContext(t.Context(), source.Install().Mysqldump, append([]string{"--no-defaults", "-uroot", "-S", source.Socket,
		"--force", "--single-transaction", "--source-data=2", "--routines", "--events", "--databases"},
		strings.Split(databases, ",")...)...).Output()
	require.Contains(t, string(dump[max(0, len(dump)-100):]), "Dump completed", err)
	return func(ctx context.Context, server *testenv.Server) error {
		load := exec.CommandContext(ctx, server.Install().Mysql, "--no-defaults", "--force", "-uroot", "-S", server.Socket)
		load.Stdin = bytes.NewReader(fmt.Appendf(nil, "SET autocommit = 1, GLOBAL super_read_only = OFF, GLOBAL event_scheduler = OFF;\n%s\n"+
			"SET sql_log_bin = 0; GRANT ALL ON failoverd.* TO probe; SET GLOBAL super_read_only = ON;", dump))
		out, err := load.CombinedOutput()
		t.Logf("%s: %s", server.Name, out)
		return err
	}
}
