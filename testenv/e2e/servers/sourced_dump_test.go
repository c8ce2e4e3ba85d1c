package servers

import (
	"bytes"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// It ends with the loss of rows that only the dead master has.
func TestDumpLoadedPastTheBinaryLogIsNamedAndRepaired(t *testing.T) {
	b := e2e.On(t, e2e.NewStage(t, stage.Options{Watchers: 1, Webs: -1, Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}}))
	ctx, master := t.Context(), b.MasterNow()
	require.NoError(t, master.ExecAll(ctx, "CREATE TABLE shop.items (id INT PRIMARY KEY)", "INSERT INTO shop.items VALUES (1), (2)",
		"CREATE DATABASE copy"))
	client := func(program string, args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, program, append([]string{"--no-defaults", "-uroot", "-S", master.Socket}, args...)...)
	}
	dump := e2e.Must(client(master.Install().Mysqldump, "--single-transaction", "shop", "items").Output())
	load := func(args ...string) {
		cmd := client(master.Install().Mysql, append(args, "--init-command=SET autocommit = ON")...)
		cmd.Stdin = bytes.NewReader(dump)
		said, _ := cmd.CombinedOutput()
		require.Contains(t, string(said), "ERROR 3546")
	}
	noticed := func(table string) {
		b.Await("the load is noticed", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleMasterDiffers })
		b.StatusPrints(table)
	}

	first := b.Status().Verification
	require.NotNil(t, first)
	load("copy") // it stops at the error
	require.NoError(t, master.ExecAll(ctx, "DO SLEEP(1)", "OPTIMIZE LOCAL TABLE shop.items", "CREATE TABLE copy.logged LIKE shop.items"))
	require.NoError(t, testenv.Pause(ctx, 15*time.Second))
	assert.Equal(t, first, b.Await("health", e2e.Healthy).Verification, "nothing was compared since")

	load("--force", "copy")
	noticed("`copy`.`items`")
	for _, name := range []string{"db3", "db2"} {
		b.StatusPrints("rebuild shop " + name)
		b.Insist("server", "rebuild", "shop", name, "--yes")
		assert.NoError(t, b.Chain.Server(name).Exec(ctx, "TABLE copy.items"))
	}
	b.StatusPrints("The replicas were rebuilt")
	b.Insist("verify", "shop")
	b.Await("health", e2e.Healthy)

	require.NoError(t, master.Exec(ctx, "DELETE FROM shop.items WHERE id = 1"))
	load("--force", "shop") // over a table that the replicas have
	noticed("`shop`.`items`")
	b.StatusPrints("No automatic failover")
	master.Kill()
	waiting := b.Await("the wait for consent", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleMasterDeadNoTarget })
	assert.Contains(t, waiting.Verdict.Why, "lacks rows that db1 has in `shop`.`items`")
	b.Insist("failover", "shop", "--accept-data-loss", "--reason=db1 is lost", "--yes")
	e2e.AwaitEpoch(t, b.Stage, 2)
	assert.NotContains(t, b.StatusPrints("rows may be wrong"), "Anything lost: No")
}

func TestLoadIsNamedWhileItLocksItsTableAndAfterItHasStoppedTheReplicas(t *testing.T) {
	testenv.Long(t)
	// A rebuild would replace the stopped replicas.
	b := e2e.On(t, e2e.NewStage(t, stage.Options{Watchers: 1, Webs: -1, Policy: []string{"rebuild: ask"},
		Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}}))
	ctx, master := t.Context(), b.MasterNow()
	require.NoError(t, master.ExecAll(ctx, "CREATE TABLE shop.slow (id INT PRIMARY KEY)", "CREATE TABLE shop.live LIKE shop.slow",
		"CREATE TABLE shop.later LIKE shop.slow", "DO SLEEP(1)"))
	loader := e2e.Must(master.DB().Conn(ctx))
	defer loader.Close()
	run := func(statements ...string) {
		for _, statement := range statements {
			e2e.Must(loader.ExecContext(ctx, statement))
		}
	}
	begin := func(table string) {
		_, err := loader.ExecContext(ctx, "SET GLOBAL gtid_purged = CONCAT('+', @@gtid_executed)")
		require.ErrorContains(t, err, "3546")
		run("SET sql_log_bin = 0", "DROP TABLE "+table, "CREATE TABLE "+table+" (id INT PRIMARY KEY)", "LOCK TABLES "+table+" WRITE",
			"INSERT INTO "+table+" VALUES (1)")
	}

	begin("shop.slow")
	b.StatusPrints("`shop`.`slow`")
	run("LOCK TABLES shop.later WRITE", "INSERT INTO shop.later VALUES (1)", "UNLOCK TABLES")
	b.StatusPrints("`shop`.`later`")
	begin("shop.live")
	run("UNLOCK TABLES", "SET sql_log_bin = 1", "DELETE FROM shop.live")
	b.StatusPrints("`shop`.`live`")
}
