package rebuild

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A replica with data of its own, older than its binary log reaches, keeps it until a
// person agrees to lose it; and no rows go that CLONE leaves out.
func TestRebuildDiscardsNoDataWithoutOperatorConsent(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{})
	ctx := t.Context()
	history := e2e.HistoryFromNow(t, s)
	dump := e2e.ServerIn(t, s, topology.Dump)
	require.NoError(t, s.Master(ctx).ExecAll(ctx, "CREATE TABLE shop.old (v INT) ENGINE = MyISAM", "INSERT INTO shop.old VALUES (1)"))
	rows := func(server *testenv.Server, table string) (n int) {
		if server.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM "+table).Scan(&n) != nil {
			return -1
		}
		return n
	}
	rebuilds := func() []journal.Entry {
		return slices.DeleteFunc(history(), func(e journal.Entry) bool { return !strings.HasPrefix(e.What, string(promote.Rebuild)) })
	}
	stays := func(says string) {
		t.Helper()
		refused := func(p api.Product) bool {
			return e2e.Standing(p, dump.Name) == topology.Quarantined && p.Open == nil && p.Verdict.Rule == "server-quarantined" &&
				strings.Contains(p.Verdict.Why+p.Waiting, says)
		}
		require.NoError(t, s.Await(ctx, "a refusal", refused))
		require.NoError(t, testenv.Pause(ctx, 3*time.Second)) // status can know the reason before the first try is in the history
		require.NoError(t, s.Await(ctx, "the end of that try", refused))
		before := rebuilds()
		for until := time.Now().Add(5 * time.Second); time.Now().Before(until); <-time.After(100 * time.Millisecond) {
			require.Equal(t, 1, rows(dump, "reports.figures"), "its data is there")
		}
		assert.Equal(t, before, rebuilds(), "it is not tried again and again")
		code, out, errs := e2e.Command(t, s, "server", "rebuild", s.Product, dump.Name, "--yes")
		require.Equal(t, e2e.ExitRefused, code, out+errs)
		assert.Contains(t, e2e.Unwrapped(errs), says)
		assert.Contains(t, errs, "--accept-data-loss")
	}
	agreed := func() {
		t.Helper()
		out := e2e.Succeed(t, s, "server", "rebuild", s.Product, dump.Name, "--yes", "--accept-data-loss")
		t.Log(out)
		require.Equal(t, -1, rows(dump, "reports.figures"))
		e2e.AwaitHealthy(t, s)
	}
	own := []string{"SET GLOBAL read_only = OFF", "CREATE SCHEMA reports", "CREATE TABLE reports.figures (id INT PRIMARY KEY)",
		"INSERT INTO reports.figures VALUES (1)",
		"SET GLOBAL super_read_only = ON"}

	inPause(t, s, func() {
		require.NoError(t, dump.ExecAll(ctx, append(own, "FLUSH BINARY LOGS", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")...))
	})
	stays("cannot be saved")
	agreed()

	// All that it holds alone can be saved this time. Before it has the GTIDs that were
	// taken out of use, it would give them again.
	used := e2e.Executed(t, s.Master(ctx))
	require.Eventually(t, func() bool { return e2e.Executed(t, dump).Contains(used) }, e2e.Timeout, 20*time.Millisecond)
	inPause(t, s, func() { require.NoError(t, dump.ExecAll(ctx, own...)) })
	stays("shop.old (MyISAM)")
	agreed()
	assert.GreaterOrEqual(t, len(rebuilds()), 2)
	e2e.AssertNothingLost(t, s)
	require.NoError(t, s.Master(ctx).Exec(ctx, "DROP TABLE shop.old"))
}
