package servers

import (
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

func TestVerifyReportsDataSkippedByAReplicationFilter(t *testing.T) {
	b := borrowWithoutProduct(t, stage.Options{Policy: []string{"verifyEvery: 0s"}}) // it begins with a product that was never compared
	s := b.Stage
	ctx := t.Context()
	b.Eventually("the inventory is applied", s.Apply)
	require.NoError(t, s.Client.SetMode(ctx, s.Product, topology.Auto))
	e2e.AwaitHealthy(t, s)
	require.NoError(t, s.StartWebs(ctx))
	master, slave := s.Master(ctx), s.Chain.At(testenv.Slave)
	exec := func(server *testenv.Server, statements ...string) {
		t.Helper()
		require.NoError(t, server.ExecAll(ctx, statements...))
	}
	expect := func(want int, text string, args ...string) {
		t.Helper()
		code, out, errs := e2e.Command(t, s, append(args, s.Product)...)
		t.Log(args, "\n", out, errs)
		require.Equal(t, want, code)
		assert.Contains(t, out+errs, text)
	}
	filter := func(tables string) {
		t.Helper()
		exec(slave, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = ("+tables+")", "START REPLICA SQL_THREAD")
	}
	expect(e2e.ExitDone, "paused", "pause", "--reason=the test stops an applier")
	e2e.On(t, s).Await("no repair is open", func(p api.Product) bool { return p.Open == nil })
	expect(e2e.ExitUnknown, "never compared", "verify", "--last")
	expect(e2e.ExitUsage, "1 to 100", "verify", "--load=101")
	expect(e2e.ExitRefused, "no comparison", "verify", "--cancel")
	const grant = "GRANT SELECT, LOCK TABLES, SHOW VIEW, TRIGGER ON *.* TO 'control'@'%';"
	exec(master, "CREATE TABLE shop.items (id INT PRIMARY KEY)", "REVOKE LOCK TABLES ON *.* FROM control")
	expect(e2e.ExitRefused, grant, "verify")
	exec(master, grant)
	expect(e2e.ExitDone, slave.Name+": equal", "verify")

	require.NoError(t, e2e.ExecWithoutBinlog(ctx, master, false, "CREATE TABLE shop.scratch LIKE shop.items"))
	expect(e2e.ExitFailed, slave.Name+": differs\n", "verify")
	require.NoError(t, s.Await(ctx, "an alert that bars no replica", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleMasterDiffers && p.Protected
	}))
	exec(master, "DROP TABLE IF EXISTS shop.scratch")

	filter("shop.items")
	require.NoError(t, s.Await(ctx, "the doubt", func(api.Product) bool {
		_, out, _ := e2e.Command(t, s, "history", s.Product, "-o", "json")
		return strings.Contains(out, "data doubted")
	}))
	expect(e2e.ExitUnknown, "may still miss rows", "verify")
	exec(master, "INSERT INTO shop.items VALUES (7), (8)")
	expect(e2e.ExitFailed, "`shop`.`items`: rows missing, `id` from 7 to 8", "verify")
	expect(e2e.ExitFailed, `"kind": "rows-missing"`, "verify", "--last", "-o", "json")
	expect(e2e.ExitDone, "data differs", "history", "-o", "json")

	filter("")
	require.NoError(t, e2e.ExecWithoutBinlog(ctx, slave, true, "INSERT INTO shop.items VALUES (7), (8)"))
	require.NoError(t, s.Await(ctx, "an equal result, once the watcher sees no filter", func(api.Product) bool {
		code, _, _ := e2e.Command(t, s, "verify", s.Product)
		return code == e2e.ExitDone
	}))
	expect(e2e.ExitDone, s.Product, "resume")
	e2e.AwaitHealthy(t, s)
	e2e.AssertNothingLost(t, s)
	exec(master, "DROP TABLE shop.items")
}
