package rebuild

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestNothingIsErasedThatOnlyOneServerHasAndNoResultChanges(t *testing.T) {
	b := e2e.On(t, e2e.Borrow(t, stage.Options{}))
	master, candidate, slave := b.Chain.At(testenv.Master), b.Chain.At(testenv.Candidate), b.Chain.At(testenv.Slave)
	b.SQL(master, "CREATE TABLE shop.migrated (id INT PRIMARY KEY)")
	b.AwaitValue(slave, "SELECT COUNT(*) FROM shop.migrated", "0")

	// The job's statement is logged although its table is older than the GTIDs.
	b.SQL(slave, "SET GLOBAL super_read_only = OFF", "SET sql_log_bin = 0", "CREATE DATABASE reports",
		"CREATE TABLE reports.daily (id INT PRIMARY KEY)", "INSERT INTO reports.daily VALUES (1)", "SET sql_log_bin = 1",
		"CREATE TABLE IF NOT EXISTS reports.daily (id INT PRIMARY KEY)", "CREATE TABLE reports.tonight (id INT PRIMARY KEY)",
		"SET GLOBAL super_read_only = ON")
	b.Await("the doubt", func(p api.Product) bool {
		doubted := slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Name == slave.Name && s.Doubt != nil })
		return p.Open == nil && p.Verdict.Rule == topology.RuleServerQuarantined && doubted
	})
	assert.NotContains(t, b.StatusPrints("only it has `reports`.`daily`"), "tonight", "that table is saved with its transaction")
	b.Refuses("--accept-data-loss", "server", "rebuild", "shop", slave.Name, "--yes")
	b.Refuses("only it has `reports`.`daily`", "server", "rebuild", "shop", slave.Name, "--yes")
	assert.Equal(t, "1", b.Value(slave, "SELECT COUNT(*) FROM reports.daily"))
	b.Insist("server", "rebuild", "shop", slave.Name, "--yes", "--accept-data-loss", "--reason", "saved by hand")
	b.Await("health", e2e.Healthy)

	// No comparison has seen this procedure. While the master commits, one looks eight times, which takes a slow machine too long.
	const noProbe = "    writeProbe: 0s\n"
	b.EditInventory("    servers:", noProbe+"    servers:")
	require.True(t, b.Webs[0].Server.Freeze())
	b.SQL(master, "SET sql_log_bin = 0", "CREATE PROCEDURE shop.bill () DO 1", "SET sql_log_bin = 1")
	b.Eventually("the refusal names the procedure", func(context.Context) error {
		out, err := b.Try("switchover", "shop", "--yes")
		require.Error(t, err, out)
		if strings.Contains(e2e.Unwrapped(out), "not compared") { // on a busy machine the comparison runs out of time
			return err
		}
		require.Contains(t, e2e.Unwrapped(out), "procedure `shop`.`bill`")
		return nil
	})
	require.True(t, b.Webs[0].Server.Thaw())
	b.EditInventory(noProbe, "")
	b.SQL(master, "DROP PROCEDURE IF EXISTS shop.bill")
	b.Insist("verify", "shop", "--definitions")
	b.Await("health", e2e.Healthy)

	zone := b.Value(candidate, "SELECT @@GLOBAL.time_zone")
	b.SQL(master, "SET PERSIST time_zone = '+05:45'")
	out, err := b.Try("switchover", "shop", "--yes")
	require.Error(t, err, "no survey needs to have seen the change: %s", out)
	assert.Equal(t, zone, b.Value(candidate, "SELECT @@GLOBAL.time_zone"))
	// Status lists all replicas that differ, and has the details of the first.
	b.StatusMatch(`servers-differ [^:]*` + candidate.Name + `[^:]*: .* differs from master ` + master.Name + ` in time_zone`)
	b.Refuses("--accept-differences", "switchover", "shop", "--dry-run")

	epoch := b.Status().Epoch
	master.Kill()
	e2e.AwaitWrites(t, b.Stage, epoch+1)
	assert.Equal(t, "+05:45", b.Value(b.MasterNow(), "SELECT @@GLOBAL.time_zone"))

	// The former master has a table that its successor has dropped since, and needs no person for that.
	b.SQL(b.MasterNow(), "DROP TABLE shop.migrated")
	history := e2e.HistoryFromNow(t, b.Stage)
	inPause(t, b.Stage, func() {
		require.NoError(t, master.Start(t.Context()))
		b.SQL(master, "SET GLOBAL super_read_only = OFF", "INSERT INTO shop.migrated VALUES (1)", "SET GLOBAL super_read_only = ON")
	})
	awaitRebuilt(t, b.Stage, history, master.Name)
	e2e.AssertNothingLost(t, b.Stage)

	for _, s := range b.Chain.Servers {
		b.SQL(s, "RESET PERSIST IF EXISTS time_zone", "SET GLOBAL time_zone = '"+zone+"'")
	}
}
