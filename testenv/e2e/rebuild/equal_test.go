package rebuild

import (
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
	b := e2e.On(t, e2e.NewStage(t, stage.Options{Watchers: 1,
		Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}}))
	db1, db2, db3 := b.Chain.Server("db1"), b.Chain.Server("db2"), b.Chain.Server("db3")
	b.SQL(db1, "CREATE TABLE shop.migrated (id INT PRIMARY KEY)")
	b.AwaitValue(db3, "SELECT COUNT(*) FROM shop.migrated", "0")

	// The job's statement is logged although its table is older than the GTIDs.
	b.SQL(db3, "SET GLOBAL super_read_only = OFF", "SET sql_log_bin = 0", "CREATE DATABASE reports",
		"CREATE TABLE reports.daily (id INT PRIMARY KEY)", "INSERT INTO reports.daily VALUES (1)", "SET sql_log_bin = 1",
		"CREATE TABLE IF NOT EXISTS reports.daily (id INT PRIMARY KEY)", "CREATE TABLE reports.tonight (id INT PRIMARY KEY)",
		"SET GLOBAL super_read_only = ON")
	b.Await("the doubt", func(p api.Product) bool {
		return p.Open == nil && p.Verdict.Rule == topology.RuleServerQuarantined && p.Servers[2].Doubt != nil
	})
	assert.NotContains(t, b.StatusPrints("only it has `reports`.`daily`"), "tonight", "that table is saved with its transaction")
	b.Refuses("--accept-data-loss", "server", "rebuild", "shop", "db3", "--yes")
	assert.Equal(t, "1", b.Value(db3, "SELECT COUNT(*) FROM reports.daily"))
	b.Insist("server", "rebuild", "shop", "db3", "--yes", "--accept-data-loss", "--reason", "saved by hand")
	b.Await("health", e2e.Healthy)

	// No comparison has seen this procedure.
	b.SQL(db1, "SET sql_log_bin = 0", "CREATE PROCEDURE shop.bill () DO 1", "SET sql_log_bin = 1")
	b.Refuses("procedure `shop`.`bill`", "switchover", "shop", "--yes")
	b.SQL(db1, "DROP PROCEDURE IF EXISTS shop.bill")
	b.Insist("verify", "shop", "--definitions")
	b.Await("health", e2e.Healthy)

	zone := b.Value(db2, "SELECT @@GLOBAL.time_zone")
	b.SQL(db1, "SET PERSIST time_zone = '+05:45'")
	out, err := b.Try("switchover", "shop", "--yes")
	require.Error(t, err, "no survey needs to have seen the change: %s", out)
	assert.Equal(t, zone, b.Value(db2, "SELECT @@GLOBAL.time_zone"))
	b.StatusPrints("db2 differs from master db1 in time_zone")
	b.Refuses("--accept-differences", "switchover", "shop", "--dry-run")

	db1.Kill()
	e2e.AwaitWrites(t, b.Stage, 2)
	assert.Equal(t, "+05:45", b.Value(b.MasterNow(), "SELECT @@GLOBAL.time_zone"))

	// The former master has a table that its successor has dropped since, and needs no person for that.
	b.SQL(b.MasterNow(), "DROP TABLE shop.migrated")
	b.Insist("pause", "shop", "--reason", "to give db1 an errant transaction")
	require.NoError(t, db1.Start(t.Context()))
	b.SQL(db1, "SET GLOBAL super_read_only = OFF", "INSERT INTO shop.migrated VALUES (1)", "SET GLOBAL super_read_only = ON")
	b.Insist("resume", "shop")
	awaitRebuilt(t, b.Stage, "db1")
	e2e.AssertNothingLost(t, b.Stage)
}
